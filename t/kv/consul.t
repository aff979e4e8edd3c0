#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Consul is told where clients write: by the daemon, over real sockets, whatever the
# other end does.
use strict;
use warnings;
use FindBin;
use lib "$FindBin::Bin/../lib";
use Consul;
use Daemon;
use Fleet;
use Test::More;
use Time::HiRes qw(time);

plan skip_all => Daemon->missing if Daemon->missing;
my $fleet = Fleet->new(clusters => 3, size => 3);
my $consul = Consul->new(centers => [qw(dc1 dc2)], token => 'to ken');
my ($host, $port) = ($fleet->address(0), $fleet->port);
my @heads = map { $fleet->address(3 * $_) . ":$port" } 0 .. 2;
my $d = Daemon->new(ConsulAddress => $consul->address,
    ConsulAclToken => 'to ken', KVClusterMasterPrefix => '/my/sql/',
    ClusterNameToAlias => { $heads[0] => 'shop' },
    ConsulMaxKVsPerTransaction => 12);
$d->get("/api/discover/$_/$port") for map { $fleet->address(3 * $_) } 0 .. 2;
Topology::wait_for('all servers', sub {
	return 9 == grep { $_->{IsLastCheckValid} }
	    @{ $d->get('/api/all-instances') };
});

# What the answer to a submission says.
sub submit {
	my ($path) = @_;
	return $d->get('/api/submit-masters-to-kv-stores' . ($path // ''))
	    ->{Message};
}

is(submit(), 'Submitted 3 masters', 'all clusters are written');
is($consul->value('my/sql/shop'), $heads[0], 'the primary');
is($consul->value('my/sql/shop/hostname'), $host, 'its host');
is($consul->value('my/sql/shop/port'), $port, 'its port');
is($consul->value('my/sql/shop/ipv4'), $host, 'its address');
is($consul->value('my/sql/shop/ipv6'), '', 'and that it has no other');
is($consul->value("my/sql/$heads[2]"), $heads[2],
    'a cluster without an alias by its name');
is($consul->transactions, 2, 'as many in a transaction as may be');

$consul->put('my/sql/shop', 'somebody:1');
is(submit('/shop'), 'Submitted 1 masters', 'one cluster');
is($consul->value('my/sql/shop'), $heads[0], 'is put right');
is($consul->transactions, 3, 'alone');
my $entries = <<"END";
my/sql/shop:$heads[0]
my/sql/shop/hostname:$host
my/sql/shop/port:$port
my/sql/shop/ipv4:$host
my/sql/shop/ipv6:
END
my @words = qw(-c submit-masters-to-kv-stores);
is($d->client(@words, '-a', 'shop'), $entries, 'by the client');
is($d->command(@words, '-alias', 'shop'), $entries, 'by a command');
like(submit('/nobody'), qr/nobody/, 'an unknown cluster');

# ---- other data centers

is($consul->value('my/sql/shop', 'dc2'), undef, 'others have nothing');
$d->configure(ConsulCrossDataCenterDistribution => JSON::PP::true);
$d->get('/api/reload-configuration');
is(submit(), 'Submitted 3 masters', 'unless they are to');
is($consul->value('my/sql/shop', 'dc2'), $heads[0], 'then they have it');

# ---- one that may not be written

$consul->set("deny my/sql/$heads[1]");
$consul->put('my/sql/shop', 'somebody:2');
like(submit(), qr/permission denied. Set ConsulAclToken/, 'one cluster may not be written');
is($consul->value('my/sql/shop'), $heads[0], 'others are');
$consul->set('well');

# ---- who is late

$consul->set('race my/sql/shop');
like(submit('/shop'), qr/another writer has published a newer/, 'somebody was quicker');
is($consul->value('my/sql/shop'), 'newer:1', 'and knows better');
$consul->put('my/sql/shop', 'by:hand');
is(submit('/shop'), 'Submitted 1 masters', 'who writes by hand does not');

# ---- what goes wrong is told, and harms nobody

my @fault = ([ hang => qr/timed? ?out/i ], [ endless => qr/consul: \w+/ ],
	[ text => qr/not valid Consul JSON/ ],
	[ wrong => qr/not valid Consul JSON/ ],
	[ broken => qr/HTTP status 500: it is broken$/ ],
	[ forgets => qr/returned a different value/ ]);
$d->configure(ConsulCrossDataCenterDistribution => JSON::PP::false);
$d->get('/api/reload-configuration');
for (@fault) {
	my ($fault, $want) = @$_;
	$consul->set($fault);
	like(submit('/shop'), $want, "$fault: it is said");
	my $health = $d->get('/api/health')->{Details}{KVStores}[0];
	like("$health->{Name}: $health->{Error}", $want, 'and who asks knows');
	is($d->get('/api/lb-check'), 'OK', 'the daemon is well');
}
my ($verdict) = grep { $_->{ClusterName} eq $heads[0] }
    @{ $d->get('/api/failover-verdict') };
ok(scalar(grep { $_->{Concern} eq 'kv-store' } @{ $verdict->{Concerns} }),
    'the verdict names the store');
$consul->set('well');
Topology::wait_for('Consul to be written to again', sub {
	return $d->get('/api/health')->{Details}{KVStores}[0]{Healthy};
});
pass('it is tried again by itself');
cmp_ok($d->get('/debug/metrics')->{'kv.write.fail'}, '>=', @fault,
    'failures are counted');

# The answer to a submission with other keys.
sub submit_with {
	$d->configure(@_);
	$d->get('/api/reload-configuration');
	return submit('/shop');
}

like(submit_with(ConsulAclToken => 'another'),
    qr/HTTP status 403: Permission denied/, 'a wrong token');
$d->stop;
$d->configure(ConsulAclToken => '', ConsulAddress => 'http://' . $consul->address);
{
	local $ENV{CONSUL_HTTP_TOKEN} = 'to ken';
	$d->start;
}
Topology::wait_for('the cluster', sub { submit('/shop') !~ /Unable to determine/ });
like(submit('/shop'), qr/^Submitted/, 'a URL as the address, and CONSUL_HTTP_TOKEN');
$d->configure(ConsulAddress => $consul->address);
unlike($d->log, qr/to ken/, 'no token is in the log');

$d->get('/api/reload-configuration');
$d->get("/api/set-cluster-alias/$heads[1]?alias=shop%2Fport");
submit();
is($consul->value('my/sql/shop/port'), $port, 'an alias cannot overwrite a key of another cluster');
like($d->log, qr{"shop/port" is not published}, 'the log names that alias');

# ---- whose certificate is taken

my $dir = $d->dir;
my $tls = Topology::free_port('127.0.0.1', {});
Topology::output(qw(openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj),
    '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout',
    "$dir/key", '-out', "$dir/crt");
my $pid = fork // die "fork: $!\n";
if ($pid == 0) {
	Topology::detach_stdio("$dir/tls.log");
	exec qw(openssl s_server -quiet -accept), "127.0.0.1:$tls", '-key',
	    "$dir/key", '-cert', "$dir/crt" or POSIX::_exit(127);
}
Topology::wait_for('a TLS server', sub {
	return IO::Socket::INET->new("127.0.0.1:$tls");
});
like(submit_with(ConsulScheme => 'https', ConsulAddress => "127.0.0.1:$tls"),
    qr/certificate/, 'no unknown one');
unlike(submit_with(ConsulSSLCAFile => "$dir/crt"), qr/certificate/,
    'one that a known authority signed');
unlike(submit_with(ConsulSSLCAFile => '',
    ConsulSSLSkipVerify => JSON::PP::true), qr/certificate/,
    'any, if that is wanted');
kill 'KILL', $pid;
waitpid $pid, 0;
done_testing();
