# SPDX-License-Identifier: Apache-2.0
#
# Explore::Clients: the production clients. A child process inserts numbered rows
# into one server, as an unprivileged user, and reports each acknowledged row.
package Explore::Clients;

use strict;
use warnings;

use Explore::Connection;
use IO::Handle;
use IO::Select;
use POSIX ();
use Time::HiRes qw(time);
use Topology;

my $INTERVAL = 0.125;    # seconds between two rows
my $TIMEOUT = 2;         # seconds for anything but a commit

my $HAPROXY_PORT = 6446;
our $HAPROXY = q{*};     # in place of a server's name

# $semi_sync is an SQL expression that is 1 while commits wait for a replica.
sub new {
	my ($class, $topology, $semi_sync) = @_;
	pipe my $order_in, my $order_out or die "pipe: $!\n";
	pipe my $report_in, my $report_out or die "pipe: $!\n";
	$_->autoflush(1) for $order_out, $report_out;
	my $pid = fork // die "fork: $!\n";
	if ($pid == 0) {
		close $_ for $order_out, $report_in;
		Topology::record_pid($topology->dir . '/clients.pid', $$);
		eval { serve($topology, $semi_sync, $order_in, $report_out); 1 } or warn $@;
		POSIX::_exit(0);
	}
	return bless { orders => $order_out, reports => $report_in, text => q{}, commits => [] },
	    $class;
}

# Inserts one row. Returns whether semi-sync covered it; dies unless it is acknowledged.
# A commit that hangs is abandoned only when the clients are sent elsewhere.
sub insert {
	my ($connection, $id, $semi_sync, $orders) = @_;
	my ($before) = $connection->query("SELECT $semi_sync AS enabled");
	$connection->submit("INSERT INTO shop.orders VALUES ($id)");
	if (!IO::Select->new($connection->handle)->can_read(0.5)) {
		my @ready = IO::Select->new($connection->handle, $orders)->can_read;
		die "abandoned\n" if !grep { $_ == $connection->handle } @ready;
	}
	$connection->rows;
	my ($after) = eval { $connection->query("SELECT $semi_sync AS enabled") };
	return $before->{enabled} && $after && $after->{enabled} ? 1 : 0;
}

sub server_name {
	my ($connection) = @_;
	my ($row) = $connection->query('SELECT @@general_log_file AS file');
	return $row->{file} =~ s{.*/|[.]general$}{}gr;
}

sub serve {
	my ($topology, $semi_sync, $orders, $reports) = @_;
	my ($server, $id, $connection) = (q{-}, 0);
	while (1) {
		if (IO::Select->new($orders)->can_read($INTERVAL)) {
			sysread $orders, $server, 1 or last;
			undef $connection;
			print {$reports} "moved\n";
		}
		next if $server eq q{-};
		eval {
			$connection //= Explore::Connection->new(
			    $server eq $HAPROXY ? $HAPROXY_PORT : $topology->socket($server), 'app', $TIMEOUT);
			my $reached = $server eq $HAPROXY ? server_name($connection) : $server;
			my $lossless = insert($connection, ++$id, $semi_sync, $orders);
			print {$reports} join(q{ }, $id, $reached, $lossless, time), "\n";
		} or undef $connection;
	}
	return;
}

# Reads the pending reports. Returns whether the child has confirmed a move.
sub receive {
	my ($self, $timeout) = @_;
	my $moved;
	return 0 if !IO::Select->new($self->{reports})->can_read($timeout);
	sysread $self->{reports}, $self->{text}, 65_536, length $self->{text}
	    or die "the client process has ended\n";
	while ($self->{text} =~ s/^(.*)\n//) {
		my %commit;
		@commit{qw(id server lossless time)} = split q{ }, $1;
		if ($commit{id} eq 'moved') { $moved = 1 } else { push @{ $self->{commits} }, \%commit }
	}
	return $moved;
}

# Sends the clients to a server, or with undef to none. On return, the previous
# server acknowledges no further row.
sub direct {
	my ($self, $server) = @_;
	print { $self->{orders} } $server // q{-};
	1 until $self->receive(1);
	return;
}

# The rows acknowledged since the last call: { id, server, lossless, time }.
sub commits {
	my ($self) = @_;
	$self->receive(0);
	return splice @{ $self->{commits} };
}

1;
