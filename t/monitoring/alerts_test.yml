# SPDX-License-Identifier: Apache-2.0
# For each alert: a time at which it is silent, and one at which it fires.
rule_files: [../../contrib/monitoring/alerts.yml]
evaluation_interval: 15s
tests:
  - interval: 15s
    input_series:
      - series: 'orchestrator_cluster_failover_ready{instance="1",cluster_id="1",alias="shop"}'
        values: 0x40
      - series: 'orchestrator_cluster_failover_ready{instance="2",cluster_id="1",alias="shop"}'
        values: 0x40
      - series: 'orchestrator_cluster_failover_ready{instance="1",cluster_id="2",alias="mail"}'
        values: 0x40
      - series: 'orchestrator_cluster_failover_ready{instance="2",cluster_id="2",alias="mail"}'
        values: 1x40
    alert_rule_test:
      - {eval_time: 4m, alertname: MySQLClusterWouldNotFailOver}
      - eval_time: 6m
        alertname: MySQLClusterWouldNotFailOver
        exp_alerts:
          - exp_labels: {severity: warning, cluster_id: "1", alias: shop}
            exp_annotations:
              summary: Cluster shop would not fail over
              description: Run orchestrator-client verdict to see the cause.
  - interval: 15s
    input_series:
      - series: 'orchestrator_cluster_conflict{cluster_id="1",alias="shop"}'
        values: 0x4 1x8
    alert_rule_test:
      - {eval_time: 1m, alertname: MySQLSplitBrain}
      - eval_time: 2m
        alertname: MySQLSplitBrain
        exp_alerts:
          - exp_labels: {severity: critical, cluster_id: "1", alias: shop}
            exp_annotations:
              summary: Cluster shop has more than one writable primary
              description: Make one of them read-only, or run set-cluster-primary.
  - interval: 15s
    input_series:
      - series: 'orchestrator_former_primary_unfenced{server="db1",state="writable"}'
        values: 1x8
      - series: 'orchestrator_former_primary_unfenced{server="db2",state="unreachable"}'
        values: 1x8
    alert_rule_test:
      - {eval_time: 15s, alertname: MySQLFormerPrimaryWritable}
      - eval_time: 1m
        alertname: MySQLFormerPrimaryWritable
        exp_alerts:
          - exp_labels: {severity: critical, server: db1}
            exp_annotations:
              summary: The former primary db1 is writable
              description: Set super_read_only on it, or stop it.
  - interval: 15s
    input_series:
      - series: 'orchestrator_cluster_condition{alias="shop",server="db1",code="primary-down",dimension="writable",severity="critical"}'
        values: 1x30
      - series: 'orchestrator_cluster_condition{alias="shop",server="db2",code="commits-blocked",dimension="writable",severity="critical"}'
        values: 1x30
      - series: 'orchestrator_cluster_condition{alias="shop",server="db3",code="primary-lost-transactions",dimension="durable",severity="critical"}'
        values: 1x30
      - series: 'orchestrator_cluster_condition{alias="shop",code="duplicate-alias",dimension="durable",severity="critical"}'
        values: 1x30
      - series: 'orchestrator_cluster_condition{alias="shop",server="db4",code="diverged",dimension="redundant",severity="warning"}'
        values: 1x30
      - series: 'orchestrator_cluster_condition{alias="shop",server="db5",code="primary-downtime",dimension="ready-to-fail-over",severity="warning"}'
        values: 1x30
      - series: 'orchestrator_cluster_condition{alias="shop",server="db6",code="relay-log-sync",dimension="durable",severity="notice"}'
        values: 1x30
    alert_rule_test:
      - {eval_time: 30s, alertname: MySQLPrimaryDown}
      - eval_time: 2m
        alertname: MySQLPrimaryDown
        exp_alerts:
          - exp_labels: {alias: shop, severity: critical, server: db1}
            exp_annotations:
              summary: The primary db1 is down and was not replaced
              description: Run orchestrator-client status for the cause and the fix.
      - {eval_time: 30s, alertname: MySQLClusterNotWritable}
      - eval_time: 2m
        alertname: MySQLClusterNotWritable
        exp_alerts:
          - exp_labels: {alias: shop, severity: critical, server: db2, code: commits-blocked}
            exp_annotations:
              summary: "Cluster shop does not accept writes: commits-blocked"
              description: Run orchestrator-client status for the cause and the fix.
      - {eval_time: 15s, alertname: MySQLPrimaryLostTransactions}
      - eval_time: 1m
        alertname: MySQLPrimaryLostTransactions
        exp_alerts:
          - exp_labels: {alias: shop, severity: critical, server: db3}
            exp_annotations:
              summary: The primary db3 has lost committed transactions
              description: Run orchestrator-client status for the cause and the fix.
      - {eval_time: 30s, alertname: MySQLDuplicateAlias}
      - eval_time: 2m
        alertname: MySQLDuplicateAlias
        exp_alerts:
          - exp_labels: {alias: shop, severity: critical}
            exp_annotations:
              summary: Two writable clusters have the alias shop
              description: Run orchestrator-client status for the cause and the fix.
      - {eval_time: 4m, alertname: MySQLClusterDegraded}
      - eval_time: 6m
        alertname: MySQLClusterDegraded
        exp_alerts:
          - exp_labels: {alias: shop, severity: warning, server: db4, code: diverged}
            exp_annotations:
              summary: "Cluster shop is degraded: diverged"
              description: Run orchestrator-client status for the cause and the fix.
  - interval: 15s
    input_series:
      - series: 'orchestrator_recovery_duration_seconds_count{result="failure"}'
        values: 0x8 1x8
      - series: 'orchestrator_recovery_duration_seconds_count{result="success"}'
        values: 0+1x16
    alert_rule_test:
      - {eval_time: 1m, alertname: MySQLRecoveryFailed}
      - eval_time: 3m
        alertname: MySQLRecoveryFailed
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: A recovery or switchover failed
              description: Run orchestrator-client recoveries.
  - interval: 15s
    input_series:
      - series: 'orchestrator_routing_in_sync{target="consul"}'
        values: 0x8
    alert_rule_test:
      - {eval_time: 30s, alertname: MySQLRoutingOutOfDate}
      - eval_time: 2m
        alertname: MySQLRoutingOutOfDate
        exp_alerts:
          - exp_labels: {severity: critical, target: consul}
            exp_annotations:
              summary: Routing in consul is out of date
              description: Clients may use the wrong server. See /api/routing/CLUSTER.
  - interval: 15s
    input_series:
      - series: 'orchestrator_leader{instance="1"}'
        values: 1x8 0x12
      - series: 'orchestrator_leader{instance="2"}'
        values: 0x20
    alert_rule_test:
      - {eval_time: 2m, alertname: OrchestratorHasNoLeader}
      - eval_time: 4m
        alertname: OrchestratorHasNoLeader
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No orchestrator node can perform a failover
              description: Start the missing nodes, or restore their network.
  - interval: 15s
    input_series:
      - series: 'orchestrator_raft_member_up{member="orc3"}'
        values: 0x40
    alert_rule_test:
      - {eval_time: 4m, alertname: OrchestratorMemberDown}
      - eval_time: 6m
        alertname: OrchestratorMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, member: orc3}
            exp_annotations:
              summary: The raft member orc3 is not connected
              description: Start it, or remove it with raft-remove-peer.
  - interval: 15s
    input_series:
      - {series: 'orchestrator_webhook_failing{instance="orc1",webhook="chat"}', values: 1x40}
      - {series: 'orchestrator_webhook_failing{instance="orc2",webhook="chat"}', values: 0x40}
      - {series: 'orchestrator_webhook_failing{instance="orc1",webhook="pager"}', values: 0x40}
      - series: 'orchestrator_cluster_condition{code="node-unreachable",severity="warning",dimension="redundant"}'
        values: 1x40
    alert_rule_test:
      - {eval_time: 6m, alertname: MySQLClusterDegraded}
      - {eval_time: 1m, alertname: OrchestratorWebhookFailing}
      - eval_time: 3m
        alertname: OrchestratorWebhookFailing
        exp_alerts:
          - exp_labels: {severity: warning, webhook: chat}
            exp_annotations:
              summary: The webhook chat does not get its messages
              description: Run orchestrator-client test-webhooks to see the error.
  - interval: 15s
    input_series:
      - series: 'orchestrator_store_writable{instance="orc1"}'
        values: 0x8
    alert_rule_test:
      - {eval_time: 30s, alertname: OrchestratorStoreNotWritable}
      - eval_time: 2m
        alertname: OrchestratorStoreNotWritable
        exp_alerts:
          - exp_labels: {severity: critical, instance: orc1}
            exp_annotations:
              summary: orc1 cannot write to its backend database
              description: See /api/health for the error.
  - interval: 15s
    input_series:
      - series: 'orchestrator_overloaded{instance="orc1"}'
        values: 1x40
    alert_rule_test:
      - {eval_time: 4m, alertname: OrchestratorOverloaded}
      - eval_time: 6m
        alertname: OrchestratorOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, instance: orc1}
            exp_annotations:
              summary: orc1 cannot poll all servers in time
              description: Check its CPU and network, or raise InstancePollSeconds.
  - interval: 15s
    input_series:
      - {series: 'orchestrator_leader{job="east",instance="1"}', values: 1x20}
      - {series: 'orchestrator_leader{job="west",instance="2"}', values: 1x4 stale}
      - {series: 'up{job="east",instance="1"}', values: 1x20}
      - {series: 'up{job="west",instance="2"}', values: 1x4 0x16}
      - {series: 'up{job="other",instance="3"}', values: 0x20}
    alert_rule_test:
      - {eval_time: 1m, alertname: OrchestratorHasNoLeader}
      - eval_time: 3m
        alertname: OrchestratorHasNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: west}
            exp_annotations:
              summary: No orchestrator node can perform a failover
              description: Start the missing nodes, or restore their network.
  - interval: 15s
    input_series:
      - {series: 'orchestrator_leader{instance="1"}', values: 1x12}
      - {series: 'orchestrator_leader{instance="2"}', values: 0x12}
      - {series: 'orchestrator_routing_in_sync{instance="1",target="proxysql",alias="shop"}', values: 1x12}
      - {series: 'orchestrator_routing_in_sync{instance="2",target="proxysql",alias="shop"}', values: 0x12}
      - series: 'orchestrator_routing_in_sync{instance="1",target="proxysql",mode="observe",alias="mail"}'
        values: 0x12
      - series: 'orchestrator_routing_in_sync{instance="1",target="haproxy",address="lb:6446",alias="shop"}'
        values: 0x12
      - series: 'orchestrator_cluster_condition{alias="shop",code="proxy-checks-rejected",severity="warning"}'
        values: 1x12
      - series: 'orchestrator_cluster_condition{alias="shop",code="proxy-checks-stopped",severity="notice"}'
        values: 1x12
      - series: 'orchestrator_cluster_condition{alias="shop",code="proxysql-settings",severity="notice"}'
        values: 1x70
    alert_rule_test:
      - {eval_time: 2m, alertname: MySQLProxySettingsUnsafe}
      - eval_time: 16m
        alertname: MySQLProxySettingsUnsafe
        exp_alerts:
          - exp_labels: {severity: warning, alias: shop}
            exp_annotations:
              summary: A ProxySQL of cluster shop can duplicate, fail or misroute statements
              description: Run orchestrator-client status for the cause and the fix.
      - {eval_time: 2m, alertname: MySQLRoutingOutOfDate}
      - {eval_time: 30s, alertname: MySQLProxyOutOfDate}
      - eval_time: 2m
        alertname: MySQLProxyOutOfDate
        exp_alerts:
          - exp_labels: {severity: warning, target: haproxy, address: "lb:6446", alias: shop}
            exp_annotations:
              summary: The checks of lb:6446 are rejected, missing or incomplete
              description: Run orchestrator-client status for the cause and the fix.
      - {eval_time: 30s, alertname: MySQLProxyWouldNotFollow}
      - eval_time: 2m
        alertname: MySQLProxyWouldNotFollow
        exp_alerts:
          - exp_labels: {severity: critical, alias: shop, code: proxy-checks-rejected}
            exp_annotations:
              summary: "A proxy of cluster shop would have no writer: proxy-checks-rejected"
              description: Run orchestrator-client status for the cause and the fix.
  - interval: 15s
    input_series:
      - {series: 'orchestrator_cluster_last_failover_time_seconds{cluster_id="1",alias="shop"}', values: 0x4 70x80}
      - {series: 'orchestrator_former_primary_unfenced{alias="shop",server="db1",state="unreachable"}', values: 1x12}
      # A server in downtime raises no alert.
      - {series: 'orchestrator_cluster_condition{alias="blog",code="unreachable",severity="notice"}', values: 1x12}
    alert_rule_test:
      - {eval_time: 1m, alertname: MySQLFailoverHappened}
      - eval_time: 90s
        alertname: MySQLFailoverHappened
        exp_alerts:
          - exp_labels: {severity: warning, cluster_id: "1", alias: shop}
            exp_annotations:
              summary: Cluster shop has failed over to a new primary
              description: Run orchestrator-client recoveries, and repair the former primary.
      - {eval_time: 20m, alertname: MySQLFailoverHappened}
      - {eval_time: 30s, alertname: MySQLServerUnreachable}
      - eval_time: 2m
        alertname: MySQLServerUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, alias: shop, server: db1}
            exp_annotations:
              summary: The server db1 is unreachable
              description: Start it or restore its network. Forget it if it is retired.
  - interval: 15s
    input_series:
      # 30 days and a minute, and a year.
      - {series: 'orchestrator_certificate_expiry_time_seconds{instance="orc1"}', values: 2592060x12}
      - {series: 'orchestrator_certificate_expiry_time_seconds{instance="orc2"}', values: 31536000x12}
      - {series: 'orchestrator_cluster_condition{alias="shop",code="server-certificate-expiry"}', values: 1x12}
    alert_rule_test:
      - {eval_time: 30s, alertname: OrchestratorCertificateExpires}
      - eval_time: 2m
        alertname: OrchestratorCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: orc1}
            exp_annotations:
              summary: A certificate of orc1 expires within 30 days, or has expired
              description: Replace the file, and reload the configuration of that node.
      - eval_time: 2m
        alertname: MySQLCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, alias: shop}
            exp_annotations:
              summary: A server certificate of cluster shop expires within 30 days, or has expired
              description: Run orchestrator-client status for the server and the fix.
