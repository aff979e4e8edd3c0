#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The memory that HTTP clients can occupy in the daemon is bounded, and other
# clients are served meanwhile. Each case has a daemon with a memory cap.
use strict;
use warnings;
use FindBin;
use lib "$FindBin::Bin/../http", "$FindBin::Bin/../lib";
use Daemon;
use H2;
use HTTP::Tiny;
use IO::Select;
use IO::Socket::INET;
use MIME::Base64 qw(encode_base64);
use POSIX qw(sysconf _SC_CLK_TCK);
use Test::More;

plan skip_all => Daemon::missing() if Daemon::missing();
local $SIG{PIPE} = 'IGNORE';
my $credentials = 'Basic ' . encode_base64('dba:secret', q{});
my $sanitized = Topology::read_file(Daemon::binary()) =~ /__[at]san_init/;
my $has_frame_hook = Topology::read_file(($ENV{top_builddir} || q{.}) . '/config.h') =~ /H2O_HAS_TIMER 0/;
my $d;

sub memory_mb {
	my ($field) = @_;
	return Topology::read_file('/proc/' . $d->pid . '/status') =~ /^$field:\s+(\d+)/m ? $1 >> 10 : 0;
}

sub start {
	$d = Daemon->new;
	$d->configure(AuthenticationMethod => 'basic', HTTPAuthUser => 'dba', HTTPAuthPassword => 'secret');
	$d->signal('HUP');
	Topology::wait_for('authentication', sub { ($d->get('/api/clusters'))[0] == 401 });
	return if $sanitized; # its shadow memory would count
	system('prlimit', '--pid', $d->pid, '--data=' . ((memory_mb('VmData') + 200) << 20)) == 0
	    or BAIL_OUT('prlimit failed');
	return;
}

sub connection { return IO::Socket::INET->new($d->url =~ s{^http://}{}r) }

# An HPACK string, and a header that is not added to the table.
sub string {
	my ($text) = @_;
	return chr(length $text) . $text if length $text < 127;
	my @digits = reverse unpack 'C*', pack 'w', length($text) - 127;
	$_ |= 0x80 for @digits;
	$digits[-1] &= 0x7f;
	return pack('C*', 127, @digits) . $text;
}
sub header { my ($name, $value) = @_; return "\0" . string($name) . string($value) }

# The same header $count times: added to the table, then one byte each.
sub repeated {
	my ($name, $value, $count) = @_;
	return "\x40" . string($name) . string($value) . "\xbe" x ($count - 1);
}

# A GET request as HEADERS and CONTINUATION frames.
sub request {
	my ($stream, $path, $headers, $flags) = @_;
	$flags //= H2::END_STREAM | H2::END_HEADERS;
	my @parts = unpack '(a16384)*', "\x82\x86\x04" . string($path) . "\x01\x01h$headers";
	return join q{}, map {
		H2::frame($_ ? H2::CONTINUATION : H2::HEADERS,
		    ($_ ? 0 : $flags & H2::END_STREAM) | ($_ == $#parts ? $flags & H2::END_HEADERS : 0),
		    $stream, $parts[$_])
	} 0 .. $#parts;
}

# Sends the frames, and returns the first frame of a type, or nothing at the end.
sub exchange {
	my ($socket, $frames, $type) = @_;
	my $input = q{};
	print {$socket} $frames;
	while (IO::Select->new($socket)->can_read(60) && sysread $socket, $input, 65_536, length $input) {
		my ($frame) = grep { $_->[0] == $type } H2::frames(\$input);
		return $frame if $frame;
	}
	return;
}

sub status_of {
	my ($path, $headers) = @_;
	my $frame = exchange(connection(), H2::preface() . request(1, $path, $headers), H2::HEADERS) or return 0;
	return { "\x88" => 200, "\x8c" => 400 }->{ substr $frame->[3], 0, 1 } // substr $frame->[3], 2, 3;
}

my $login = header(authorization => $credentials);
my $ping = H2::frame(H2::PING, 0, 0, 'received');
my $no_window = H2::preface(pack 'nN', 4, 0);

subtest 'header limits' => sub {
	start();
	my $before = memory_mb('VmHWM');
	is(status_of('/api/headers', $login . repeated(x => 'y', 99)), 200, '100 headers');
	is(status_of('/api/headers', $login . repeated(x => 'y', 100)), 400, '101 headers');
	is(status_of('/api/headers', $login . repeated(cookie => 'a=b', 150)), 200, 'cookies count as one');
	is(status_of('/api/headers', $login . repeated(cookie => 'y' x 4000, 150)), 400, '600 kB when decoded');
	is(status_of('/api/headers', $login . header(x => 'y' x 300_000)), 200, 'CONTINUATION frames');
	is(status_of('/api/headers', repeated(x => 'y' x 4000, 99)), 401, 'no credentials');
	if ($has_frame_hook) {
		is(status_of('/api/headers', repeated(x => 'y' x 4000, 50_000)), 400, '200 MB when decoded');
		is(status_of('/health/live', repeated('cache-digest', 'AfdA' . '_' x 3900, 90)), 400, 'Cache-Digest');
		my $socket = connection();
		print {$socket} "GET /health/live HTTP/1.1\r\nHost: h\r\nConnection: Upgrade, HTTP2-Settings\r\n"
		    . "Upgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n";
		do { local $/ = "\r\n\r\n"; my $text = q{}; sysread $socket, $text, 1, length $text until $text =~ m{$/} };
		like(exchange($socket, H2::preface() . request(3, q{/}, repeated(x => 'y', 5000), H2::END_HEADERS),
		    H2::GOAWAY)->[3], qr/headers are too large/, 'after Upgrade');
	}
	cmp_ok(memory_mb('VmHWM') - $before, '<', $sanitized ? 60 : 10, 'megabytes used');
};

sub served {
	my $http = HTTP::Tiny->new(default_headers => { Authorization => $credentials });
	return join q{ }, $http->get($d->url . '/health/live')->{status},
	    $http->get($d->url . '/web/app.js')->{status}, status_of('/api/lb-check', $login);
}

# Opens the connections, sends the bytes on each, and leaves them open.
sub pressure {
	my ($name, $count, $bytes) = @_;
	my (@sockets, %answers);
	start();
	for my $n (1 .. $count) {
		my $socket = connection() or last;
		push @sockets, $socket;
		$ping && $bytes =~ /^PRI/ ? exchange($socket, $bytes . $ping, H2::PING) : print {$socket} $bytes;
		$answers{ served() }++ if $n % ($count / 10) == 0;
	}
	is_deeply([ keys %answers ], ['200 200 200'], "$name: others are served");
	note("$name: " . memory_mb('VmHWM') . ' MB at most') if $d->pid;
	like($d->log, qr/a memory limit is reached/, "$name: connections were closed") if $name !~ /pages/;
	return;
}

sub streams { my ($each) = @_; return join q{}, map { $each->(2 * $_ - 1) } 1 .. 100 }

pressure('incomplete HTTP/1 headers', 700, "GET / HTTP/1.1\r\nX: " . 'y' x 400_000);
pressure('incomplete HTTP/1 bodies', 400,
    "POST / HTTP/1.1\r\nContent-Length: 60000\r\nX: " . 'y' x 300_000 . "\r\n\r\n" . 'z' x 50_000);
pressure('unread small responses', 400, $no_window . streams(sub { request($_[0], '/health/live', q{}) }));
pressure('unread pages', 20, $no_window . streams(sub { request($_[0], '/web/app.js', $login) }));
if ($has_frame_hook) {
	pressure('incomplete streams', 100,
	    H2::preface() . streams(sub { request($_[0], q{/}, repeated(x => 'y', 500), H2::END_HEADERS) }));
	pressure('incomplete HTTP/2 bodies', 70, H2::preface() . streams(sub {
		request($_[0], q{/}, q{}, H2::END_HEADERS) . H2::frame(H2::DATA, 0, $_[0], 'z' x 16_384) x 3;
	}));
	$ping = q{}; # no other frame may come between those of a header block
	pressure('incomplete header blocks', 700, H2::preface() . request(1, q{/}, header(x => 'y' x 400_000), 0));
}

# The delay is measured in the daemon's CPU time, so the load of the machine does not matter.
subtest 'pipelined requests' => sub {
	start();
	my $request = "GET /api/openapi.json HTTP/1.1\r\nHost: h\r\nAuthorization: $credentials\r\n"
	    . "Accept-Encoding: gzip\r\n\r\n";
	my @sockets = map { connection() } 1 .. 300;
	print {$_} $request x 50 for @sockets;
	my $http = HTTP::Tiny->new(default_headers => { Authorization => $credentials });
	is($http->get($d->url . '/api/health')->{status}, 200, 'a health check') for 1 .. 5;
	my ($user, $system) = (split q{ }, Topology::read_file('/proc/' . $d->pid . '/stat'))[ 13, 14 ];
	cmp_ok(($user + $system) / sysconf(_SC_CLK_TCK), '<', $sanitized ? 30 : 10, 'seconds of CPU until then');
	cmp_ok(memory_mb('VmHWM'), '<', 100, 'megabytes used') if !$sanitized;
	$d->kill;
};

done_testing();
