#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# ZooKeeper, a real one (Debian: zookeeper), is told where clients write.
use strict;
use warnings;
use FindBin;
use lib "$FindBin::Bin/../lib";
use Daemon;
use Fleet;
use IO::Socket::INET;
use Test::More;

my $jar = '/usr/share/java/zookeeper.jar';
my $build = $ENV{top_builddir} || '.';
plan skip_all => Daemon->missing if Daemon->missing;
plan skip_all => 'built without ZooKeeper (Debian: libzookeeper-mt-dev)'
    if Topology::read_file("$build/config.h") !~ /^#define HAVE_ZOOKEEPER/m;
plan skip_all => 'no ZooKeeper (Debian: zookeeper)'
    if !-e $jar || !Topology::find_program('java');

my $home = Topology->folder;
my $dir = $home->dir;
my $port = Topology::free_port('127.0.0.1', {});
Topology::write_file("$dir/zoo.cfg", "dataDir=$dir/data\nclientPort=$port\n"
    . "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n");
my $pid;

sub start {
	$pid = fork // die "fork: $!\n";
	return if $pid;
	Topology::detach_stdio("$dir/log");
	exec 'java', '-Xmx64m', '-cp', $jar,
	    'org.apache.zookeeper.server.quorum.QuorumPeerMain',
	    "$dir/zoo.cfg" or POSIX::_exit(127);
}

sub stop {
	return if !$pid;
	local $?;
	kill 'KILL', $pid;
	waitpid $pid, 0;
	$pid = undef;
}
END { stop() }

start();
my $fleet = Fleet->new(clusters => 1, size => 3);
my $head = $fleet->address(0) . ':' . $fleet->port;
my $d = Daemon->new(ZkAddress => "127.0.0.1:$port, 127.0.0.1:$port",
    ClusterNameToAlias => { $head => 'shop' });
$d->get('/api/discover/' . $head =~ s{:}{/}r);
Topology::wait_for('all servers', sub {
	return 3 == grep { $_->{IsLastCheckValid} }
	    @{ $d->get('/api/all-instances') };
});

sub submit { return $d->get('/api/submit-masters-to-kv-stores')->{Message} }

Topology::wait_for('ZooKeeper to take it', sub { submit() =~ /^Submitted 1/ });
pass('it is written');
my $nodes = Topology::output('java', '-Xmx64m', '-cp', $jar,
    'org.apache.zookeeper.ZooKeeperMain', '-server', "127.0.0.1:$port", 'get',
    '/mysql/master/shop');
like($nodes, qr/^\Q$head\E$/m, 'where others find it');
is(submit(), 'Submitted 1 masters', 'and once more, over what is there');
stop();
ok(Topology::wait_for('the write to fail', sub { submit() =~ /zookeeper: / }), 'one that is down is told');
start();
Topology::wait_for('ZooKeeper to be written to again', sub {
	return $d->get('/api/health')->{Details}{KVStores}[0]{Healthy};
});
pass('and tried again');

# The client picks a member at random for each write.
my $silent = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 50);
$d->stop;
$d->configure(ZkAddress => '127.0.0.1:' . $silent->sockport . ",127.0.0.1:$port");
$d->start;
Topology::wait_for('a write after the restart', sub { submit() =~ /^Submitted 1/ });
is_deeply([ map { submit() } 1 .. 5 ], [ ('Submitted 1 masters') x 5 ],
    'a member that accepts connections and is silent is passed over');
done_testing();
