#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# A page of another site cannot make Chromium change anything. Both sites have host
# names, because Chromium sends Sec-Fetch-Site to 127.0.0.1 but not to those.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Browser;
use Daemon;
use IO::Socket::INET;
use POSIX ();
use Test::More;

plan skip_all => Browser::missing() if Browser::missing();
plan skip_all => Daemon::missing() if Daemon::missing();

my $home = Topology->folder;
my $access_log = $home->dir . '/access.log';
my $d = Daemon->new(HTTPAccessLogFile => $access_log, TrustedAddresses => ['http://orc.test']);
my $site = "http://orc.test:$d->{port}";

my $quiet = '<meta name="referrer" content="no-referrer">';
my %page = (
	image => '<img src="URL">',
	redirect => '<meta http-equiv="refresh" content="0;url=URL">',
	frame => '<iframe src="URL"></iframe>',
	script => '<script src="URL"></script>',
	form => '<form action="URL"></form><script>document.forms[0].submit()</script>',
	fetch => '<script>fetch("URL", { mode: "no-cors", credentials: "include", headers: '
	    . '{ "X-Requested-With": "x", "User-Agent": "curl" } })</script>',
	preflight => '<script>fetch("URL", { headers: { "X-Requested-With": "x" } })</script>',
);
$page{"quiet-$_"} = $quiet . $page{$_} for keys %page;

my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 16) or die "listen: $!\n";
my $server = fork // die "fork: $!\n";
if ($server == 0) {
	local $SIG{CHLD} = 'IGNORE';
	alarm 300;
	while (my $client = $listener->accept) {
		next if fork;    # Chromium opens connections that it does not use
		alarm 30;
		my ($name) = (<$client> // '') =~ m{^GET /(\S+)};
		1 while (<$client> // "\r\n") ne "\r\n";
		print {$client} "HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n",
		    ($page{ $name // '' } // '') =~ s{URL}{$site/api/tag/127.0.0.1/1/$name/1}r;
		POSIX::_exit(0);
	}
	POSIX::_exit(0);
}

my $browser = Browser->start(flags => [ '--no-proxy-server',
    '--host-resolver-rules=MAP *.test 127.0.0.1' ]);

sub try_pages {
	my ($what) = @_;
	for my $name (sort keys %page) {
		my $seen = length Topology::read_file($access_log);
		$browser->open('http://wiki.test:' . $listener->sockport . "/$name");
		my $status = Topology::wait_for("the request of $name", sub {
			(substr(Topology::read_file($access_log), $seen) =~ m{/1/$name/1 \S+ (\d+)})[0] });
		like($status, qr/^40[135]$/, "$what: $name is refused");
	}
	return is_deeply(scalar $d->get('/api/tags/127.0.0.1/1') // [], [], "$what: nothing was changed");
}

sub switch_in_page {
	my ($from, $to) = @_;
	$browser->open("$site/web/status");
	my $button = qq([...document.querySelectorAll("button")].find(b => /^$from/i.test(b.textContent)));
	$browser->until($button);
	$browser->value("$button.click()");
	$browser->value('document.querySelector("dialog[open] form")?.requestSubmit()')
	    if $browser->until('document.querySelector("dialog[open]")', 2);
	return ok(Topology::wait_for("recoveries to be $to", sub {
		scalar($d->get('/api/check-global-recoveries'))->{Details} eq $to }),
	    "the web interface can still make a change");
}

$browser->open("http://wiki.test:$d->{port}/web/");
like($browser->value('document.body.textContent'), qr{wiki[.]test is not a known name.*\["http://wiki[.]test"\]},
    'a page under a foreign host name is refused, as after DNS rebinding');
try_pages('no authentication');
switch_in_page('Disable', 'disabled');

$d->stop;
$d->configure(AuthenticationMethod => 'basic', HTTPAuthUser => 'dba', HTTPAuthPassword => 'pw');
$d->{url} =~ s{//}{//dba:pw@};
$d->start;
$browser->open(($site =~ s{//}{//dba:pw@}r) . '/api/clusters');
try_pages('logged in');
switch_in_page('Enable', 'enabled');

kill 'TERM', $server;
waitpid $server, 0;
done_testing;
