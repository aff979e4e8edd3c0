# SPDX-License-Identifier: Apache-2.0
#
# Disk: a small disk of a test's own, which can hang as a lost volume does.
#
#	use Disk;			# first of all
#	plan skip_all => Disk->missing if Disk->missing;
#	Disk->enter;			# begins the program anew, where it is mounted
#	my $disk = Disk->new;
#	my $t = Topology->new('a[disk=' . $disk->dir . '] > b');
#	$disk->hang; ... $disk->go_on;	# whoever writes waits; nobody else does
#
# The program runs in a mount namespace: the disk goes with its processes.  One that
# hangs goes on after $LONGEST seconds, whatever becomes of the test, for what waits
# for it cannot be killed.
package Disk;

use strict;
use warnings;

use POSIX ();
use Topology;

our $LONGEST = 40;
my $INSIDE = 'ORCHESTRATOR_TEST_DISK';
our $SIZE = 400 << 20;    # bytes

sub quietly {
	return system("@_ >/dev/null 2>&1") == 0;
}

# Why there can be none; undef when there can.
sub missing {
	return undef if $ENV{$INSIDE};
	return 'only root may mount a disk' if $> != 0;
	for my $program (qw(unshare mkfs.ext4 losetup fsfreeze)) {
		return "no $program (Debian: util-linux, e2fsprogs, mount)"
		    if !Topology::find_program($program, "../sbin/$program");
	}
	return 'no loop device' if !quietly(qw(losetup --find));
	return 'no right to mount' if !quietly(qw(unshare --mount true));
	return undef;
}

# The calling program, anew, inside; returns there.
sub enter {
	my ($class, @args) = @_;
	return if $ENV{$INSIDE};
	$ENV{$INSIDE} = 1;
	exec qw(unshare --mount), $^X, $0, @args or die "disk: unshare: $!\n";
}

sub new {
	my ($class) = @_;
	my $home = Topology->folder;
	my $self = bless { home => $home, dir => $home->dir . '/disk' }, $class;
	my $image = $home->dir . '/image';

	die "disk: not inside\n" if !$ENV{$INSIDE};
	open my $file, '>', $image or die "disk: $image: $!\n";
	truncate $file, $SIZE or die "disk: $image: $!\n";
	close $file;
	mkdir $self->{dir};
	quietly('mkfs.ext4', '-q', '-F', $image)
	    && quietly('mount', '-o', 'loop', $image, $self->{dir})
	    or die "disk: cannot be mounted\n";
	chmod 0755, $home->dir, $self->{dir};
	return $self;
}

sub dir { return $_[0]{dir} }

sub hang {
	my ($self) = @_;
	my $pid = fork // die "disk: fork: $!\n";
	if ($pid == 0) {
		Topology::detach_stdio('/dev/null');
		# A signal ends the sleep early, and the disk is still thawed.
		local @SIG{qw(HUP INT QUIT TERM)} = (sub { }) x 4;
		sleep $LONGEST;
		quietly('fsfreeze', '-u', $self->{dir});
		POSIX::_exit(0);
	}
	$self->{guard} = $pid;
	quietly('fsfreeze', '-f', $self->{dir}) or die "disk: it does not hang\n";
}

sub go_on {
	my ($self) = @_;
	return if !$self->{guard};
	quietly('fsfreeze', '-u', $self->{dir});
	kill 'KILL', $self->{guard};
	waitpid delete $self->{guard}, 0;
}

sub DESTROY {
	my ($self) = @_;
	$self->go_on;
	quietly('umount', '-l', $self->{dir});
}

1;
