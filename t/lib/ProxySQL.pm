# SPDX-License-Identifier: Apache-2.0
#
# ProxySQL: a stand-in for the admin interface. Like the real one, it speaks the MySQL
# protocol and hands statements to SQLite. It routes nothing, and accepts any password.
#
# With ORCHESTRATOR_TEST_PROXYSQL=USER:PASSWORD@PORT, real() is that ProxySQL on
# 127.0.0.1. The test replaces its hostgroups 9010 to 9030.
package ProxySQL;
use strict;
use warnings;
use Helper;
use IO::Socket::INET;
use JSON::PP ();
use Query;
use Topology;

my $COLUMNS = q{(hostgroup_id INT NOT NULL, hostname VARCHAR NOT NULL,
    port INT NOT NULL DEFAULT 3306, status VARCHAR NOT NULL DEFAULT 'ONLINE'
    CHECK (status IN ('ONLINE', 'SHUNNED', 'OFFLINE_SOFT', 'OFFLINE_HARD')),
    weight INT DEFAULT 1, compression INT DEFAULT 0, max_connections INT DEFAULT 1000,
    max_replication_lag INT DEFAULT 0, use_ssl INT DEFAULT 0, max_latency_ms INT DEFAULT 0,
    comment VARCHAR NOT NULL DEFAULT '', PRIMARY KEY (hostgroup_id, hostname, port))};

my %COMMAND = (
	'LOAD MYSQL SERVERS TO RUNTIME' => 'BEGIN; DELETE FROM runtime_mysql_servers; '
	    . 'INSERT INTO runtime_mysql_servers SELECT * FROM mysql_servers '
	    . q{WHERE status <> 'OFFLINE_HARD'; COMMIT},
	'SAVE MYSQL SERVERS TO DISK' => 'BEGIN; DELETE FROM saved; '
	    . 'INSERT INTO saved SELECT * FROM mysql_servers; COMMIT',
);

sub real {
	my ($class) = @_;
	my ($user, $password, $port) = ($ENV{ORCHESTRATOR_TEST_PROXYSQL} // q{}) =~ /^(.*?):(.*)@(\d+)$/
	    or return;
	return bless { user => $user, password => $password, port => $port }, $class;
}

sub new {
	my ($class) = @_;
	my $home = Topology->folder;
	my $self = bless { home => $home, user => 'admin', password => 'admin',
	    port => Topology::free_port('127.0.0.1', {}) }, $class;
	$self->sqlite(join(q{}, map { "CREATE TABLE $_ $COLUMNS;" }
		qw(mysql_servers runtime_mysql_servers saved))
	    . 'CREATE TABLE runtime_global_variables (variable_name, variable_value);'
	    . 'CREATE TABLE mysql_replication_hostgroups (writer_hostgroup INT, reader_hostgroup INT);'
	    . 'CREATE TABLE stats_mysql_connection_pool (hostgroup INT, ConnUsed INT)');
	$self->{pid} = Helper::start($home, 'proxysql', sub { $self->serve });
	Topology::wait_for('the stand-in', sub { IO::Socket::INET->new($self->address) });
	return $self;
}

sub address { my ($self) = @_; return "127.0.0.1:$self->{port}" }
sub sql { my ($self, $sql) = @_; return Helper::sql(@{$self}{qw(port user password)}, $sql) }
sub statements { my ($self) = @_; return Topology::read_file($self->{home}->dir . '/proxysql.log') }

# STOP and CONT reach its connections too.
sub signal { my ($self, $name) = @_; return kill $name, -$self->{pid} }

sub sqlite {
	my ($self, $sql) = @_;
	return Topology::output('sqlite3', '-ascii', '-header', '-cmd', '.timeout 5000',
	    $self->{home}->dir . '/admin.db', $sql);
}

sub counted { my ($text) = @_; return pack 'C v/a*', 0xfc, $text }

sub packets_for {
	my ($self, $sql) = @_;
	my $output = $self->sqlite($COMMAND{$sql} // $sql);
	my $end = pack 'C v v', 0xfe, 0, 2;
	return pack 'C v a*', 0xff, 1045, "#28000ProxySQL Admin Error: $output"
	    if $output =~ /^(?:Parse e|Runtime e|E)rror/;
	return pack 'C C C v v', 0, 0, 0, 2, 0 if $sql !~ /^SELECT (.*?) FROM/i;
	my @names = split /,/, $1;
	my (undef, @rows) = split /\x1e/, $output;
	my $column = join(q{}, map { counted($_) } 'def', (q{}) x 3, 'c', 'c')
	    . pack 'C v V C v C v', 12, 45, 255, 253, 0, 0, 0;
	return chr(scalar @names), ($column) x @names, $end, (map { row_packet($_, scalar @names) } @rows), $end;
}

sub row_packet {
	my ($row, $count) = @_;
	my @values = split /\x1f/, $row;
	return join q{}, map { counted($values[$_] // q{}) } 0 .. $count - 1;
}

sub converse {
	my ($self, $socket) = @_;
	my $capabilities = 0x1 | 0x200 | 0x8000 | 0x80000;
	setsockopt $socket, Socket::IPPROTO_TCP(), Socket::TCP_NODELAY(), 1;
	Query::write_packet($socket, 0, pack 'C Z* V a8 x v C v v C x10 Z* Z*', 10, '5.5.30', $$,
	    'x' x 8, $capabilities & 0xffff, 45, 2, $capabilities >> 16, 21, 'x' x 12,
	    'mysql_native_password');
	Query::read_packet($socket);
	Query::write_packet($socket, 2, pack 'C C C v v', 0, 0, 0, 2, 0);
	while ((my $packet = Query::read_packet($socket)) =~ /^\x03/) {
		my $sql = substr($packet, 1) =~ s/\s+/ /gr;
		my $sequence = 0;
		syswrite STDOUT, "$sql\n";
		Query::write_packet($socket, ++$sequence % 256, $_) for $self->packets_for($sql);
	}
	return;
}

sub serve {
	my ($self) = @_;
	my $listener = IO::Socket::INET->new(LocalAddr => $self->address, Listen => 16, ReuseAddr => 1)
	    or die "proxysql: listen: $!\n";
	while (my $socket = $listener->accept) {
		1 while waitpid(-1, POSIX::WNOHANG()) > 0;
		next if fork;
		close $listener;
		POSIX::_exit(eval { $self->converse($socket); 1 } ? 0 : 1);
	}
	return;
}

1;
