# SPDX-License-Identifier: Apache-2.0
#
# Alert rules for Prometheus; see doc/monitoring.md. They expect one job per raft
# group, with every node as a target.
groups:
  - name: orchestrator
    rules:
      - alert: MySQLClusterWouldNotFailOver
        expr: max by (job, cluster_id, alias) (orchestrator_cluster_failover_ready) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.alias }} would not fail over
          description: Run orchestrator-client verdict to see the cause.
      - alert: MySQLFailoverWouldBeSlow
        expr: max by (job, alias) (orchestrator_cluster_condition{code="slow-failover"})
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A failover of {{ $labels.alias }} would take more than a minute
          description: Run orchestrator-client status to see which server lags.
      - alert: MySQLSplitBrain
        expr: max by (job, cluster_id, alias) (orchestrator_cluster_conflict) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Cluster {{ $labels.alias }} has more than one writable primary
          description: Make one of them read-only, or run set-cluster-primary.
      - alert: MySQLFormerPrimaryWritable
        expr: max by (job, alias, server) (orchestrator_former_primary_unfenced{state="writable"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The former primary {{ $labels.server }} is writable
          description: Set super_read_only on it, or stop it.
      - alert: MySQLPrimaryDown
        expr: max by (job, alias, server) (orchestrator_cluster_condition{code=~"primary-down|primary-missing"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The primary {{ $labels.server }} is down and was not replaced
          description: Run orchestrator-client status for the cause and the fix.
      - alert: MySQLClusterNotWritable
        expr: max by (job, alias, server, code) (orchestrator_cluster_condition{dimension="writable",
          severity="critical", code!~"primary-down|primary-missing"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.alias }} does not accept writes: {{ $labels.code }}"
          description: Run orchestrator-client status for the cause and the fix.
      - alert: MySQLPrimaryLostTransactions
        expr: max by (job, alias, server) (orchestrator_cluster_condition{code="primary-lost-transactions"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The primary {{ $labels.server }} has lost committed transactions
          description: Run orchestrator-client status for the cause and the fix.
      - alert: MySQLDuplicateAlias
        expr: max by (job, alias) (orchestrator_cluster_condition{code="duplicate-alias", severity="critical"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Two writable clusters have the alias {{ $labels.alias }}
          description: Run orchestrator-client status for the cause and the fix.
      - alert: MySQLClusterDegraded
        # Other rules report the nodes once, and not for each cluster.
        expr: max by (job, alias, server, code) (orchestrator_cluster_condition{severity="warning",
          dimension!="ready-to-fail-over", code!~"node-unreachable|certificate-expiry"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.alias }} is degraded: {{ $labels.code }}"
          description: Run orchestrator-client status for the cause and the fix.
      - alert: MySQLFailoverHappened
        expr: time() - max by (job, cluster_id, alias) (orchestrator_cluster_last_failover_time_seconds > 0) < 900
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.alias }} has failed over to a new primary
          description: Run orchestrator-client recoveries, and repair the former primary.
      - alert: MySQLServerUnreachable
        expr: max by (job, alias, server) (orchestrator_cluster_condition{code=~"unreachable|primary-unchecked",
          severity!="notice"}
          or orchestrator_former_primary_unfenced{state="unreachable"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The server {{ $labels.server }} is unreachable
          description: Start it or restore its network. Forget it if it is retired.
      - alert: MySQLRecoveryFailed
        expr: sum by (job) (increase(orchestrator_recovery_duration_seconds_count{result="failure"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A recovery or switchover failed
          description: Run orchestrator-client recoveries.
      - alert: MySQLRoutingOutOfDate
        # Only the leader routes, and observe-only mode changes nothing.
        expr: min by (job, target, address, alias) (orchestrator_routing_in_sync{mode!="observe",
          target!~"haproxy|load-balancer"} unless on (job, instance) orchestrator_leader == 0) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Routing in {{ $labels.target }} is out of date
          description: Clients may use the wrong server. See /api/routing/CLUSTER.
      - alert: MySQLProxyWouldNotFollow
        expr: max by (job, alias, code) (orchestrator_cluster_condition{code=~"proxy-.*|proxysql", severity="warning"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A proxy of cluster {{ $labels.alias }} would have no writer: {{ $labels.code }}"
          description: Run orchestrator-client status for the cause and the fix.
      - alert: MySQLProxyOutOfDate
        expr: min by (job, target, address, alias) (orchestrator_routing_in_sync{target=~"haproxy|load-balancer"}) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The checks of {{ $labels.address }} are rejected, missing or incomplete
          description: Run orchestrator-client status for the cause and the fix.
      - alert: MySQLProxySettingsUnsafe
        expr: max by (job, alias) (orchestrator_cluster_condition{code="proxysql-settings"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A ProxySQL of cluster {{ $labels.alias }} can duplicate, fail or misroute statements
          description: Run orchestrator-client status for the cause and the fix.
      - alert: OrchestratorHasNoLeader
        # The last term finds a group of which no node answers, among other groups.
        expr: max by (job) (orchestrator_leader) == 0 or (absent(orchestrator_leader) unless on () up{job=~"orchestrator.*"} == 0)
          or (max by (job) (up) == 0 and on (job) (up{job=~"orchestrator.*"} or last_over_time(orchestrator_leader[7d])))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No orchestrator node can perform a failover
          description: Start the missing nodes, or restore their network.
      - alert: OrchestratorMemberDown
        expr: min by (job, member) (orchestrator_raft_member_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The raft member {{ $labels.member }} is not connected
          description: Start it, or remove it with raft-remove-peer.
      - alert: OrchestratorCertificateExpires
        expr: min by (job, instance) (orchestrator_certificate_expiry_time_seconds) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: A certificate of {{ $labels.instance }} expires within 30 days, or has expired
          description: Replace the file, and reload the configuration of that node.
      - alert: MySQLCertificateExpires
        expr: max by (job, alias) (orchestrator_cluster_condition{code="server-certificate-expiry"})
        labels: {severity: warning}
        annotations:
          summary: A server certificate of cluster {{ $labels.alias }} expires within 30 days, or has expired
          description: Run orchestrator-client status for the server and the fix.
      - alert: OrchestratorWebhookFailing
        expr: max by (job, webhook) (orchestrator_webhook_failing) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The webhook {{ $labels.webhook }} does not get its messages
          description: Run orchestrator-client test-webhooks to see the error.
      - alert: OrchestratorOverloaded
        expr: avg_over_time(orchestrator_overloaded[5m]) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot poll all servers in time"
          description: Check its CPU and network, or raise InstancePollSeconds.
      - alert: OrchestratorStoreNotWritable
        expr: orchestrator_store_writable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its backend database"
          description: See /api/health for the error.
