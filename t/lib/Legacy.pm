# SPDX-License-Identifier: Apache-2.0
#
# Legacy: a backend database with the tables and columns of orchestrator 3 that
# the import reads, and checks of what a daemon shows after importing it.
#
# The servers are on closed loopback ports: 1 is the primary, 2 its replica, and
# 3 the primary that a failover replaced ten minutes ago.
package Legacy;
use strict;
use warnings;
use Carp qw(croak);
use POSIX qw(strftime);
use Test::More;
use Topology;

my $KEY = 'hostname port:int';
my $NODE = 'processing_node_hostname processcing_node_token';
my $FAILURE = "$KEY in_active_period:int start_active_period:time $NODE analysis "
    . 'cluster_name cluster_alias count_affected_slaves:int slave_hosts';
my %COLUMNS = (
	orchestrator_db_deployments => 'deployed_version',
	active_node => 'hostname last_seen_active:time',
	node_health => 'hostname last_seen_active:time extra_info',
	database_instance => "$KEY last_checked:time last_seen:time master_host "
	    . 'master_port:int server_id:int version read_only:int log_bin:int '
	    . 'master_log_file suggested_cluster_alias',
	database_instance_downtime => "$KEY downtime_active:int begin_timestamp:time "
	    . 'end_timestamp:time owner reason:text',
	database_instance_maintenance => "database_instance_maintenance_id:int $KEY "
	    . 'maintenance_active:int begin_timestamp:time end_timestamp:time owner '
	    . 'reason explicitly_bounded:int',
	candidate_database_instance => "$KEY promotion_rule last_suggested:time",
	cluster_alias_override => 'cluster_name alias',
	database_instance_tags => "$KEY tag_name tag_value",
	database_instance_pool => "$KEY pool registered_at:time",
	access_token => 'public_token secret_token generated_by generated_at:time',
	global_recovery_disable => 'disable_recovery:int',
	topology_failure_detection => "detection_id:int $FAILURE is_actionable:int",
	topology_recovery => "recovery_id:int $FAILURE uid end_recovery:time "
	    . 'successor_hostname successor_port:int is_successful:int '
	    . 'acknowledged:int last_detection_id:int',
	topology_recovery_steps => 'recovery_step_id:int recovery_uid audit_at:time message',
	audit => "audit_id:id audit_timestamp:time audit_type $KEY cluster_name message:text",
);
my %TYPE = (q{} => 'VARCHAR(128)', int => 'BIGINT', id => 'INTEGER PRIMARY KEY',
    time => 'TIMESTAMP NULL', text => 'TEXT');
my $LOCAL = q{'127.0.0.1'};

# The time so many seconds from now, as an SQL literal in UTC.
sub at {
	my ($seconds) = @_;
	return strftime(q{'%Y-%m-%d %H:%M:%S'}, gmtime(time + $seconds));
}

sub schema {
	my $sql = q{};
	for my $table (sort keys %COLUMNS) {
		my @columns = map { s/(?::(\w+))?$/ $TYPE{$1 \/\/ q{}}/r } split q{ },
		    $COLUMNS{$table};
		$sql .= "CREATE TABLE $table (" . join(', ', @columns) . ");\n";
	}
	return $sql;
}

# A failover from one port to another, which ended so many seconds ago.
sub failover {
	my ($id, $from, $to, $ago) = @_;
	my $when = at(-$ago);
	my $failure = "$id, $LOCAL, $from, 1, $when, 'orc1', 'token', 'DeadMaster', "
	    . "'127.0.0.1:$from', 'shop', 1, '127.0.0.1:$to'";
	return <<"SQL";
INSERT INTO topology_failure_detection VALUES ($failure, 1);
INSERT INTO topology_recovery VALUES ($failure, 'uid$id', $when, $LOCAL, $to, 1, 0, $id);
INSERT INTO topology_recovery_steps VALUES ($id, 'uid$id', $when, 'promoted');
INSERT INTO database_instance_downtime VALUES
    ($LOCAL, $from, 1, $when, ${\ at(86_400)}, 'orchestrator', 'lost-in-recovery');
SQL
}

sub rows {
	my ($past, $now, $later) = (at(-600), at(-60), at(7200));
	return failover(7, 3, 1, 600) . <<"SQL";
INSERT INTO orchestrator_db_deployments VALUES ('3.2.6');
INSERT INTO active_node VALUES ('orc1', $now);
INSERT INTO node_health VALUES ('orc1', $now, 'HttpMode');
INSERT INTO database_instance VALUES
    ($LOCAL, 1, $now, $now, '', 0, 1, '8.0.33', 0, 1, '', 'detected'),
    ($LOCAL, 2, $now, $now, $LOCAL, 1, 2, '8.0.33', 1, 1, 'bin.000001', 'detected'),
    ($LOCAL, 3, $now, $past, '', 0, 3, '8.0.33', 0, 1, '', '');
INSERT INTO database_instance_downtime VALUES
    ($LOCAL, 2, 1, $now, $later, 'ann', 'disk''s gone');
INSERT INTO database_instance_maintenance VALUES
    (4, $LOCAL, 2, 1, $now, $later, 'ann', 'upgrade', 1),
    (5, $LOCAL, 1, 1, $now, $later, 'orchestrator', 'move up', 0);
INSERT INTO candidate_database_instance VALUES ($LOCAL, 2, 'must_not', $now);
INSERT INTO cluster_alias_override VALUES ('127.0.0.1:1', 'shop');
INSERT INTO database_instance_tags VALUES
    ($LOCAL, 2, 'role', 'backup'), ($LOCAL, 2, 'rack', '7'), ('', 0, 'bad', 'row');
INSERT INTO database_instance_pool VALUES ($LOCAL, 2, 'readers', $now);
INSERT INTO access_token VALUES ('public', 'secret', 'ann', $now);
INSERT INTO global_recovery_disable VALUES (1);
INSERT INTO audit VALUES (9, $past, 'begin-downtime', $LOCAL, 2, '127.0.0.1:1', 'old');
SQL
}

# Runs SQL on an SQLite file, and returns the output.
sub sqlite {
	my ($file, $sql) = @_;
	Topology::write_file("$file.sql", ".timeout 5000\n$sql");
	my $output = Topology::output('sqlite3', '-bail', $file, ".read $file.sql");
	croak "sqlite3: $output" if $?;
	unlink "$file.sql";
	return $output;
}

sub create_file {
	my ($file) = @_;
	return sqlite($file, "PRAGMA journal_mode=WAL;\n" . schema() . rows());
}

sub tags {
	my ($daemon) = @_;
	return join q{ }, @{ scalar $daemon->get('/api/tags/127.0.0.1/2') };
}

sub recovery_switch {
	my ($daemon) = @_;
	return (scalar $daemon->get('/api/check-global-recoveries'))->{Details};
}

# Compares what the daemon shows with rows().
sub check {
	my ($daemon) = @_;
	my $get = sub { my ($path) = @_; return scalar $daemon->get("/api/$path") };
	is_deeply([ map { $_->{Key}{Port} } @{ $get->('cluster/alias/shop') } ], [ 1, 2 ],
	    'unreachable servers keep their cluster and its alias');
	my $replica = $get->('instance/127.0.0.1/2');
	is("@{$replica}{qw(Version DowntimeOwner DowntimeReason PromotionRule)}",
	    q{8.0.33 ann disk's gone must_not}, 'facts, downtime and promotion rule');
	is(tags($daemon), 'rack=7 role=backup', 'tags');
	is_deeply([ map {"$_->{MaintenanceId} $_->{Reason}"} @{ $get->('maintenance') } ],
	    ['4 upgrade'], q{an operator's lock, but not that of an operation});
	is($get->('cluster-pool-instances/shop')->{Details}{readers}[0]{Port}, 2, 'pools');
	is(recovery_switch($daemon), 'disabled', 'the global recovery switch');
	is($get->('audit-recovery/id/7')->[0]{SuccessorKey}{Port}, 1, 'the recovery history');
	ok($get->('audit-recovery/id/7')->[0]{IsActive}, 'the recovery still blocks the next');
	is($get->('audit-recovery-steps/uid7')->[0]{Message}, 'promoted', 'its steps');
	is($get->('audit-failure-detection')->[0]{Id}, 7, 'its detection');
	is(scalar(grep { $_->{Message} eq 'old' } @{ $get->('audit') }), 1, 'the audit log');
	return;
}

1;
