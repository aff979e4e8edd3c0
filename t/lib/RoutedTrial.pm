# SPDX-License-Identifier: Apache-2.0
#
# RoutedTrial: a Trial with three raft nodes and HAProxy. Besides the clients of each
# server, some clients write through the proxy; their rows have the server "proxy".
# With the option "proxysql", the proxy is ProxySQL->real.
package RoutedTrial;
use strict;
use warnings;
use parent 'Trial';
use Group;
use Helper;
use ProxySQL;
use Time::HiRes qw(time sleep);

sub missing {
	my ($class, $flavour) = @_;
	return Topology::find_program('haproxy') ? Trial->missing($flavour) : 'no haproxy';
}

sub start_daemon {
	my ($self, %config) = @_;
	$self->{group} = Group->new(3, %config, net => $self->{t}{net},
	    DetectClusterAliasQuery => q{SELECT 'shop'});
	$self->{group}->whole(3);
	return $self->{group}->leader;
}

sub new {
	my ($class, %option) = @_;
	my $proxysql = $option{proxysql} && ProxySQL->real('10.77.0.1');
	$option{config} = { %{ $option{config} // {} }, $proxysql->daemon_config('10.77.0.1') } if $proxysql;
	my $self = $class->SUPER::new(%option, semisync => 1, clients => 1, benchmark => 1);
	Topology::wait_for('every node to know all replicas', sub {
		return !grep { @{ $_->get('/api/routing/shop')->{Readers} // [] } !=
		    $self->{t}->names - 1 } $self->{group}->nodes;
	});
	$self->{port} = $proxysql ? $self->use_proxysql($proxysql) : $self->start_haproxy;
	$self->await_route($self->{port}, $self->{primary});
	return $self;
}

# Each returns the writer port.
sub start_haproxy {
	my ($self) = @_;
	my $file = $self->{t}->dir . '/haproxy.cfg';
	$self->{d}->client('-c', 'haproxy-config', '-a', 'shop', '--output', $file);
	$self->{haproxy} = Helper::start($self->{t}, 'haproxy', Topology::find_program('haproxy'),
	    '-W', '-db', '-f', $file);
	return 6446;
}

sub use_proxysql {
	my ($self, $proxy) = @_;
	$self->{proxysql} = $proxy;
	$proxy->add_user('app', 'app-password');
	$proxy->set_variables(query_retries_on_failure => 0);
	return $proxy->{client_port};
}

sub reload_haproxy { my ($self) = @_; return kill 'USR2', $self->{haproxy} }

sub group { my ($self) = @_; return $self->{group} }

sub targets {
	my ($self) = @_;
	return ($self->SUPER::targets, [ 'proxy', "127.0.0.1:$self->{port}" ]);
}

# The server that a new connection to a port of the proxy reaches; or ''.
sub routed_to {
	my ($self, $port) = @_;
	my $id = Helper::sql($port, 'app', 'app-password', 'SELECT @@server_id');
	my ($name) = grep { $self->{t}->node($_)->{server_id} eq $id } $self->{t}->names;
	return $name // q{};
}

sub await_route {
	my ($self, $port, $name) = @_;
	return Topology::wait_for("port $port to reach $name",
	    sub { $self->routed_to($port) eq $name });
}

# Injects a fault. The result has the new primary, the seconds until the proxy
# acknowledges a row after it, and the counts of lost and late rows.
sub measure {
	my ($self, $fault) = @_;
	my $old = $self->{primary};
	my ($first, $resumed);
	$self->begin_writing;
	my $began = time;
	$fault->();
	$self->await_row(sub {
		($first) = $self->acked(sub { $_[0]{server} !~ /^(?:proxy|$old)$/ });
		($resumed) = $self->acked(sub { $_[0]{server} eq 'proxy' &&
		    $first && $_[0]{at} > $first->{at} && $_[0]{id} > $first->{id} });
	}, 'a row through the proxy');
	sleep $self->{after};
	$self->end_writing;
	my $new = $self->{primary} = $first->{server};
	my %stored = map { $_->[0] => 1 } $self->{t}->sql($new, 'SELECT id FROM trial.written');
	return { new => $new, seconds => $resumed->{at} - $began,
		lost => scalar $self->acked(sub { !$stored{ $_[0]{id} } }),
		late => scalar $self->acked(sub { $_[0]{server} eq $old &&
		    $_[0]{id} > $first->{id} && $_[0]{at} > $first->{at} }) };
}

1;
