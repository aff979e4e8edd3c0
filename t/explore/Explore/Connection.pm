# SPDX-License-Identifier: Apache-2.0
#
# Explore::Connection: a session on a test server's Unix socket or a local TCP port, with a timeout.
# Any statement can hang during exploration: servers freeze, and commits wait for
# semi-sync replicas. The accounts have no password.
package Explore::Connection;

use strict;
use warnings;

use IO::Socket::INET;
use IO::Socket::UNIX;
use Query;
use Socket qw(SOL_SOCKET SO_RCVTIMEO);

my $CAPABILITIES = 0x1 | 0x200 | 0x2000 | 0x8000 | 0x10000 | 0x20000 | 0x80000;
my $UTF8MB4 = 45;
my $MORE_RESULTS = 0x8;
my ($OK, $AUTH_SWITCH) = (0x00, 0xfe);

sub new {
	my ($class, $path, $user, $timeout_seconds) = @_;
	my $socket = ($path =~ /^\d+$/ ? IO::Socket::INET->new("127.0.0.1:$path")
	    : IO::Socket::UNIX->new(Peer => $path)) or die "cannot connect: $!\n";
	$socket->setsockopt(SOL_SOCKET, SO_RCVTIMEO, pack 'l!l!', $timeout_seconds, 0);
	my ($plugin) = Query::read_packet($socket) =~ /([a-z0-9_]+)\0$/;
	Query::write_packet($socket, 1,
	    pack 'V V C x23 Z* C Z*', $CAPABILITIES, 1 << 24, $UTF8MB4, $user, 0, $plugin);
	while (1) {
		my ($reply, $sequence) = Query::read_packet($socket);
		last if ord $reply == $OK;
		Query::write_packet($socket, $sequence + 1, q{}) if ord $reply == $AUTH_SWITCH;
	}
	return bless { socket => $socket }, $class;
}

sub handle { my ($self) = @_; return $self->{socket} }

sub submit {
	my ($self, $sql) = @_;
	Query::write_packet($self->{socket}, 0, "\x03$sql");
	return $self;
}

# Returns the rows of all submitted statements, as hashes. Dies of an error or a timeout.
sub rows {
	my ($self) = @_;
	my @rows;
	1 while Query::read_result($self->{socket}, \@rows) & $MORE_RESULTS;
	return map {
		my %row;
		@row{ @{ $_->{names} } } = @{ $_->{values} };
		\%row;
	} @rows;
}

sub query {
	my ($self, $sql) = @_;
	return $self->submit($sql)->rows;
}

1;
