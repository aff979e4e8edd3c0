# SPDX-License-Identifier: Apache-2.0
#
# ProxySQL: a stand-in for the admin interface. Like the real one, it speaks the MySQL
# protocol and hands statements to SQLite. It routes nothing, and accepts any password
# until refuse_logins() is called.
# It has the stock variables, keeps a server SHUNNED, lets a monitor change only the
# runtime table, and starts from its saved rows.
#
# With ORCHESTRATOR_TEST_PROXYSQL=PATH, real() starts that program on loopback.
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

my $PAIR = 'writer_hostgroup INT, reader_hostgroup INT';
my $GROUP = "$PAIR, backup_writer_hostgroup INT, offline_hostgroup INT, active INT DEFAULT 1";
my %MONITOR = (mysql_replication_hostgroups => $PAIR, mysql_galera_hostgroups => $GROUP,
    mysql_group_replication_hostgroups => $GROUP, mysql_aws_aurora_hostgroups => "$PAIR, active INT DEFAULT 1");

sub copy { my ($from, $to) = @_; return "DELETE FROM $to; INSERT INTO $to SELECT * FROM $from;" }

my $LOAD = copy('mysql_servers', 'runtime_mysql_servers')
    . q{DELETE FROM runtime_mysql_servers WHERE status = 'OFFLINE_HARD';}
    . q{UPDATE runtime_mysql_servers SET status = 'SHUNNED' WHERE status = 'ONLINE' AND port IN shunned;}
    . join q{}, map { copy($_, "runtime_$_") } keys %MONITOR;
my %COMMAND = (
	'LOAD MYSQL SERVERS TO RUNTIME' => "BEGIN; $LOAD COMMIT",
	'SAVE MYSQL SERVERS TO DISK' => 'BEGIN;' . copy('mysql_servers', 'saved') . 'COMMIT',
	'LOAD MYSQL VARIABLES TO RUNTIME' => 'BEGIN;' . copy('global_variables', 'runtime_global_variables') . 'COMMIT',
	'SAVE MYSQL VARIABLES TO DISK' => 'SELECT 1 WHERE 0',
);

sub create {
	my ($class) = @_;
	my $taken = {};
	return bless { home => Topology->folder, user => 'radmin', password => 'admin',
	    map { $_ => Topology::free_port('127.0.0.1', $taken) } qw(port client_port) }, $class;
}

# Inside a test's own network, the admin interface can also listen on another address.
sub real {
	my ($class, @hosts) = @_;
	return if !$ENV{ORCHESTRATOR_TEST_PROXYSQL};
	my $self = $class->create;
	my $dir = $self->{home}->dir;
	my $interfaces = join q{;}, map { "$_:$self->{port}" } '127.0.0.1', @hosts;
	Topology::write_file("$dir/proxysql.cnf", <<"END");
admin_variables = { admin_credentials = "radmin:admin"; mysql_ifaces = "$interfaces"; version_check = false }
mysql_variables = { threads = 2; interfaces = "127.0.0.1:$self->{client_port}"; monitor_enabled = false }
END
	$self->{command} = [ $ENV{ORCHESTRATOR_TEST_PROXYSQL}, '--foreground', '--no-version-check',
	    '--config', "$dir/proxysql.cnf", '--datadir', $dir ];
	return $self->start;
}

sub new {
	my ($class) = @_;
	my $self = $class->create;
	$self->sqlite(join(q{}, map { "CREATE TABLE $_ $COLUMNS;" } qw(mysql_servers runtime_mysql_servers saved))
	    . join(q{}, map { "CREATE TABLE $_ ($MONITOR{$_}); CREATE TABLE runtime_$_ ($MONITOR{$_});" } keys %MONITOR)
	    . 'CREATE TABLE shunned (port INT); CREATE TABLE global_variables (variable_name, variable_value);'
	    . q{INSERT INTO global_variables VALUES ('mysql-query_retries_on_failure', '1'), }
	    . q{('mysql-auto_increment_delay_multiplex', '5'), ('mysql-multiplexing', 'true');}
	    . 'CREATE TABLE runtime_global_variables AS SELECT * FROM global_variables;'
	    . 'CREATE TABLE stats_mysql_connection_pool (hostgroup INT, ConnUsed INT)');
	return $self->start;
}

sub start {
	my ($self) = @_;
	$self->sqlite(copy('saved', 'mysql_servers') . $LOAD) if !$self->{command};
	$self->{pid} = Helper::start($self->{home}, 'proxysql', @{ $self->{command} // [ sub { $self->serve } ] });
	Topology::wait_for('ProxySQL', sub { $self->sql('SELECT COUNT(*) FROM mysql_servers') =~ /^\d+$/ });
	return $self;
}

sub stop {
	my ($self) = @_;
	$self->signal('KILL');
	return waitpid $self->{pid}, 0;
}

# The keys of a daemon that routes the cluster "shop" through hostgroups 10 and 20.
sub daemon_config {
	my ($self, $host) = @_;
	return (ProxySQLAdminAddresses => ["$host:$self->{port}"], ProxySQLAdminUser => $self->{user},
	    ProxySQLAdminPassword => $self->{password}, ProxySQLHostgroups => { shop => '10,20' });
}

sub add_user {
	my ($self, $user, $password) = @_;
	return $self->sql("INSERT INTO mysql_users (username, password, default_hostgroup) VALUES ('$user', "
	    . "'$password', 10); LOAD MYSQL USERS TO RUNTIME; SAVE MYSQL USERS TO DISK");
}

sub set_variables {
	my ($self, %value) = @_;
	return $self->sql(join(q{}, map { "UPDATE global_variables SET variable_value = '$value{$_}' "
	    . "WHERE variable_name = 'mysql-$_';" } sort keys %value) . 'LOAD MYSQL VARIABLES TO RUNTIME');
}

# Of a stand-in: the servers on these ports, and no others, are SHUNNED.
sub shun {
	my ($self, @ports) = @_;
	return $self->sqlite('BEGIN; DELETE FROM shunned;'
	    . join(q{}, map { "INSERT INTO shunned VALUES ($_);" } @ports) . "$LOAD COMMIT");
}

# Of a stand-in: a monitor swaps the servers on two ports.
sub monitor_swaps {
	my ($self, $writer, $reader) = @_;
	return $self->sqlite('UPDATE runtime_mysql_servers SET port = ' . ($writer + $reader)
	    . " - port WHERE port IN ($writer, $reader) AND hostgroup_id IN (SELECT writer_hostgroup FROM "
	    . 'runtime_mysql_replication_hostgroups UNION SELECT reader_hostgroup FROM runtime_mysql_replication_hostgroups)');
}

# Of a stand-in: new connections of other users than the test's get "Access denied", or are accepted again.
sub refuse_logins {
	my ($self, $refuses) = @_;
	my $marker = $self->{home}->dir . '/refuses';
	return $refuses ? Topology::write_file($marker, q{}) : unlink $marker;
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
	my $login = Query::read_packet($socket);
	return Query::write_packet($socket, 2, pack 'C v a*', 0xff, 1045, '#28000ProxySQL Error: Access denied')
	    if -e $self->{home}->dir . '/refuses' && $login !~ /\0$self->{user}\0/;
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
