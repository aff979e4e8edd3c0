#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Nodes verify the certificates of each other, and the status reports a follower that cannot
# forward a request to the leader. The nodes have the certificates that "orchestrator setup"
# issues for IP addresses.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Daemon;
use Helper;
use JSON::PP qw(decode_json encode_json);
use Test::More;

my $why = Daemon::missing() || Topology->missing('mariadb');
plan skip_all => $why if $why;

my $t = Topology->new('a', flavour => 'mariadb');
my $dir = $t->dir;
my @hosts = map { "127.0.0.$_" } 1 .. 3;
my %taken;
my ($port, $raft_port) = map { Topology::free_port('127.0.0.1', \%taken) } 1, 2;
my %pid;

local @ENV{qw(MYSQL_PWD ORCHESTRATOR_TOPOLOGY_PASSWORD)} = ($Topology::PASSWORD) x 2;
my $report = Topology::output(Daemon::binary(), 'setup', $t->addr('a'), '-user', $Topology::ADMIN,
    '-file', "$dir/common.json", '-nodes', join(q{,}, @hosts), '-dir', "$dir/nodes");
is($?, 0, 'setup writes the files') or BAIL_OUT($report);
my $password = Topology::read_file("$dir/nodes/password") =~ s/\n//r;

# The nodes share this host, so each gets its own paths and loopback address.
sub start {
	my ($host, %keys) = @_;
	my $own = "$dir/nodes/$host";
	Topology::write_file("$own/test.json", encode_json({ %{ decode_json(Topology::read_file("$own/orchestrator.conf.json")) },
	    ListenAddress => "$host:$port", RaftBind => $host, DefaultRaftPort => $raft_port + 0, RaftDataDir => "$own/raft",
	    SQLite3DataFile => "$own/store.db", SSLCAFile => "$own/ca.pem", SSLCertFile => "$own/node.pem",
	    SSLPrivateKeyFile => "$own/node.key", %keys }));
	return $pid{$host} = Helper::start($t, $host, Daemon::binary(), '-config', "$own/test.json", 'http');
}

sub stop_all {
	my @pids = delete @pid{@hosts};
	kill 'KILL', @pids;
	waitpid $_, 0 for @pids;
	return;
}

sub get {
	my ($host, $route) = @_;
	return Topology::output('curl', '-s', '--noproxy', q{*}, '--cacert', "$dir/nodes/ca.pem", '-u', "admin:$password",
	    "https://$host:$port/api/$route");
}

sub forwarding_works {
	return @hosts == grep { get($_, 'routed-leader-check') =~ /"OK"/ } @hosts;
}

# The messages of the condition in the status of that node; undef without a status.
sub reported_by {
	my ($host) = @_;
	my $cluster = eval { decode_json(get($host, 'cluster-status'))->[0] } or return;
	return join "\n", map { $_->{Message} } grep { $_->{Code} eq 'node-forwarding' } @{ $cluster->{Conditions} };
}

sub soon {
	my ($what, $condition) = @_;
	return ok(eval { Topology::wait_for($what, $condition); 1 } // 0, $what)
	    || BAIL_OUT(join q{}, map { Topology::tail("$dir/$_.log", 10) } @hosts);
}

start($_) for @hosts;
soon('each follower forwards', \&forwarding_works);

# Raft without TLS still works when SSLCAFile is missing.
stop_all();
start($_, RaftUseTLS => JSON::PP::false, SSLCAFile => q{}) for @hosts;
for my $host (@hosts) {
	soon("without SSLCAFile, $host reports both followers", sub {
		return 2 == (() = (reported_by($host) // q{}) =~ /cannot forward .* https:\S+ HTTP status 502, .*certificate/g);
	});
}
note(scalar reported_by($hosts[0]));

# This certificate is its own CA.
Helper::certificate("$dir/other", 2, address => '127.0.0.9');
my %other = (SSLCAFile => "$dir/other.pem", SSLCertFile => "$dir/other.pem", SSLPrivateKeyFile => "$dir/other.key");
my $answers = sub {
	return join q{}, sort map { Topology::output(qw(curl -sk --noproxy * -o /dev/null -w), '%{http_code} ', '-u', "admin:$password",
	    "https://$_:$port/api/routed-leader-check") } @hosts;
};
stop_all();
start($_, %other) for @hosts;
soon('no follower forwards to a certificate for another host', sub { $answers->() eq '200 502 502 ' });
like(Topology::read_file("$dir/$hosts[0].log"), qr/certificate of raft node \S+ is not verified/, 'raft works, with a warning');
stop_all();
start($_, %other, SSLSkipVerify => JSON::PP::true) for @hosts;
soon('unless SSLSkipVerify is set', sub { $answers->() eq '200 200 200 ' });

stop_all();
start($_) for @hosts[ 0, 1 ];
start($hosts[2], SSLCertFile => "$dir/nodes/$hosts[0]/node.pem", SSLPrivateKeyFile => "$dir/nodes/$hosts[0]/node.key");
soon('raft rejects a node with the certificate of another', sub {
	Topology::read_file("$dir/$hosts[1].log") =~ /connection to \Q$hosts[2]\E:\d+ was rejected: .*for another host name/;
});

stop_all();
start($_) for @hosts[ 0, 1 ];
soon('two nodes elect a leader', sub { get($hosts[0], 'routed-leader-check') =~ /"OK"/ });
start($hosts[2], HTTPAuthPassword => 'outdated');
soon('a follower with another password is reported, and no other',
    sub { (reported_by($hosts[0]) // q{}) =~ /\A[^\n]*node \Q$hosts[2]\E:.* HTTP status 401[^\n]*\z/ });
my $file = "$dir/nodes/$hosts[2]/test.json";
Topology::write_file($file, Topology::read_file($file) =~ s/outdated/$password/r);
kill 'HUP', $pid{ $hosts[2] };
soon('the condition ends with the fault', sub { (reported_by($hosts[0]) // 'no status') eq q{} });
done_testing();
