# SPDX-License-Identifier: Apache-2.0
#
# Workload: the simulated fleet of a benchmark, with its configuration, history and
# watchers. README in this directory describes the realistic and the simple fleet.
#
#	my $w = Workload->new(servers => 3000);	# or simple => 1, and options of the fleet
#	my $d = Daemon->new($w->configuration);
#	$w->await_ready($d);
#	$w->switch_over($d, 1000);
#	Workload::while_reading($d, Workload::watchers(), sub { sleep 60 });
package Workload;

use strict;
use warnings;
use feature 'state';
use Fleet;
use HTTP::Tiny;
use List::Util qw(max sum0);
use POSIX ();
use Time::HiRes qw(time sleep);

my $DEADLINE = 600;
my %REALISTIC_FLEET = (uuids => 30, 'semi-sync' => 1, lag => 2, rotate => 300, datacenters => 3);
my %REALISTIC_CONFIGURATION = (
	RecoverMasterClusterFilters => [q{*}],
	ReplicationLagQuery => '/* heartbeat */ select lag from meta.heartbeat',
	ReplicationCredentialsQuery => q{SELECT 'repl', 'secret'},
	DetectClusterAliasQuery => 'select alias from meta.cluster',
	DetectClusterDomainQuery => 'select domain from meta.cluster',
	DetectDataCenterQuery => 'select @@datacenter',
	DetectRegionQuery => 'select region from meta.server',
	DetectPhysicalEnvironmentQuery => 'select environment from meta.server',
);

# Readers for while_reading(): Prometheus, and the page share/web/pages/fleet.js.
sub watchers {
	my @lists = qw(clusters-info replication-analysis problems failover-verdict cluster-states);
	return [ [ 15, '/metrics' ], [ 60, map { "/api/$_" } @lists ], [ 0.7, \&request_changed_clusters ],
	    [ 1, '/api/audit-recovery?unacknowledged=true' ], [ 1, '/api/v2/events' ] ];
}

sub request_changed_clusters {
	my ($http, $d) = @_;
	state $cursor = q{};
	state %shown;
	local $d->{http} = $http;
	my $changes = $d->get("/api/status-changes?since=$cursor") // die "the daemon does not answer\n";
	$cursor = $changes->{Cursor};
	for my $status (@{ $changes->{Clusters} }) {
		my $name = $status->{ClusterName};
		my $digest = join q{ }, $status->{Successor}, (map { $_->{Code} } @{ $status->{Conditions} }),
		    map { $_->{State} } @{ $status->{Members} };
		my $changed = !$changes->{Complete} && $digest ne ($shown{$name} // q{});
		$shown{$name} = $digest;
		next if !$changed;
		$http->get($d->url . "/api/$_/$name")
		    for qw(cluster-info replication-analysis problems failover-verdict cluster-state);
	}
	return;
}

sub new {
	my ($class, %option) = @_;
	my ($servers, $simple) = delete @option{qw(servers simple)};
	my $size = $option{size} //= 10;
	my $fleet = Fleet->new(clusters => $servers / $size, writes => 1,
	    version => join(q{,}, ('8.0.36') x 7, ('10.11.6-MariaDB') x 3), $simple ? () : %REALISTIC_FLEET, %option);
	return bless { fleet => $fleet, servers => $servers, size => $size, simple => $simple }, $class;
}

sub fleet { return shift->{fleet} }

sub seeds {
	my ($self) = @_;
	return map { $self->fleet->address($_ * $self->{size}) . q{:} . $self->fleet->port }
	    0 .. $self->{servers} / $self->{size} - 1;
}

sub configuration {
	my ($self) = @_;
	return (DiscoverySeeds => [ $self->seeds ], $self->{simple} ? () : %REALISTIC_CONFIGURATION);
}

sub cpu_seconds {
	my (@daemons) = @_;
	return sum0(map { (split q{ }, Topology::read_file($_))[0] }
	    map { glob '/proc/' . $_->pid . '/task/*/schedstat' } @daemons) / 1e9;
}

sub megabytes {
	my ($d) = @_;
	return (Topology::read_file('/proc/' . $d->pid . '/status') =~ /VmRSS:\s*(\d+)/)[0] / 1024;
}

sub await {
	my ($what, $condition) = @_;
	return Topology::wait_for($what, sub { sleep 0.05; $condition->() }, $DEADLINE);
}

sub await_reached {
	my ($servers, @daemons) = @_;
	return await('all servers to be probed',
	    sub { !grep { $_->get('/api/discovery-progress')->{Reached} < $servers } @daemons });
}

# The first readiness checks open far more connections per second than routine checks.
sub await_ready {
	my ($self, @daemons) = @_;
	await_reached($self->{servers}, @daemons);
	return await('the first readiness checks', sub {
		my $before = $self->fleet->stats->{connects};
		sleep 2;
		return $self->fleet->stats->{connects} < $before + 100 * @daemons
		    && !grep { !defined $_->{CheckAgeSeconds} } @{ $daemons[0]->get('/api/failover-verdict') };
	});
}

# Runs the code in another process, and returns its process id.
sub spawn {
	my ($code) = @_;
	my $pid = fork // die "fork: $!\n";
	return $pid if $pid;
	local $SIG{TERM} = sub { POSIX::_exit(0) };
	my $succeeded = eval { $code->(); 1 };
	print {*STDERR} $@ if !$succeeded;
	return POSIX::_exit($succeeded ? 0 : 1);
}

sub reap {
	my (@pids) = @_;
	my @failed = grep { waitpid $_, 0; $? >> 8 } @pids;
	die "a client of the daemon has failed\n" if @failed;
	return;
}

sub request {
	my ($http, $d, $path) = @_;
	my $response = $http->get($d->url . $path);
	return $response->{success} || die "$path: " . substr($response->{content}, 0, 500) . "\n";
}

# Fills the recovery history. Each cluster belongs to one of several clients.
sub switch_over {
	my ($self, $d, $count) = @_;
	my ($CLIENTS, @seeds, @queue) = (16, $self->seeds);
	push @{ $queue[ $_ % @seeds % $CLIENTS ] }, $seeds[ $_ % @seeds ] for 0 .. $count - 1;
	my $client = sub {
		my (@members) = @_;
		my $http = HTTP::Tiny->new(timeout => $DEADLINE);
		return spawn(sub { request($http, $d, "/api/graceful-master-takeover-auto/$_?force=true") for @members });
	};
	reap(map { $client->(@{$_}) } @queue);
	return request(HTTP::Tiny->new, $d, '/api/ack-all-recoveries?comment=benchmark');
}

sub start_reader {
	my ($d, $period, @paths) = @_;
	my $http = HTTP::Tiny->new(timeout => $DEADLINE);
	return spawn(sub {
		while (1) {
			my $next = time + $period;
			ref($_) ? $_->($http, $d) : request($http, $d, $_) for @paths;
			sleep max(0, $next - time);
		}
	});
}

# Returns the result of the code. Each reader is a period in seconds, and paths or code.
sub while_reading {
	my ($d, $readers, $code) = @_;
	my @pids = map { start_reader($d, @{$_}) } @{$readers};
	my $result = $code->();
	kill 'TERM', @pids;
	reap(@pids);
	return $result;
}

1;
