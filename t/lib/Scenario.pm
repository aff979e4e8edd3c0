# SPDX-License-Identifier: Apache-2.0
#
# Scenario: several scripted tests on one set of real servers.
#
#	Scenario->run(name => sub { my ($s) = @_; $s->begin; ... }, ...);
#
# begin() resets the servers to "a > b c" and starts a daemon with an empty
# store. The test's arguments, FLAVOUR and NAME, are patterns that select what runs.
# A name that begins with "mysql: " or "mariadb: " is for that flavour only;
# "mysql 8.0: " is skipped on older versions.
package Scenario;

use strict;
use warnings;
use parent 'Moves';

use List::Util qw(pairs);
use Test::More ();

our $TIMEOUT = 30;    # seconds
my @SERVERS = qw(a b c);

sub run {
	my ($class, @scenarios) = @_;
	my ($flavours, $names) = map { $_ || '.' } @ARGV[ 0, 1 ];
	for my $flavour (grep { /$flavours/ } qw(mariadb mysql)) {
		if (my $why = $class->missing($flavour)) {
			Test::More->builder->skip($why);
			next;
		}
		my $self;
		for my $pair (grep { $_->[0] =~ /$names/ } pairs @scenarios) {
			my ($name, $skip) = Topology::select_test($flavour, $pair->[0]) or next;
			my $test = $pair->[1];
			$self //= $class->new($flavour);
			Test::More::subtest("$flavour: $name", sub {
				Test::More::plan(skip_all => $skip) if $skip;
				eval { $test->($self); 1 } or Test::More::fail($@);
			}) or $self->show_logs;
		}
	}
	return Test::More::done_testing();
}

# The log of the daemon, and the end of the log of each server that does not run.
sub show_logs {
	my ($self) = @_;
	Test::More::diag($self->named($self->{d}->log)) if $self->{d};
	Test::More::diag("$_:\n", Topology::tail($self->{t}->node($_)->{log}, 60))
	    for grep { !$self->{t}->pid($_) } @SERVERS;
	return;
}

sub new {
	my ($class, $flavour) = @_;
	my $mysql = $flavour eq 'mysql';
	my $new_names = $mysql && Topology::version('mysql') ne '5.7';
	my $source = 'rpl_semi_sync_' . ($new_names ? 'source' : 'master');
	my $t = Topology->new("@SERVERS", flavour => $flavour, semisync => 1,
	    "${source}_enabled" => 0, "${source}_timeout" => 1_000_000_000,
	    "${source}_wait_point" => 'AFTER_SYNC', connect_retry => 1, general_log => 1,
	    general_log_file => 'general.log');
	my $self = bless { t => $t, mysql => $mysql,
	    source_side => "${source}_enabled",
	    replica_side => 'rpl_semi_sync_' . ($new_names ? 'replica' : 'slave')
		. '_enabled' }, $class;
	return $self->watch_verdict;
}

sub is_mysql { return $_[0]{mysql} }
sub is_mysql_8 { return $_[0]{mysql} && !Topology::is_mysql_57('mysql') }

# Options: semi_sync (on the primary, at run time), boot_semi_sync and
# boot_read_only (as in my.cnf, for later restarts), and configuration keys.
sub begin {
	my ($self, %option) = @_;
	my $t = $self->{t};
	my ($semi_sync, @boot) = map { delete $option{$_} // 0 }
	    qw(semi_sync boot_semi_sync boot_read_only);

	delete $self->{d};
	delete $t->{verdict};
	$self->end_sessions;
	@{ $t->node($_) }{ $self->{source_side}, 'read_only' } = @boot
	    for @SERVERS;
	$self->start(@SERVERS);
	$self->set($_, source_side => 0, replica_side => 1) for @SERVERS;
	$self->sql($_, 'RESET PERSIST') for $self->is_mysql_8 ? @SERVERS : ();
	$t->isolate($_) for @SERVERS;
	$self->erase($_) for @SERVERS;
	$self->follow($_, 'a') for qw(b c);
	$self->set('a', source_side => $semi_sync);
	$self->primary('a');
	$self->write_row(qw(b c));

	$self->{d} = Daemon->new(flags => ['-verbose'],
	    DiscoverySeeds => [ map { $t->addr($_) } @SERVERS ],
	    RecoverMasterClusterFilters => ['*'],
	    AuditToBackendDB => \1,
	    ReplicationCredentialsQuery =>
		"SELECT '$Topology::REPL_USER', '$Topology::REPL_PASSWORD'",
	    %option);
	$self->await_probes(2);
	$self->api('register-candidate/{b}/prefer');
	return;
}

# Leaves an empty table, no GTID history, and the daemon's documented privileges.
sub erase {
	my ($self, $name) = @_;
	my $reset = !$self->{mysql} ? "RESET MASTER; SET GLOBAL gtid_slave_pos = ''"
	    : $self->variable($name, 'version') =~ /^(?:5|8\.[01])\./ ? 'RESET MASTER'
	    : 'RESET BINARY LOGS AND GTIDS';
	# MariaDB refuses RESET MASTER while a binlog dump thread exists.
	Topology::wait_for("the dump threads of $name to end", sub {
		my @threads = $self->sql($name, 'SELECT id FROM '
		    . "information_schema.processlist WHERE command LIKE 'Binlog%'");
		eval { $self->sql($name, "KILL $_->[0]") } for @threads;
		return !@threads;
	});
	$self->sql($name, <<"SQL");
SET GLOBAL read_only = 0;
GRANT RELOAD ON *.* TO $Topology::USER;
CREATE DATABASE IF NOT EXISTS shop;
CREATE TABLE IF NOT EXISTS shop.orders (id INT PRIMARY KEY, what VARCHAR(20));
DELETE FROM shop.orders;
$reset
SQL
	return;
}

# ---- servers ----

# Starts those that are down, in parallel.
sub start {
	my ($self, @names) = @_;
	my $t = $self->{t};
	@names = grep { !$t->pid($_) } @names;
	$t->spawn($_) for @names;
	$t->await($_) for @names;
	return;
}

# "source_side" and "replica_side" stand for the flavour's semi-sync switches.
sub set {
	my ($self, $name, @settings) = @_;
	return $self->sql($name, join '; ', map {
		'SET GLOBAL ' . ($self->{ $_->[0] } // $_->[0]) . " = $_->[1]"
	} pairs @settings);
}

# A fence disconnects every client once, this reader too.
sub variable {
	my ($self, $name, $variable) = @_;
	my $sql = 'SELECT @@global.' . ($self->{$variable} // $variable);
	my $value;
	return $value if eval { $value = $self->sql($name, $sql); 1 };
	die $@ if $@ !~ /ERROR (?:1927|2006|2013)\b/;
	return scalar $self->sql($name, $sql);
}

# Makes a server a read-only replica, without the daemon.
sub follow {
	my ($self, $name, $source) = @_;
	$self->set($name, read_only => 1);
	$self->sql($name, 'STOP SLAVE; SET GLOBAL gtid_slave_pos = '
	    . '@@gtid_binlog_pos') if !$self->{mysql};
	$self->{t}->replicate($name, $source);
	return $self->{t}->wait_replicating($name);
}

# Runs SQL without waiting. Closing the returned handle waits for the client.
sub background {
	my ($self, $name, $sql, $user) = @_;
	open my $client, '-|', 'sh', '-c', 'exec "$@" 2>&1', 'sh', 'timeout',
	    2 * $TIMEOUT, Topology::find_program('mariadb', 'mysql'),
	    '--no-defaults', '--socket=' . $self->{t}->socket($name),
	    '--user=' . ($user // 'root'), '-e', $sql or die "scenario: client: $!\n";
	return $client;
}

# A root session that keeps its locks until end_sessions() or the next scenario.
sub session {
	my ($self, $name, $sql) = @_;
	push @{ $self->{sessions} }, $self->{t}->session($name, $sql);
	return;
}

sub end_sessions {
	my ($self) = @_;
	$self->{sessions} = [];
	return;
}

sub verdict {
	my ($self) = @_;
	return $self->api('failover-verdict/' . $self->addr($self->primary))->[0];
}

# Commits a row on the primary, and waits for it on the named replicas.
sub write_row {
	my ($self, @replicas) = @_;
	my $id = ++$self->{row};
	my $client = $self->background($self->primary,
	    "INSERT INTO shop.orders VALUES ($id, 'row')");
	my $output = join '', readline $client;
	close $client or die "scenario: row $id was not committed (status $?): $output\n",
	    map { "@$_\n" } $self->sql($self->primary, 'SHOW PROCESSLIST');
	my $rows = $self->rows($self->primary);
	return $self->soon("a new row reaches @replicas", sub {
		!grep { $self->rows($_) ne $rows } @replicas;
	});
}

# The running servers with read_only=0: "a b".
sub writable {
	my ($self) = @_;
	return join ' ', grep {
		$self->{t}->pid($_) && !$self->variable($_, 'read_only')
	} @SERVERS;
}

# The statements other than reads and session settings that the servers have
# logged since the previous call, one "server: statement" per line.
sub changes {
	my ($self) = @_;
	my $changes = '';
	for my $name (@SERVERS) {
		my $log = Topology::read_file($self->{t}->dir . "/$name/general.log");
		my $new = substr($log, $self->{log_offset}{$name} // 0) // '';
		$self->{log_offset}{$name} = length $log;
		# MySQL runs this itself at startup.
		$new =~ s/\w+\s+CREATE TABLE performance_schema\.//g;
		# The block that makes a CHANGE MASTER durable.
		$new =~ s/BEGIN NOT ATOMIC DECLARE m .*\n//g;
		# MariaDB logs a batch as one entry, and the text that an EXECUTE
		# runs as an entry of its own.
		$changes .= "$name: $_\n" for grep {
			!/^(?:SELECT|WITH RECURSIVE|SHOW|EXECUTE|SET(?!.*(?<!\@)\b(?:GLOBAL|PERSIST)))\b/i
		} $new =~ /(?:\d (?:Query|Execute)\t|^;\n(?![\d\t]))\s*(.+)/mg;
	}
	return $changes;
}

# ---- the daemon ----

# Replaces addresses with server names.
sub named {
	my ($self, $text) = @_;
	my %name = map { $self->addr($_) => $_ } @SERVERS;
	return $text =~ s{(127\.0\.0\.1:\d+)}{$name{$1} // $1}ger;
}

# The name for a key of the API.
sub name_of {
	my ($self, $key) = @_;
	return $self->named("$key->{Hostname}:$key->{Port}");
}

# The decoded answer; dies unless the status is 200.
sub api {
	my ($self, $path) = @_;
	my ($status, $answer, $text) = $self->{d}->get($self->fill("/api/$path"));
	die "scenario: $path: $status $text\n" if $status != 200;
	return $answer;
}

sub client {
	my ($self, @args) = @_;
	return $self->named($self->{d}->client('-c', @args));
}

# The cluster record of a server.
sub record {
	my ($self, $name) = @_;
	return $self->api('cluster-state/' . $self->addr($name));
}

sub role {
	my ($self, $name) = @_;
	my ($member) = grep { $self->name_of($_->{Key}) eq $name }
	    @{ $self->record($name)->{Members} };
	return $member->{Role} // '';
}

sub is_audited {
	my ($self, $type) = @_;
	return $self->soon("$type is audited", sub {
		grep { $_->{AuditType} eq $type } @{ $self->api('audit') };
	});
}

# Passes when the condition becomes true; a timeout ends the scenario.
sub soon {
	my ($self, $what, $condition) = @_;
	Topology::wait_for("\"$what\"", sub {
		return 1 if $condition->();
		Time::HiRes::sleep(0.1);    # most conditions start a client
		return 0;
	}, $TIMEOUT);
	return Test::More::pass($what);
}

sub settle { return $_[0]{d}->settle }

# Waits until each running server was probed in so many different seconds: the
# daemon has then had the opportunity for an action that it must not take.
sub await_probes {
	my ($self, $count) = @_;
	my @running = grep { $self->{t}->pid($_) } @SERVERS;
	my %awaited = map { $_ => Daemon::probe_counter($count) } @running;
	return Topology::wait_for("$count probes of @running", sub {
		for my $server (@{ $self->api('all-instances') }) {
			my $name = $self->name_of($server->{Key});
			delete $awaited{$name} if $awaited{$name} && $awaited{$name}->($server);
		}
		Time::HiRes::sleep(0.1);
		return !%awaited;
	}, $TIMEOUT);
}

sub await_promotion {
	my ($self, $name) = @_;
	$self->primary($name);
	$self->soon("$name is promoted", sub {
		my $r = $self->api('audit-recovery')->[0];
		$r && $r->{IsSuccessful} && $r->{RecoveryEndTimestamp}
		    && $self->name_of($r->{SuccessorKey}) eq $name;
	});
	return Verdict::was_yes($self->{t}) // 1;
}

# Kills a, and waits until b has replaced it.
sub fail_over {
	my ($self) = @_;
	my $replica_side = $self->variable('b', 'replica_side');
	$self->{t}->kill('a');
	$self->await_promotion('b');
	Test::More::is($self->variable('b', 'replica_side'), $replica_side,
	    'b can still acknowledge if it becomes a replica again');
	return $self->write_row('c');
}

sub await_writable {
	my ($self, $names) = @_;
	return $self->soon("only $names is writable",
	    sub { $self->writable eq $names });
}

# Fencing kills clients, ours included. The tag shows that it has finished.
sub await_fenced {
	my ($self, $name) = @_;
	return $self->soon("$name is fenced and compared", sub {
		$self->api("instance/{$name}")->{ReadOnly}
		    && grep { /^old-primary=/ } @{ $self->api("tags/{$name}") };
	});
}

1;
