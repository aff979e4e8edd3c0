#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# A real Consul that requires an ACL token and a client certificate.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Daemon;
use Helper;
use JSON::PP qw(encode_json decode_json);
use Test::More;
use Topology;

my ($root) = Topology::output("$ENV{top_srcdir}/t/lib/server-root", '--present', 'consul') =~ m{^(/.*)};
my $why = Daemon->missing || Topology->missing('mariadb') || ($root ? undef : 'consul has not been fetched');
plan skip_all => $why if $why;

my $t = Topology->new('a > b[read_only=1] c[read_only=1]');
$t->certificates;
my $tls = $t->dir . '/tls';
my %port = map { $_ => Topology::free_port('127.0.0.1', {}) + 0 } qw(https serf_lan server);
Topology::write_file($t->dir . '/consul.json', encode_json({
	ports => { %port, map { $_ => -1 } qw(http dns grpc serf_wan) },
	node_name => 'test', disable_update_check => \1, connect => { enabled => \0 },
	ca_file => "$tls/ca.pem", cert_file => "$tls/server.pem", key_file => "$tls/server.key",
	verify_incoming_https => \1,
	acl => { enabled => \1, default_policy => 'deny', tokens => { master => 'root-token' } } }));
Helper::start($t, 'consul', "$root/bin/consul", qw(agent -dev -bind 127.0.0.1 -client 127.0.0.1 -config-file),
    $t->dir . '/consul.json');

sub consul {
	my ($path, $body) = @_;
	return Topology::output('curl', '-s', '--noproxy', '*', '--cacert', "$tls/ca.pem", '--cert', "$tls/server.pem",
	    '--key', "$tls/server.key", '-H', 'X-Consul-Token: root-token',
	    $body ? ('-X', 'PUT', '-d', encode_json($body)) : (), "https://127.0.0.1:$port{https}/v1/$path");
}

Topology::wait_for('Consul', sub {
	consul('acl/policy', { Name => 'kv', Rules => 'key_prefix "mysql/master" { policy = "write" }' }) =~ /"ID"/;
});
my $token = decode_json(consul('acl/token', { Policies => [ { Name => 'kv' } ] }))->{SecretID};
my $d = Daemon->new(DiscoverySeeds => [ $t->addr('a') ], RecoverMasterClusterFilters => ['*'],
    DetectClusterAliasQuery => q{SELECT 'shop'}, ConsulAddress => "https://127.0.0.1:$port{https}",
    ConsulSSLCAFile => "$tls/ca.pem");
Topology::wait_for('the cluster', sub {
	my $verdict = $d->get('/api/failover-verdict/shop');
	return ref $verdict eq 'ARRAY' && $verdict->[0]{FailsOver};
});

sub submit {
	my (%keys) = @_;
	$d->configure(%keys);
	$d->get('/api/reload-configuration');
	return $d->get('/api/submit-masters-to-kv-stores')->{Message};
}

like(submit(), qr/^consul: /, 'without a client certificate the write fails');
like(submit(ConsulSSLCertFile => "$tls/server.pem", ConsulSSLPrivateKeyFile => "$tls/server.key"),
    qr/permission denied/, 'without a token it is denied');
like(($d->get('/metrics'))[2], qr/^orchestrator_routing_in_sync\{target="consul"\} 0$/m, 'a metric shows it');
is(submit(ConsulAclToken => $token), 'Submitted 1 masters', 'the documented policy is enough');
is(consul('kv/mysql/master/shop?raw'), $t->addr('a'), 'the primary is published');

$t->kill('a');
ok(eval { Topology::wait_for('a new primary', sub { consul('kv/mysql/master/shop/port?raw') != $t->port('a') }) } // 0,
    'a failover changes the keys');
my $key = $d->get('/api/master/shop')->{Key};
is(consul('kv/mysql/master/shop?raw'), "$key->{Hostname}:$key->{Port}", 'to the new primary');
done_testing();
