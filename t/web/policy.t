#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The policy dialog shows the keys, descriptions and choices that the daemon has.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Browser;
use Daemon;
use Fleet;
use Test::More;

my $why = Browser::missing() || Daemon::missing();
plan skip_all => $why if $why;

my $fleet = Fleet->new(clusters => 1, size => 3, depth => 1);
my $primary = $fleet->address(0) . q{:} . $fleet->port;
my $d = Daemon->new(DiscoverySeeds => [$primary], CredentialSets => { Pay => { MySQLTopologyUser => 'pay', MySQLTopologyPassword => 'secret' } });
my $browser = Browser->start(size => [ 1200, 800 ]);

sub text { my ($selector) = @_; return "[...document.querySelectorAll('$selector')].map((e) => e.innerText).join('|')" }

sub shows {
	my ($selector, $pattern, $what) = @_;
	return ok($browser->until("/$pattern/s.test(" . text($selector) . ')'), $what)
	    || diag $browser->value('document.body.innerText');
}

sub press {
	my ($label) = @_;
	my $button = "[...document.querySelectorAll('button:enabled, summary')]"
	    . ".findLast((b) => b.checkVisibility() && (b.ariaLabel ?? b.innerText).startsWith('$label'))";
	return $browser->until("((b) => (b?.click(), b))($button)") || BAIL_OUT("no button $label");
}

sub change_to {
	my ($value) = @_;
	$browser->value("document.querySelector('dialog [name=value]').value = '$value'");
	return press('Change');
}

Topology::wait_for('the cluster', sub { grep { @{ $_->{Members} } == 3 } @{ $d->get('/api/cluster-states') } });
$browser->open($d->url . "/web/cluster/$primary");
press($_) for 'Manage', 'Policy';
shows('.policy li:nth-child(-n+3) b', 'DurabilityPolicy', 'the main choices come first');
shows('.policy li:first-child', '^Automatic failover: off.*AutomaticFailover\s+filters', 'with the effect of the filters');
my $listed = $browser->value(text('.policy li'));
my @missing = grep { $_->{Description} eq q{} || $listed !~ /\b$_->{Key}\b[^|]*\Q$_->{Description}/ }
    @{ $d->get("/api/cluster-policy/$primary")->{Settings} };
is_deeply(\@missing, [], 'every key of the daemon is listed with its description');

press('Change AutomaticFailover');
shows('dialog form', 'Automatic failover of the primary', 'the form repeats the description');
shows('dialog option', '^filters.on.off$', 'and offers the choices');
change_to('off');
shows('.policy', 'AutomaticFailover\s+off\s+override', 'a choice is stored');
press('Change AutomaticFailover');
change_to('on');
shows('.policy li:first-child', '^Automatic failover: on', 'and its effect is shown');

press('Change CredentialSet');
shows('dialog option', '^.empty..Pay$', 'the credential sets are choices');
change_to(q{});
shows('.policy', 'CredentialSet\s+.empty.\s+override', 'and so is none');

$browser->click('.policy input');
$browser->type('load balancers');
shows('.policy li', '^RestartDrainSeconds[^|]*$', 'a key is found by its description');
is_deeply([ $browser->errors ], [], 'no page logged an error');
press('Change RestartDrainSeconds');
change_to('soon');
shows('dialog .bad', 'RestartDrainSeconds.*integer', 'an invalid number is refused with the reason');
done_testing();
