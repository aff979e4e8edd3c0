# SPDX-License-Identifier: Apache-2.0
#
# Helper: a program that runs beside a test, and ends with the returned folder.
package Helper;
use strict;
use warnings;
use POSIX ();
use Topology;

# The command is an argument list, or a function to run in a child process.
sub start {
	my ($home, $name, @command) = @_;
	my $base = $home->dir . "/$name";
	my $pid = fork // die "$name: fork: $!\n";
	if ($pid == 0) {
		POSIX::setsid();
		Topology::detach_stdio("$base.log");
		Topology::record_pid("$base.pid", $$);
		exec @command if !ref $command[0];
		eval { $command[0]->(); 1 } or print {*STDERR} $@;
		POSIX::_exit(1);
	}
	return $pid;
}

# Writes a self-signed certificate for 127.0.0.1 to BASE.pem, and its key to BASE.key.
sub certificate {
	my ($base, $days, %option) = @_;
	my @extensions = map { ('-addext', $_) } 'subjectAltName=IP:' . ($option{address} // '127.0.0.1'),
	    $option{usage} ? "extendedKeyUsage=$option{usage}" : ();
	my $output = Topology::output(qw(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes
	    -days), $days, '-subj', '/CN=' . ($option{address} // '127.0.0.1'), @extensions,
	    '-keyout', "$base.key", '-out', "$base.pem");
	die "openssl: $output\n" if $?;
	return;
}

# Runs a statement through a TCP port, and returns the output.
sub sql {
	my ($port, $user, $password, $sql) = @_;
	return Topology::output('mariadb', '--no-defaults', '--skip-ssl', '-h', '127.0.0.1', '-P', $port,
	    '-u', $user, "-p$password", '--connect-timeout=2', '-NBe', $sql) =~ s/\n\z//r;
}

1;
