# SPDX-License-Identifier: Apache-2.0
#
# A real browser without a window, led by its DevTools protocol over a pipe.
#
#	my $b = Browser->start or skip ...;	# undef: there is none
#	$b->open('http://127.0.0.1:3000/web/');
#	$b->until('document.querySelector(".card")', 'a cluster is shown');
#	is_deeply [ $b->errors ], [], 'nothing to complain about';
#
# It calls nobody but who it is told to, and leaves nothing behind.
package Browser;
use strict;
use warnings;
use Carp;
use Fcntl;
use File::Temp;
use IO::Select;
use JSON::PP;
use MIME::Base64;
use POSIX ();
use Time::HiRes qw(sleep time);

my $LIMIT = 30; # seconds for an answer, or for what is awaited
my $json = JSON::PP->new->utf8->canonical->allow_nonref;

sub program {
	for my $name (qw(chromium chromium-browser google-chrome)) {
		-x "$_/$name" and return "$_/$name" for split /:/, $ENV{PATH};
	}
	return;
}

# Why there can be no pages to look at; undef when there can.
sub missing {
	return 'no browser (Debian: chromium)' if !program();
	my $table = ($ENV{top_builddir} || '.') . '/src/http/web_files.c';
	CORE::open my $f, '<', $table or return;
	return if grep { /"\/web\/app\.js"/ } <$f>;
	return 'configured --without-web';
}

sub arguments {
	my ($home, %arg) = @_;
	return ('--headless=new', '--remote-debugging-pipe',
	    "--user-data-dir=$home", '--no-first-run', '--disable-sync',
	    '--disable-background-networking', '--disable-component-update',
	    '--disable-default-apps', '--disable-extensions', '--disable-gpu',
	    '--disable-dev-shm-usage', '--hide-scrollbars', '--lang=en-GB',
	    '--no-default-browser-check', '--password-store=basic',
	    '--window-size=' . join(',', @{ $arg{size} || [ 1440, 900 ] }),
	    @{ $arg{flags} || [] },
	    $> == 0 ? '--no-sandbox' : (), 'about:blank');
}

# The browser reads what it is told from descriptor 3 and answers on 4.
sub run {
	my ($program, $log, $in, $out, @arg) = @_;
	my $pid = fork // die "fork: $!";
	return $pid if $pid;
	POSIX::setpgid(0, 0);
	# Out of the way of 3 and 4 first.
	my ($from, $to) = map { fcntl($_, F_DUPFD, 10) // POSIX::_exit(126) }
	    $in, $out;
	POSIX::dup2($from, 3);
	POSIX::dup2($to, 4);
	CORE::open STDIN, '<', '/dev/null';
	CORE::open STDOUT, '>', $log;
	CORE::open STDERR, '>&', \*STDOUT;
	exec $program, @arg or POSIX::_exit(127);
}

# size => [ width, height ], dark => 1, flags => [ of Chromium ]
sub start {
	my ($class, %arg) = @_;
	my $program = program() or return;
	my $home = File::Temp->newdir('browser.XXXXXX', TMPDIR => 1);
	pipe my $in, my $to or die "pipe: $!";
	pipe my $from, my $out or die "pipe: $!";
	$to->autoflush(1);
	my $pid = run($program, "$home/log", $in, $out,
	    arguments("$home/profile", %arg));
	my $self = bless { pid => $pid, owner => $$, home => $home, to => $to,
	    from => $from, got => '', next => 1, news => [] }, $class;
	my $page = $self->ask('Target.createTarget', { url => 'about:blank' });
	$self->{session} = $self->ask('Target.attachToTarget', { flatten =>
	    JSON::PP::true, targetId => $page->{targetId} })->{sessionId};
	$self->ask("$_.enable") for qw(Page Runtime Log Network);
	$self->ask('Emulation.setEmulatedMedia', { features => [ { name =>
	    'prefers-color-scheme', value => $arg{dark} ? 'dark' : 'light' } ] });
	# As if its window were the one in front: else keys may go nowhere.
	$self->ask('Emulation.setFocusEmulationEnabled', { enabled =>
	    JSON::PP::true });
	$self->size(@{ $arg{size} || [ 1440, 900 ] });
	return $self;
}

sub size {
	my ($self, $width, $height) = @_;
	$self->ask('Emulation.setDeviceMetricsOverride', { width => $width + 0,
	    height => $height + 0, deviceScaleFactor => 1, mobile => JSON::PP::false });
}

# ---- the protocol -------------------------------------------------------

# The next message, or undef when the time is over.
sub hear {
	my ($self, $until) = @_;
	while ($self->{got} !~ /\0/) {
		my $left = $until - time;
		return if $left <= 0
		    || !IO::Select->new($self->{from})->can_read($left);
		sysread($self->{from}, $self->{got}, 1 << 20,
		    length $self->{got}) or croak 'the browser has ended: ' .
		    $self->log;
	}
	$self->{got} =~ s/\A([^\0]*)\0// or die;
	return $json->decode($1);
}

sub ask {
	my ($self, $method, $params) = @_;
	my $id = $self->{next}++;
	my $until = time + $LIMIT;
	print { $self->{to} } $json->encode({ id => $id, method => $method,
	    params => $params || {}, $self->{session} ?
	    (sessionId => $self->{session}) : () }), "\0";
	# While news are dealt with, other questions are asked: each answer is kept
	# for who waits for it.
	$self->{answer}{$id} = undef;
	while (!$self->{answer}{$id}) {
		my $m = $self->hear($until)
		    or croak "$method: no answer in $LIMIT s";
		if (!defined $m->{id}) {
			push @{ $self->{news} }, $m;
			$self->between($m->{params})
			    if $m->{method} eq 'Fetch.requestPaused';
		} elsif (exists $self->{answer}{$m->{id}}) {
			$self->{answer}{$m->{id}} = $m;
		}
	}
	my $m = delete $self->{answer}{$id};
	croak "$method: $m->{error}{message}" if $m->{error};
	return $m->{result};
}

# Says something without waiting for an answer.
sub tell {
	my ($self, $method, $params) = @_;
	print { $self->{to} } $json->encode({ id => $self->{next}++,
	    method => $method, params => $params,
	    sessionId => $self->{session} }), "\0";
}

# ---- standing between page and server -----------------------------------

# What the server is asked, and the JSON that it answers, are changed on their
# way: $ask->($url) gives the address, $answer->($value) the value.
sub change {
	my ($self, $pattern, $ask, $answer) = @_;
	$self->{change} = { ask => $ask, answer => $answer };
	$self->ask('Fetch.enable', { patterns => [ map { { urlPattern =>
	    $pattern, requestStage => $_ } } qw(Request Response) ] });
}

sub between {
	my ($self, $p) = @_;
	my %id = (requestId => $p->{requestId});
	if (!defined $p->{responseStatusCode}) {
		return if $p->{responseErrorReason};
		$self->tell('Fetch.continueRequest', { %id,
		    url => $self->{change}{ask}->($p->{request}{url}) });
		return;
	}
	my ($type) = map { $_->{value} } grep { lc $_->{name} eq 'content-type' }
	    @{ $p->{responseHeaders} };
	if (($type // '') !~ /json/) {
		$self->tell('Fetch.continueResponse', \%id);
		return;
	}
	my $r = $self->ask('Fetch.getResponseBody', \%id);
	my $body = $r->{base64Encoded} ? decode_base64($r->{body}) : $r->{body};
	my $value = $self->{change}{answer}->($json->decode($body));
	$self->tell('Fetch.fulfillRequest', { %id,
	    responseCode => $p->{responseStatusCode}, responseHeaders =>
	    [ { name => 'Content-Type', value => 'application/json' } ],
	    body => encode_base64($json->encode($value), '') });
}

sub log {
	my ($self) = @_;
	CORE::open my $f, '<', "$self->{home}/log" or return '';
	local $/;
	return scalar(<$f>) // '';
}

# ---- pages --------------------------------------------------------------

sub open {
	my ($self, $url) = @_;
	my $r = $self->ask('Page.navigate', { url => $url });
	croak "$url: $r->{errorText}" if $r->{errorText};
	$self->until('document.readyState === "complete"', "$url is loaded");
}

# The value of a JavaScript expression; a promise is awaited.
sub value {
	my ($self, $text) = @_;
	my $r = $self->ask('Runtime.evaluate', { expression => $text,
	    awaitPromise => JSON::PP::true, returnByValue => JSON::PP::true });
	croak "$text: " . ($r->{exceptionDetails}{exception}{description} // '?')
	    if $r->{exceptionDetails};
	return $r->{result}{value};
}

# Until an expression is true; false when it was not in time.
sub until {
	my ($self, $text, $limit) = @_;
	my $until = time + ($limit && $limit =~ /^\d+$/ ? $limit : $LIMIT);
	while (time < $until) {
		my $value = eval { $self->value("Boolean($text)") };
		return 1 if $value;
		sleep 0.05;
	}
	return 0;
}

# What the page complained about since the last time: errors in the console,
# exceptions, what the Content-Security-Policy refused.
sub errors {
	my ($self) = @_;
	$self->value('1'); # what was said before this is here now
	my @text;
	for my $m (splice @{ $self->{news} }) {
		my $p = $m->{params};
		push @text, $p->{exceptionDetails}{exception}{description}
		    // $p->{exceptionDetails}{text}
		    if $m->{method} eq 'Runtime.exceptionThrown';
		push @text, join ' ', map { $_->{value} // $_->{description} // '' }
		    @{ $p->{args} }
		    if $m->{method} eq 'Runtime.consoleAPICalled'
		    && $p->{type} eq 'error';
		push @text, "$p->{entry}{text} $p->{entry}{url}"
		    if $m->{method} eq 'Log.entryAdded'
		    && $p->{entry}{level} eq 'error';
		push @{ $self->{asked} }, $p->{request}{url}
		    if $m->{method} eq 'Network.requestWillBeSent';
	}
	return @text;
}

# Every address that a page asked for, up to the last errors().
sub asked {
	my ($self) = @_;
	return @{ delete $self->{asked} || [] };
}

# ---- hands and eyes -----------------------------------------------------

# The middle of what a selector names.
sub place {
	my ($self, $selector) = @_;
	my $text = $json->encode($selector);
	my $r = $self->value("(() => { const r = document.querySelector($text)" .
	    '.getBoundingClientRect(); return [r.x + r.width / 2, ' .
	    'r.y + r.height / 2]; })()');
	return @$r;
}

sub mouse {
	my ($self, $type, $x, $y) = @_;
	$self->ask('Input.dispatchMouseEvent', { type => $type, x => $x + 0,
	    y => $y + 0,
	    button => 'left', buttons => $type eq 'mouseReleased' ? 0 : 1,
	    clickCount => 1 });
}

sub click {
	my ($self, $selector) = @_;
	my @at = $self->place($selector);
	$self->mouse($_, @at) for qw(mousePressed mouseReleased);
}

# From the middle of one to the middle of another; dropped unless told not to.
sub drag {
	my ($self, $from, $to, %arg) = @_;
	my @from = ref $from ? @$from : $self->place($from);
	my @to = ref $to ? @$to : $self->place($to);
	$self->mouse('mousePressed', @from);
	for my $i (1 .. 8) {
		$self->mouse('mouseMoved', map { $from[$_] +
		    ($to[$_] - $from[$_]) * $i / 8 } 0, 1);
		sleep 0.03;
	}
	$self->mouse('mouseReleased', @to) if !$arg{hold};
}

sub type {
	my ($self, $text) = @_;
	$self->ask('Input.insertText', { text => $text });
}

sub press {
	my ($self, $key) = @_;
	my %text = $key eq 'Enter' ? (text => "\r") :
	    length $key == 1 ? (text => $key) : ();
	$self->ask('Input.dispatchKeyEvent', { type => $_, key => $key,
	    code => $key, $_ eq 'keyDown' ? %text : () }) for qw(keyDown keyUp);
}

sub shot {
	my ($self, $file) = @_;
	my $r = $self->ask('Page.captureScreenshot', { format => 'png' });
	CORE::open my $f, '>:raw', $file or croak "$file: $!";
	print $f decode_base64($r->{data});
	close $f or croak "$file: $!";
}

sub stop {
	my ($self) = @_;
	return if !$self->{pid} || $self->{owner} != $$;
	my $pid = delete $self->{pid};
	kill 'TERM', -$pid;
	# Its helpers write into the profile until the last one has gone.
	for my $i (1 .. 100) {
		waitpid $pid, POSIX::WNOHANG();
		return if !kill 0, -$pid;
		kill 'KILL', -$pid if $i == 50;
		sleep 0.1;
	}
}

sub DESTROY {
	my ($self) = @_;
	local ($?, $@);
	$self->stop;
}

1;
