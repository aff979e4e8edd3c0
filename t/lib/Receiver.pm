# SPDX-License-Identifier: Apache-2.0
#
# Receiver: an HTTP server, by default on loopback, that collects the requests of a webhook.
#
#	my $r = Receiver->new;		# $r->url is for the configuration
#	$r->answer_with(503);		# or 'nothing'; at first 200
#	$r->answer_with(429, 'Retry-After: 5');
#	my @accepted = $r->bodies;	# decoded; $r->bodies(503) for the others
package Receiver;

use strict;
use warnings;
use IO::Socket::INET;
use JSON::PP ();
use POSIX ();
use Topology;

sub read_body {
	my ($client) = @_;
	local $/ = "\r\n\r\n";
	my ($length) = (<$client> // q{}) =~ /^Content-Length: (\d+)/mi or return;
	my $body;
	return read($client, $body, $length) == $length ? $body : undef;
}

sub serve {
	my ($listener, $dir, $parent) = @_;
	local $SIG{PIPE} = 'IGNORE';
	my @unanswered;
	while (getppid == $parent) {
		my $client = $listener->accept or next;
		my $body = read_body($client) // next;
		my ($answer, @headers) = split /\n/, Topology::read_file("$dir/answer");
		open my $out, '>>', "$dir/$answer" or last;
		print {$out} "$body\n";
		close $out or last;
		if ($answer eq 'nothing') {
			push @unanswered, $client;
		} else {
			print {$client} join "\r\n", "HTTP/1.1 $answer X", @headers, 'Content-Length: 2', 'Connection: close', q{}, 'ok';
		}
	}
	return POSIX::_exit(0);
}

sub new {
	my ($class, $address) = @_;
	my $listener = IO::Socket::INET->new(LocalAddr => $address // '127.0.0.1', Listen => 16, Timeout => 1) or die "listen: $!\n";
	my $self = bless { home => Topology->folder, port => $listener->sockport, parent => $$ }, $class;
	$self->answer_with(200);
	$self->{pid} = fork // die "fork: $!\n";
	serve($listener, $self->{home}->dir, $self->{parent}) if !$self->{pid};
	return $self;
}

sub url { return 'http://127.0.0.1:' . shift->{port} . '/secret-path' }

sub answer_with {
	my ($self, @answer) = @_;
	my $dir = $self->{home}->dir;
	Topology::write_file("$dir/next", join "\n", @answer);
	return rename "$dir/next", "$dir/answer";
}

sub bodies {
	my ($self, $answer) = @_;
	my $file = $self->{home}->dir . q{/} . ($answer // 200);
	return map { JSON::PP::decode_json($_) } -e $file ? Topology::read_file($file) =~ /(.*)\n/g : ();
}

sub DESTROY {
	my ($self) = @_;
	return if $$ != $self->{parent};
	local $? = 0;
	kill 'KILL', $self->{pid};
	return waitpid $self->{pid}, 0;
}

1;
