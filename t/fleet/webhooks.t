#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Webhooks that fail, and summaries of a simulated fleet. The test has a network of its own,
# for a silent name server and for its own system CAs.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Fleet;
use Daemon;
use Helper;
use IO::Socket::INET;
use List::Util qw(first sum0);
use NameServer;
use Net;
use Receiver;
use Test::More;
use Time::HiRes qw(time);

my $haproxy = Topology::find_program('haproxy', '../sbin/haproxy');
my $missing = Daemon->missing || Net->missing || ($haproxy ? undef : 'no haproxy');
plan skip_all => $missing if $missing;
Net->enter;

local $ENV{no_proxy} = q{*};
my $net = Net->new;
my $CLUSTERS = 12;
my $fleet = Fleet->new(clusters => $CLUSTERS, size => 3, depth => 1, writes => 0);
my @servers = map { $fleet->address($_) . q{:} . $fleet->port } 0 .. 3 * $CLUSTERS - 1;
my $d = Daemon->new(DiscoverySeeds => [ @servers[ map { 3 * $_ } 0 .. $CLUSTERS - 1 ] ], RecoverMasterClusterFilters => [q{*}],
    AutoRejoinOldPrimary => JSON::PP::true, MySQLReplicationUser => 'repl', MySQLReplicationPassword => 'x',
    RecoveryPeriodMaxFailovers => 3, FailoverBrakeLimit => 0);
Topology::wait_for('the clusters', sub {
	$CLUSTERS == grep { $_->{ClusterId} && $_->{ReadyToFailOver} && @{ $_->{Members} } == 3 } @{ $d->get('/api/cluster-status') };
});

sub metrics { return ($d->get('/metrics'))[2] }

sub set_webhooks {
	my (%hook) = @_;
	$d->configure(Webhooks => \%hook);
	$d->get('/api/reload-configuration');
	return Topology::wait_for('the webhooks', sub { my $text = metrics(); !grep { $text !~ /webhook="$_"/ } keys %hook });
}

# Makes an event with the severity notice.
sub tag { my ($value) = @_; return $d->get('/api/tag/' . $servers[1] =~ tr{:}{/}r . "/test/$value") }

sub await_tag {
	my ($receiver, $value, $status) = @_;
	return Topology::wait_for("the tag $value", sub { first { $_->{Message} =~ /$value/ } $receiver->bodies($status) });
}

sub condition {
	my ($code) = @_;
	return first { $_->{Code} eq $code } @{ $d->get("/api/cluster-status/$servers[0]")->{Conditions} };
}

sub events { my ($receiver, $kind) = @_; return grep { $_->{Kind} eq $kind } map { @{ $_->{Events} // [$_] } } $receiver->bodies }

subtest 'the configuration' => sub {
	$d->configure(Webhooks => { chat => { URL => 'http://127.0.0.1/', Summary => 'yes' } });
	like($d->command(qw(-c check-config)), qr/chat: Summary: expected true or false/, 'Summary must be a boolean');
	$d->configure(Webhooks => { chat => { URL => 'http://127.0.0.1/', Summary => JSON::PP::true, Format => 'Teams' } });
	like($d->command(qw(-c dump-config)), qr/"Format": "teams",.*"Summary": true/s, 'dump-config shows it');
};

subtest 'a failing receiver' => sub {
	my $r = Receiver->new;
	set_webhooks(limited => { URL => $r->url, MinSeverity => 'notice' });
	tag('ready');
	await_tag($r, 'ready');
	$r->answer_with(429, 'Retry-After: 6');
	my $before = time;
	tag('first');
	like(Topology::wait_for('the condition', sub { condition('webhook-failed') })->{Message},
	    qr/webhook limited .*HTTP status 429/, 'the status names the webhook and its error');
	like(metrics(), qr/^orchestrator_webhook_failing\S+limited\S+ 1$/m, 'so does a metric');
	$r->answer_with(200);
	await_tag($r, 'first');
	cmp_ok(time - $before, '>=', 6, 'Retry-After is honored');
	ok(Topology::wait_for('its end', sub { !condition('webhook-failed') }), 'a delivery ends the condition');
};

subtest 'a silent name server' => sub {
	NameServer->new($net, '127.0.0.1', 'files dns')->answer(qw(default SILENCE));
	my ($r, $filter) = map { Receiver->new } 1, 2;
	$filter->answer_with(403);
	set_webhooks(named => { URL => 'http://chat.test/', MinSeverity => 'notice' },
	    working => { URL => $r->url, MinSeverity => 'notice' }, filter => { URL => $filter->url, MinSeverity => 'notice' });
	tag('second');
	# With a notifier that waits for the resolver, the lookup would end with another error.
	ok(Topology::wait_for('the timeout', sub { $d->log =~ /Webhook named failed: The DNS lookup timed out/ }), 'the lookup times out');
	tag('third');
	ok(await_tag($r, 'third'), 'another webhook gets its events meanwhile');
	ok(Topology::wait_for('the next event', sub { my @all = $filter->bodies(403); @all && $all[0]{Id} != $all[-1]{Id} }),
	    'a 403 for one event does not hold back the next');
};

subtest 'status 403 after an outage' => sub {
	my $r = Receiver->new;
	$r->answer_with(503);
	set_webhooks(outage => { URL => $r->url, MinSeverity => 'notice' });
	tag('blocked');
	Topology::wait_for('an attempt', sub { $r->bodies(503) });
	$r->answer_with(403);
	Topology::wait_for('the end of the event', sub { $d->log =~ /Webhook outage: event \d+ is dropped/ });
	my @attempts = $r->bodies(403);
	is(scalar(grep { $_->{Id} == $attempts[0]{Id} } @attempts), 5, 'only the attempts with that status count');
};

subtest 'CAFile' => sub {
	my $dir = $net->{home}->dir;
	mkdir "$dir/certs" or die "mkdir: $!\n";
	Helper::certificate($_, 5) for "$dir/certs/system", "$dir/private";
	Net::run(qw(openssl rehash), "$dir/certs");
	Net::run('cp', "$dir/certs/system.pem", "$dir/certs/ca-certificates.crt");
	Net::run(qw(mount --bind), "$dir/certs", '/etc/ssl/certs');
	my $port = Topology::free_port('127.0.0.1', {});
	my $r = Receiver->new;
	Topology::write_file("$dir/tls.pem", join q{}, map { Topology::read_file("$dir/certs/system.$_") } qw(pem key));
	Topology::write_file("$dir/haproxy.cfg", "listen tls\n bind 127.0.0.1:$port ssl crt $dir/tls.pem\n server receiver 127.0.0.1:$r->{port}\n");
	Helper::start($net->{home}, 'haproxy', $haproxy, qw(-db -n 16 -f), "$dir/haproxy.cfg");
	Topology::wait_for('HAProxy to listen', sub { IO::Socket::INET->new("127.0.0.1:$port") });
	my $url = "https://127.0.0.1:$port/";
	set_webhooks(system => { URL => $url }, right => { URL => $url, CAFile => "$dir/certs/system.pem" },
	    wrong => { URL => $url, CAFile => "$dir/private.pem" });
	my $result = Topology::wait_for('the proxy', sub { my $text = $d->client('test-webhooks'); $text =~ /system: delivered/ && $text });
	like($result, qr/right: delivered.*wrong: SSL peer certificate/, 'replaces the CAs of the system');
};

subtest 'a wave of failures' => sub {
	my %r = map { $_ => Receiver->new } qw(json slack teams);
	set_webhooks(map { $_ => { URL => $r{$_}->url, Format => $_, Summary => JSON::PP::true } } keys %r);
	$fleet->send('fault', $fleet->address(3 * $_), 'gone') for 0 .. $CLUSTERS - 1;
	Topology::wait_for('the failovers', sub { events($r{json}, 'outage-ended') == $CLUSTERS });
	$fleet->send(qw(heal all));
	Topology::wait_for('the rejoins', sub { events($r{json}, 'redundant') == $CLUSTERS });
	my %kinds;
	$kinds{ $_->{ClusterId} } .= "$_->{Kind} " for grep { $_->{ClusterId} } map { @{ $_->{Events} // [$_] } } $r{json}->bodies;
	is_deeply([ values %kinds ], [ ('outage-began outage-ended redundant ') x $CLUSTERS ], 'each cluster has its three events');
	ok(scalar(grep { $_->{Events} } $r{json}->bodies), 'in combined messages');
	like(join("\n", map { $_->{text} } $r{slack}->bodies), qr/^\[critical\] `\d+ clusters have lost their writable primary: \S+, .*\n`\S+: No writable/m,
	    'a chat message lists the first ones');
	ok(Topology::wait_for('the card', sub {
		grep { $_->{attachments}[0]{content}{body}[0]{inlines}[0]{text} =~ /\A\[critical\] / } $r{teams}->bodies;
	}), 'also as an Adaptive Card');
	note $_->{text} for $r{slack}->bodies;
};

subtest 'lag, and a cluster that is renamed and forgotten' => sub {
	my $r = Receiver->new;
	my $status = $d->get("/api/cluster-status/$servers[0]");
	$d->get("/api/set-cluster-alias/$status->{Primary}?alias=shop");
	set_webhooks(filtered => { URL => $r->url, Clusters => ['alias=shop'] });
	my $severity = sub {
		my ($seconds) = @_;
		$fleet->send('fault', $fleet->address(0), 'lag', $seconds);
		Topology::wait_for('the lag', sub { ((condition('replication-lag') // {})->{Message} // q{}) =~ /is $seconds s/ });
		return condition('replication-lag')->{Severity};
	};
	my $path = $servers[0] =~ tr{:}{/}r;
	is($severity->(30), 'notice', 'a lag of 30 s is a notice');
	$d->get("/api/begin-downtime/$path/ann/backup");
	is($severity->(90), 'notice', 'so is one of 90 s in a downtime');
	$d->get("/api/end-downtime/$path");
	is($severity->(90), 'warning', 'and otherwise it is a warning');
	my $balance = sub { sum0 map { $_->{Kind} eq 'condition-began' ? 1 : -1 } grep { $_->{Code} eq 'replication-lag' } $r->bodies };
	Topology::wait_for('the warning', sub { $balance->() == 1 });
	$d->get("/api/set-cluster-alias/$status->{Primary}?alias=store");
	$d->get('/api/forget-cluster/store');
	Topology::wait_for('its end', sub { $balance->() == 0 });
	like((grep { $_->{Code} eq 'replication-lag' } $r->bodies)[-1]{Message}, qr/cluster was removed/,
	    'the webhook that got the warning gets its end');
};
done_testing();
