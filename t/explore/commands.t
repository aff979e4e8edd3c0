#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# No command takes away the only copy of an acknowledged row without consent, and no
# failover goes on without it. Usage: commands.t [sim|real [NAME]]; NAME is a pattern.
use strict;
use warnings;
use lib map { "$ENV{top_srcdir}/t/$_" } qw(lib explore);
use Explore::Actions;
use Explore::Cluster;
use Explore::Real;
use Explore::Sim;
use Test::More;

local $SIG{PIPE} = 'IGNORE';
my $backend = ($ARGV[0] // q{}) eq 'real' ? 'Explore::Real' : 'Explore::Sim';
my $names = $ARGV[1] // q{.};

sub scenario {
	my ($name, $setup, $code) = @_;
	my %setup = (settings => 'recommended', @{$setup});
	return if $name !~ /$names/;
	for my $flavor ($setup{flavor} // Topology::flavours_for($name)) {
		subtest "$flavor: $name" => sub {
			my $missing = $backend->missing({ flavor => $flavor });
			plan skip_all => $missing if $missing;
			my $c = Explore::Cluster->new($backend, %setup, flavor => $flavor);
			ok(eval { $code->($c); 1 }, 'the scenario has ended') or diag($@);
			diag($c->report) if !Test::More->builder->is_passing;
		};
	}
	return;
}

# The answer, or "accepted: " and the answer.
sub answer {
	my ($c, $path) = @_;
	my ($ok, $answer) = $c->api($path);
	return ($ok ? 'accepted: ' : q{}) . $c->named($answer->{Message} // q{});
}

sub commands_of_status {
	my ($c) = @_;
	return $c->named(join "\n", map { $_->{Command} } @{ $c->status->{Conditions} });
}

sub await_unreachable {
	my ($c) = @_;
	return $c->await('the failure', sub { !$c->api('instance/{a}')->{IsLastCheckValid} });
}

# Only b has the last rows, and no probe of a has seen them, if the polls are slow.
sub fail_primary {
	my ($c, $applier) = @_;
	$c->run('pause; idle; catch-up c; stop-io c');
	$c->run('stop-sql b') if $applier eq 'stopped';
	$c->run('discover a; busy; rows 3; idle');
	$c->run('catch-up b') if $applier eq 'running';
	$c->run('discover b; kill a; discover b; discover c');
	return await_unreachable($c);
}

sub keeps_rows {
	my ($c, $name) = @_;
	$c->run('resume');
	$c->await("the promotion of $name", sub { $c->production eq $name });
	return is($c->lacks($name), 0, "$name is promoted with every acknowledged row");
}

sub await_refused_failover {
	my ($c, $reason) = @_;
	$c->run('resume');
	$c->await('a failed attempt', sub { (($c->api('audit-recovery') // [])->[0] // {})->{RecoveryEndTimestamp} });
	$c->await('the refusal', sub { $c->named($c->verdict->{Refusal} // q{}) =~ $reason });
	return like(answer($c, 'recover/{a}?dry-run=true'), $reason, 'recover is refused too');
}

my $DISCARDS = qr/^(?!accepted).*would discard the relay log of b.*--accept-loss/;

scenario 'reset-replica keeps the only copy', [], sub {
	my ($c) = @_;
	fail_primary($c, 'stopped');
	like(answer($c, "reset-replica/{b}$_"), $DISCARDS, "reset-replica$_ is refused") for q{}, '?dry-run=true';
	like("@{ $c->api('reset-replica/{b}?dry-run=true&' . $_ . '=true')->{Details}{Warnings} }", qr/only copy/,
	    "with $_, the plan names the loss") for qw(accept-loss force);
	keeps_rows($c, 'b');
};

scenario 'reset-replica probes a primary that hangs unnoticed', [ poll => 5 ], sub {
	my ($c) = @_;
	$c->run('pause; stop-io c; stop-sql b; discover a; rows 3; freeze a');
	like(answer($c, 'reset-replica/{b}'), $DISCARDS, 'it is refused');
	is($c->observe_server('b')->{source}, 'a', 'b has its source');
};

scenario 'the relay log of a replica without GTID is protected', [ flavor => 'mariadb' ], sub {
	my ($c) = @_;
	like(answer($c, 'disable-gtid/{b}'), qr/^accepted/, 'b replicates by position');
	fail_primary($c, 'stopped');
	like(answer($c, $_), $DISCARDS, "$_ is refused") for 'delay-replication/{b}/5', 'detach-replica/{b}';
	keeps_rows($c, 'b');
};

scenario 'a relay log that was discarded with SQL prevents the failover', [ poll => 5 ], sub {
	my ($c) = @_;
	fail_primary($c, 'stopped');
	$c->sql('b', 'STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0; START REPLICA');
	$c->run('discover b');
	await_refused_failover($c, qr/b had received possibly acknowledged transactions/);
	is($c->writable, q{}, 'no server is promoted');
	like(answer($c, 'force-master-failover/{a}'), qr/^accepted/, 'a forced failover accepts the loss');
	isnt($c->api('audit-recovery')->[0]{Loss}, q{}, 'and does not report that nothing was lost');
};

scenario 'a replica that was made writable is fenced before the failover', [], sub {
	my ($c) = @_;
	fail_primary($c, 'stopped');
	like(answer($c, 'set-writeable/{c}'), qr/^The primary a is unreachable.*--accept-loss/, 'set-writeable needs consent');
	like(answer($c, 'set-writeable/{c}?accept-loss=true'), qr/^accepted.*is a replica/, 'and then warns');
	keeps_rows($c, 'b');
	is($c->writable, 'b', 'b is the only writer');
};

scenario 'a replica that has committed since the failure holds the cluster', [], sub {
	my ($c) = @_;
	fail_primary($c, 'stopped');
	$c->run('open c; write c; polls 2');
	await_refused_failover($c, qr/c was made writable after a failed/);
	is($c->writable, 'c', 'no second writer is opened');
};

scenario 'a replica that was always writable does not hold the cluster', [], sub {
	my ($c) = @_;
	like(answer($c, 'set-writeable/{c}'), qr/^accepted/, 'set-writeable needs no consent while the primary runs');
	$c->run('polls 4');
	fail_primary($c, 'running');
	keeps_rows($c, 'b');
};

scenario 'a manual failover needs consent only for a server that lacks rows', [], sub {
	my ($c) = @_;
	fail_primary($c, 'running');
	like(answer($c, 'reset-replica/{c}'), qr/^accepted/, 'c is reset');
	like(answer($c, 'set-writeable/{c}'), qr/c lacks transactions that b has.*--accept-loss/, 'c stays read-only');
	like(answer($c, $_), qr/^accepted/, "$_ succeeds") for 'reset-replica/{b}', 'set-writeable/{b}';
};

scenario 'make-master does not leave rows in the relay log of a sibling', [], sub {
	my ($c) = @_;
	fail_primary($c, 'stopped');
	like(answer($c, 'make-master/{c}'), qr/c lacks transactions that b has.*--accept-loss/, 'it is refused');
	keeps_rows($c, 'b');
};

for my $command (qw(reset-replica detach-replica)) {
	scenario "the status advises the server with every row after $command", [ poll => 5 ], sub {
		my ($c) = @_;
		fail_primary($c, 'running');
		like(answer($c, "$command/{b}"), qr/^accepted.*b is the most advanced replica/, 'the answer warns');
		$c->run('resume');
		$c->eventually(sub { commands_of_status($c) =~ /-c promote / }, 15);
		like(commands_of_status($c), qr/-c promote -i b/, 'it advises promote');
		unlike(commands_of_status($c), qr/force-master-failover/, 'it advises no forced failover');
		$c->run('promote b');
		is($c->lacks('b'), 0, 'b is promoted with every acknowledged row');
	};
}

scenario 'the only binary log of acknowledged rows is kept', [], sub {
	my ($c) = @_;
	fail_primary($c, 'running');
	like(answer($c, 'flush-binary-logs/{b}'), qr/^accepted/, 'the log is rotated');
	like(answer($c, 'purge-binary-logs/{b}/latest'), qr/^(?!accepted).*c may need.*--accept-loss/, 'the purge is refused');
	keeps_rows($c, 'b');
	$c->run('start-replica c');
	$c->await('c to catch up', sub { !$c->lacks('c') });
};

scenario 'stopping the last semi-sync replica is named', [ servers => 2 ], sub {
	my ($c) = @_;
	my $blocks = qr/without b, the primary a has too few semi-sync replicas/;
	unlike(answer($c, 'restart-replica/{b}'), $blocks, 'not for a restart');
	$c->run('rows 3; discover b');
	like($c->named("@{ $c->api('stop-replica/{b}?dry-run=true')->{Details}{Warnings} }"), $blocks, 'in the plan');
	like(answer($c, 'stop-replica/{b}'), qr/^accepted.*$blocks/, 'in the answer');
};

scenario 'set-cluster-primary on a former primary needs consent', [], sub {
	my ($c) = @_;
	$c->run('policy AutoRejoinOldPrimary=false; kill a; await-failover; rows 3; start a; polls 3');
	my $primary = $c->production;
	like(answer($c, 'set-cluster-primary/{a}'), qr/^Nothing was changed.*has transactions that a lacks.*--accept-loss/,
	    'it is refused');
	ok($c->commits_on($primary), 'the primary stays in service');
	like(answer($c, 'set-cluster-primary/{a}?accept-loss=true'), qr/^accepted/, 'the flag consents');
};

# Only the simulator hides a server from the daemon without a network namespace.
scenario 'relocate applies the relay log if the primary is hidden', [], sub {
	my ($c) = @_;
	$c->{backend}->hide_server('a');
	await_unreachable($c);
	my $plan = $c->api('relocate/{b}/{c}?dry-run=words');
	like($plan->{Details}, qr/apply the relay log and stop/, 'the plan says so');
	like(answer($c, 'relocate/{b}/{c}'), qr/^accepted/, 'b is moved');
	ok($c->commits_on('a'), 'the primary stays in service');
} if $backend eq 'Explore::Sim';

done_testing();
