# SPDX-License-Identifier: Apache-2.0
#
# DistantTrial: a Trial on three sites, each with a server and a raft node. Probes and
# replication use TLS, and semi-sync is lossless. The primary role moves between a and b;
# the raft leader is beside c.
#
#	my $trial = DistantTrial->new(flavour => 'mysql', round_trip_ms => 60);
package DistantTrial;
use strict;
use warnings;
use parent 'Trial';
use Group;
use Net;

sub missing {
	my ($class, $flavour) = @_;
	return 'no wirefilter (Debian: vde2)' if !Topology::find_program('wirefilter');
	return -w '/dev/net/tun' ? Trial->missing($flavour) : 'no access to /dev/net/tun';
}

# The tested build of MySQL 5.7 lacks TLS 1.2.
sub uses_tls { my ($flavour) = @_; return Topology::is_mysql_57($flavour) ? 0 : 1 }

sub new {
	my ($class, %option) = @_;
	my $net = Net->new(round_trip_ms => $option{round_trip_ms},
	    sites => { a => 1, b => 2, c => 3, node1 => 1, node2 => 2, node3 => 3 });
	my $self = $class->SUPER::new(%option, net => $net, semisync => 1, servers => { tls => uses_tls($option{flavour}) },
	    drawing => Trial::drawing($option{flavour}, 1) =~ s/ d\S+$//r);
	$self->{d}->get('/api/register-candidate/' . $self->{t}->addr('c') =~ tr{:}{/}r . '/prefer_not');
	return $self;
}

sub start_daemon {
	my ($self, %config) = @_;
	my $group = $self->{group} = Group->new(3, %config, net => $self->{t}{net}, stamped => 1, flags => ['-debug'],
	    MySQLTopologyUseMutualTLS => \uses_tls($self->{t}->flavour('a')), MySQLTopologySSLSkipVerify => JSON::PP::true);
	my $third = ($group->nodes)[2];
	$group->whole(3);
	Topology::wait_for('the third node to lead', sub {
		my $leader = $group->leader;
		$leader->get("/api/raft-yield/$third->{raft}") if $leader != $third;
		return $leader == $third;
	});
	return $third;
}

1;
