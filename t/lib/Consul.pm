# SPDX-License-Identifier: Apache-2.0
#
# Consul: a stand-in for its HTTP API, as far as KV entries go.
#
#	my $c = Consul->new(centers => ['dc1', 'dc2'], token => 'secret');
#	$c->address;			# for ConsulAddress
#	$c->value('mysql/master/shop');	# undef: there is none; also ('dc2')
#	$c->put('mysql/master/shop', 'x:1');	# as people do by hand
#	$c->set('hang');		# from now on; 'well' again later
#	$c->transactions;		# how many wrote something
#
# What it can do wrong: hang (no answer), endless (an answer without end), text (no
# JSON), wrong (JSON that makes no sense), broken (status 500), forgets (takes what is
# written, and has it not), "deny KEY" (which may not be written), "race KEY" (somebody
# else writes that right after it was read).  It ends with the object.
package Consul;

use strict;
use warnings;

use HTTP::Tiny;
use IO::Select;
use IO::Socket::INET;
use JSON::PP ();
use MIME::Base64 qw(decode_base64 encode_base64);
use POSIX ();

my $json = JSON::PP->new->canonical->allow_nonref;

sub new {
	my ($class, %option) = @_;
	my $listener = IO::Socket::INET->new(Listen => 64, ReuseAddr => 1,
	    LocalAddr => '127.0.0.1') or die "consul: $@\n";
	my $self = bless { port => $listener->sockport, owner => $$,
	    centers => $option{centers} || ['dc1'],
	    token => $option{token} // '' }, $class;
	$self->{pid} = fork // die "consul: fork: $!\n";
	if ($self->{pid} == 0) {
		$SIG{PIPE} = 'IGNORE';
		$self->serve($listener);
		POSIX::_exit(0);
	}
	return $self;
}

sub address { return "127.0.0.1:$_[0]{port}" }

# ---- what a test asks

sub ask {
	my ($self, @word) = @_;
	my $r = HTTP::Tiny->new->put("http://" . $self->address . '/test',
	    { content => $json->encode(\@word) });
	return $json->decode($r->{content});
}

sub value { return $_[0]->ask('value', $_[1], $_[2] // $_[0]{centers}[0]) }
sub put { return $_[0]->ask('put', $_[1], $_[2]) }
sub set { return $_[0]->ask('set', $_[1]) }
sub transactions { return $_[0]->ask('transactions') }

# ---- the server

sub respond {
	my ($client, $status, $text) = @_;
	print $client "HTTP/1.1 $status X\r\nContent-Length: ", length $text,
	    "\r\n\r\n$text";
	$client->flush;
}

sub test {
	my ($self, $what, @arg) = @_;
	my $kv = $self->{kv}{ $arg[1] // '' };
	return $self->{fault} = $arg[0] if $what eq 'set';
	return $self->{transactions} // 0 if $what eq 'transactions';
	return $kv->{ $arg[0] } && decode_base64($kv->{ $arg[0] }{Value})
	    if $what eq 'value';
	$self->{kv}{ $self->{centers}[0] }{ $arg[0] } = { Key => $arg[0],
	    Value => encode_base64($arg[1], ''), Flags => 0,
	    ModifyIndex => ++$self->{index} };
	return 1;
}

# Somebody writes it who knows more than we do for an hour.
sub race {
	my ($self, $kv, $key) = @_;
	$self->{fault} = 'well';
	$kv->{$key} = { Key => $key, ModifyIndex => ++$self->{index},
	    Flags => (time + 3600) * 1_000_000,
	    Value => encode_base64('newer:1', '') };
}

# All or nothing.
sub transaction {
	my ($self, $kv, @op) = @_;
	my (@result, %new, @error);
	for my $i (0 .. $#op) {
		my $o = $op[$i]{KV};
		if ($o->{Verb} eq 'get-tree') {
			push @result, map { { KV => $kv->{$_} } }
			    grep { index($_, $o->{Key}) == 0 } sort keys %$kv;
			$self->race($kv, $1)
			    if ($self->{fault} // '') =~ /^race (.*)/;
			next;
		}
		my $is = $kv->{ $o->{Key} };
		push @error, { OpIndex => $i, What => 'index is stale' }
		    if $o->{Verb} ne 'cas'
		    || $o->{Index} != ($is ? $is->{ModifyIndex} : 0);
		$new{ $o->{Key} } = { Key => $o->{Key}, Flags => $o->{Flags},
		    Value => $o->{Value}, ModifyIndex => $self->{index} + 1 };
	}
	return (409, { Results => undef, Errors => \@error }) if @error;
	$self->{index}++;
	$self->{transactions}++ if %new;
	%$kv = (%$kv, %new) if ($self->{fault} // '') ne 'forgets';
	return (200, { Results => \@result, Errors => undef });
}

sub answer {
	my ($self, $path, $header, $body) = @_;
	my ($center) = $path =~ /[?&]dc=([^&]+)/;
	$center //= $self->{centers}[0];
	return (403, 'Permission denied')
	    if $self->{token} ne ($header =~ /^X-Consul-Token: (.*?)\r$/mi
		? $1 : '');
	return (200, $json->encode($self->{centers}))
	    if $path =~ m{^/v1/catalog/datacenters};
	return (500, 'No path to datacenter')
	    if !grep { $_ eq $center } @{ $self->{centers} };
	return (404, 'no such path') if $path !~ m{^/v1/txn};
	my ($denied) = ($self->{fault} // '') =~ /^deny (.*)/;
	return (409, '{"Errors":[{"OpIndex":0,"What":"Permission denied"}]}')
	    if defined $denied && $body =~ /"cas","Key":"\Q$denied\E"/;
	my ($status, $value) = $self->transaction($self->{kv}{$center} ||= {},
	    @{ $json->decode($body) });
	return ($status, $json->encode($value));
}

sub fail {
	my ($self, $client, $fault) = @_;
	return push @{ $self->{hung} }, $client if $fault eq 'hang';
	return respond($client, 200, 'not { JSON') if $fault eq 'text';
	return respond($client, 200, '{"Results": 7}') if $fault eq 'wrong';
	return respond($client, 500, "it is broken\nin many lines")
	    if $fault eq 'broken';
	# Its reader ends that; who waits here is a process of its own.
	return if fork;
	print $client "HTTP/1.1 200 OK\r\n\r\n{\"Results\": [";
	1 while print $client '{"KV": {"Key": "k"}},' x 1000;
	POSIX::_exit(0);
}

sub request {
	my ($self, $client) = @_;
	my $head = '';
	while ($head !~ /\r\n\r\n/) {
		sysread($client, $head, 1, length $head) or return 0;
	}
	my ($path) = $head =~ /^\w+ (\S+)/;
	my ($n) = $head =~ /^Content-Length: (\d+)/mi;
	my $body = '';
	while (length $body < ($n // 0)) {
		sysread($client, $body, $n - length $body, length $body)
		    or return 0;
	}
	my $fault = $self->{fault} // 'well';
	if ($path eq '/test') {
		respond($client, 200, $json->encode($self->test(
		    @{ $json->decode($body) })));
	} elsif ($fault =~ /^(well|forgets|deny .*|race .*)$/) {
		respond($client, $self->answer($path, $head, $body));
	} else {
		$self->fail($client, $fault);
		return 0;
	}
	return 1;
}

sub serve {
	my ($self, $listener) = @_;
	my $all = IO::Select->new($listener);
	$SIG{CHLD} = 'IGNORE';
	while (1) {
		for my $s ($all->can_read) {
			if ($s == $listener) {
				$all->add($listener->accept || next);
			} elsif (!$self->request($s)) {
				$all->remove($s);
			}
		}
	}
}

sub DESTROY {
	my ($self) = @_;
	return if !$self->{pid} || $self->{owner} != $$;
	local ($?, $!, $@);
	kill 'KILL', $self->{pid};
	waitpid $self->{pid}, 0;
}

1;
