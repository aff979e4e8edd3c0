# SPDX-License-Identifier: Apache-2.0
#
# Verdict: compares what failover-verdict said before a fault with the outcome.
#
#	Verdict::watch($topology, sub { $daemon });
#	$topology->kill('a');		# or freeze: the verdict is taken first
#	...
#	Verdict::was_yes($topology);	# after a promotion
#	Verdict::warned($topology);	# after a refusal
package Verdict;

use strict;
use warnings;

use Test::More ();
use Topology;

sub watch {
	my ($t, $daemon) = @_;
	$t->{before_fault} = sub {
		my ($topology, $name) = @_;
		take($topology, $daemon->(), $name) if $daemon->();
	};
	return;
}

# Keeps the verdict if the named server is its cluster's primary.
sub take {
	my ($t, $d, $name) = @_;
	my (undef, $answer) = $d->get('/api/failover-verdict/' . $t->addr($name));
	$t->{verdict} = $answer->[0]
	    if ref $answer eq 'ARRAY' && ($answer->[0]{Primary} // '') eq $t->addr($name);
	return;
}

# A promotion is also predicted by a no that is only about blocked commits.
sub promotes {
	my ($v) = @_;
	return $v->{FailsOver} || (!grep({ !$_->{Open} } @{ $v->{Gates} // [] })
	    && grep { $_->{Concern} eq 'writes-would-not-resume' } @{ $v->{Concerns} // [] });
}

# For a test that goes on to wait for the failover.
sub await_yes {
	my ($t, $d, $name) = @_;
	return Topology::wait_for("the verdict that $name would be failed over", sub {
		take($t, $d, $name);
		return promotes(delete $t->{verdict} // {});
	});
}

# A test may open a closed gate after the fault, for example by ending a pause.
sub was_yes {
	my ($t) = @_;
	my $v = delete $t->{verdict} or return;
	my $closed = grep { !$_->{Open} } @{ $v->{Gates} };
	return Test::More::ok($v->{Successor} && (promotes($v) || $closed),
	    'as the verdict said beforehand') || Test::More::diag($v->{Refusal});
}

sub warned {
	my ($t) = @_;
	my $v = delete $t->{verdict} // { FailsOver => 1 };
	return Test::More::ok(!$v->{FailsOver}
	    || (grep { $_->{BreaksPromise} } @{ $v->{Concerns} // [] }),
	    'the verdict had warned of it');
}

1;
