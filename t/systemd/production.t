#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Runs doc/production.md with the debs, under systemd. Daily tasks follow, while clients write.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use ProductionSite;
use Test::More;

plan skip_all => Machines->missing if Machines->missing;
Net->enter;

my @HOSTS = @ProductionSite::HOSTS;

sub deploy {
	my ($site) = @_;
	$site->install('new', @HOSTS) or return;
	$site->follow('first-cluster.md', $_) or return for '1. Server settings', '2. Replication';
	return $site->follow('production.md') && $site->start_writers;
}

sub sends_two_messages {
	my ($site, $what, $work) = @_;
	my $before = () = $site->messages;
	($work->() && $site->await_healthy($what)) or return;
	my $texts = sub { my @all = $site->messages; return map { $_->{Message} } @all[ $before .. $#all ] };
	my $has_ended = eval { Topology::wait_for('the last message', sub { grep {/planned work has ended/} $texts->() }) };
	return ok($has_ended && $texts->() == 2, "$what sends one message at its beginning, and one at its end")
	    || diag(join "\n", $texts->());
}

# The job can outlive the host of the client.
sub restart_with_reboots {
	my ($site) = @_;
	my %init = map { $_ => $site->init($_) } @HOSTS;
	($site->check($_, "touch /run/orchestrator-reboot\n") or return) for @HOSTS;
	$site->check('orc1', "orchestrator-client restart shop --detach\n") or return;
	$site->await_boot($_, $init{$_}) for @HOSTS;
	$site->await_healthy('the reboots') or return;
	return $site->check('orc1', "orchestrator-client jobs\n", '...succeeded: rolling restart...');
}

sub evacuate_primary {
	my ($site) = @_;
	my $host = $site->primary;
	my ($other) = map { s/db/orc/r } grep { $_ ne $host } @HOSTS;
	$site->check($other, "orchestrator-client evacuate host $host\n", '...SAFE TO STOP...') or return;
	$site->power_off($host);
	$site->check($other, "orchestrator-client status shop\n",
	    "  $host:3306 replica unreachable ...\n  NOTICE Planned work reduces redundancy: the evacuation of host $host ...");
	$site->power_on($host);
	$site->await_boot($host);
	return $site->check($other, "orchestrator-client end-evacuation --return-primaries\n");
}

# With the primary last there is one failover. setup allows only three an hour.
sub reboot_each_host {
	my ($site) = @_;
	my $primary = $site->primary;
	for my $host ((grep { $_ ne $primary } @HOSTS), $primary) {
		$site->reboot($host);
		$site->await_healthy("a reboot of $host") or return;
	}
	return 1;
}

# The runbook's password is that of first-cluster.md; production.md lets setup choose one.
sub add_replica {
	my ($site) = @_;
	my (undef, $password) = $site->run('db1', "jq -j .MySQLTopologyPassword /etc/orchestrator.conf.json\n");
	$site->follow('first-cluster.md', '1. Server settings', 'db4') or return;
	$site->check('db4', qq{mysql -e "SET sql_log_bin = 0; CREATE USER orchestrator IDENTIFIED BY '$password';
	    GRANT ALL ON *.* TO orchestrator"\n});
	$site->check('orc1', "orchestrator-client add-replica db4 shop --dry-run || :\n", '...No SSH access...authorize db4...');
	$site->check('orc1', "/usr/share/orchestrator/hooks/authorize --nodes orc1,orc2,orc3 db4\n");
	return $site->check('orc1', "orchestrator-client add-replica db4 shop\n") && $site->await_healthy('add-replica');
}

sub rebuild_replica {
	my ($site) = @_;
	my $primary = $site->primary;
	my ($replica) = grep { $_ ne $primary } @HOSTS;
	return $site->check('orc1', "orchestrator-client rebuild $replica\n") && $site->await_healthy('a rebuild');
}

# A process with the name of the server stands for a second instance in a service of its own.
sub refuse_second_instance {
	my ($site) = @_;
	return $site->check('db4', <<'END', "...port 3307 of db4 does not belong to mariadb.service...\nactive");
cp /usr/bin/perl /usr/local/bin/mariadbd
systemd-run --quiet --unit=second /usr/local/bin/mariadbd -MIO::Socket -e 'my $s = IO::Socket::INET->new(LocalAddr => "127.0.0.1:3307", Listen => 1); sleep'
until ss -Hltn 'sport = :3307' | grep -q .; do sleep 0.1; done
bash -c '. /etc/orchestrator-hooks/common.sh; stop_server 3307' 2>&1 || systemctl is-active mariadb
systemctl stop second
rm /usr/local/bin/mariadbd
END
}

sub restore_through_follower {
	my ($site) = @_;
	my $leader = $site->leader;
	my ($follower) = grep { $_ ne $leader } @HOSTS;
	return $site->check($follower, <<"END", 'restored: kept=1') && $site->await_healthy('a restore');
orchestrator-client -c tag -i db1 --tag kept=1
orchestrator-client backup > backup.json
orchestrator-client -c untag -i db1 --tag kept
orchestrator-client -U https://$follower:3000 restore backup.json --yes
echo restored: \$(orchestrator-client -c tags -i db1)
END
}

subtest 'production.md and daily tasks' => sub {
	my $site = ProductionSite->new('db4');
	deploy($site) or return;
	sends_two_messages($site, 'a rolling restart', sub { restart_with_reboots($site) });
	sends_two_messages($site, 'an evacuation', sub { evacuate_primary($site) });
	$_->($site) or return for \&reboot_each_host, \&add_replica, \&rebuild_replica, \&refuse_second_instance,
	    \&restore_through_follower;
	$site->has_all_rows(@HOSTS, 'db4');
	$site->check($_, "journalctl -q -u orchestrator -g 'rejected' | wc -l\n", '0') for @HOSTS;
	note($_->{Message}) for $site->messages;
};
done_testing();
