# SPDX-License-Identifier: Apache-2.0
#
# PowerDisk: a Disk that can lose everything that was not flushed, as in a power cut.
#
#	my $disk = PowerDisk->new;	# after Disk->enter
#	$disk->flush;			# everything so far survives
#	kill 'STOP', $pid; $disk->cut; kill 'KILL', $pid;
#	$disk->remount;			# once the process has ended
package PowerDisk;

use strict;
use warnings;
use parent 'Disk';

use Cwd qw(abs_path);
use Fcntl qw(O_DIRECTORY O_RDONLY);
use Topology;

my $EXT4_IOC_SHUTDOWN = 0x8004587D;
my $NOLOGFLUSH = 2;

# Without the usual journal commit every 5 s, the result does not depend on timing.
my $OPTIONS = 'commit=300';

sub new {
	my ($class) = @_;
	my $self = $class->SUPER::new;
	$self->{image} = abs_path($self->{home}->dir . '/image');
	run('mount', '-o', "remount,$OPTIONS", $self->dir);
	return $self;
}

sub run {
	my (@command) = @_;
	my $output = Topology::output(@command);
	die "power disk: @command: $output\n" if $?;
	return;
}

sub flush { my ($self) = @_; return run('sync', '--file-system', $self->dir) }

# The file behind the loop device that holds the open directory; "" for any other device.
sub backing_file {
	my ($directory) = @_;
	my $device = (stat $directory)[0];
	my $major = ($device >> 8) & 0xfff;
	my $minor = ($device & 0xff) | (($device >> 12) & 0xfff00);
	return Topology::read_file("/sys/dev/block/$major:$minor/loop/backing_file") =~ s/\n\z//r;
}

# If the image were not mounted, the ioctl would stop a file system of the machine. So
# the check and the ioctl use the same descriptor.
sub cut {
	my ($self) = @_;
	sysopen my $directory, $self->dir, O_RDONLY | O_DIRECTORY
	    or die "power disk: $self->{dir}: $!\n";
	die "power disk: $self->{dir} is not on the loop device of $self->{image}\n"
	    if backing_file($directory) ne $self->{image};
	my $flags = pack 'L', $NOLOGFLUSH;
	ioctl $directory, $EXT4_IOC_SHUTDOWN, $flags or die "power disk: shutdown: $!\n";
	close $directory;
	return;
}

sub remount {
	my ($self) = @_;
	run('umount', $self->dir);
	return run('mount', '-o', "loop,$OPTIONS", $self->{image}, $self->dir);
}

1;
