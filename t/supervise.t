#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# t/lib/supervise ends a test at its time limit, and no process outlives its test.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use File::Temp qw(tempdir);
use POSIX ();
use Test::More;
use Topology;

my $dir = tempdir(CLEANUP => 1);
my $supervise = "$ENV{top_srcdir}/t/lib/supervise";

# The test under supervision. It starts three processes that keep its output open:
# a child, a daemon that ignores SIGTERM, and a stopped daemon. Then it prints their
# ids and its TMPDIR, and evaluates its argument.
Topology::write_file("$dir/leaky.t", <<'PERL');
use POSIX ();
$| = 1;
pipe my $read, my $write or die;
for my $kind (qw(child stubborn stopped)) {
	next if fork;
	if ($kind ne 'child') {
		POSIX::setsid();
		POSIX::_exit(0) if fork;
	}
	$SIG{TERM} = 'IGNORE' if $kind eq 'stubborn';
	syswrite $write, "$$\n";
	kill 'STOP', $$ if $kind eq 'stopped';
	sleep 600;
	POSIX::_exit(0);
}
open my $data, '>', "$ENV{TMPDIR}/data" or die;
print "# started $ENV{TMPDIR} $$ ", join(' ', map { <$read> + 0 } 1 .. 3), "\n";
eval $ARGV[0];
PERL

# Runs the command in a process group of its own, as a shell does. Returns the exit
# status and the output, which ends only when every process has closed the pipe.
sub run {
	my (@command) = @_;
	my $output = Topology::output($^X, '-e', 'setpgrp; exec @ARGV', @command);
	return ($? >> 8, $output);
}

sub nothing_is_left {
	my ($output) = @_;
	my ($tmp, $pids) = $output =~ /# started (\S+) (\d+ \d+ \d+ \d+)/
	    or return fail("the test started its processes: $output");
	is_deeply([ grep { Topology::running($_) } split q{ }, $pids ], [], 'no process is left');
	return ok(!-e $tmp, 'TMPDIR is removed');
}

for my $case (
	[ 'the test passes', 'exit 0', 0 ],
	[ 'the test fails', 'exit 3', 3 ],
	[ 'the test is killed', 'kill KILL => $$', 137 ],
	[ 'Ctrl-C', '$SIG{INT} = "IGNORE"; kill INT => 0; sleep 600', 130, 'SIGINT' ],
	[ 'the supervisor is terminated', 'kill TERM => getppid; sleep 600', 143, 'SIGTERM' ],
    ) {
	my ($name, $end, $expected, $signal) = @{$case};
	subtest $name => sub {
		my ($status, $output) = run($supervise, $^X, "$dir/leaky.t", $end);
		is($status, $expected, 'exit status');
		like($output, qr/^Bail out! .*leaky[.]t.* interrupted by $signal$/m, 'the test is named')
		    if $signal;
		nothing_is_left($output);
	};
}

subtest 'the time limit expires under the TAP driver' => sub {
	local $ENV{ORCHESTRATOR_TEST_TIME_LIMIT} = 600;
	# The test makes the alarm ring, so that a slow start cannot use up the limit.
	my (undef, $output) = run('sh', "$ENV{top_srcdir}/build-aux/tap-driver.sh",
	    '--test-name', 'leaky.t', '--log-file', "$dir/log", '--trs-file', "$dir/trs", '--',
	    $supervise, $^X, "$dir/leaky.t", 'print "ok 1"; kill ALRM => getppid; sleep 600');
	like($output, qr/^ERROR: .*Bail out! .*leaky[.]t.* did not finish within 600 s/m,
	    'the test is named');
	like(Topology::read_file("$dir/trs"), qr/^:global-test-result: ERROR/m, 'and fails');
	my $log = Topology::read_file("$dir/log");
	like($log, qr/^#   \d+ .*leaky[.]t/m, 'the log lists its processes');
	nothing_is_left($log);
};

my ($status, $output) = run($supervise, '--limit', 1, 'sleep', 600);
is($status, 124, 'a test that hangs is ended at the limit');
like($output, qr/^Bail out! sleep 600 did not finish within 1 s$/m, 'and is named');

($status, $output) = run($supervise, '--limit', 'soon', 'true');
is($status, 125, 'an invalid limit is refused');
like($output, qr/"soon" is not a number of seconds/, 'with the cause');

done_testing();
