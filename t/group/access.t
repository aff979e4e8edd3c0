#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# Every changing route of ops.def, for each authentication method and role, on a
# single node, a raft leader, a follower and a standby on a shared backend.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Group;
use HTTP::Tiny;
use MIME::Base64 qw(encode_base64);
use Routes;
use Test::More;

plan skip_all => Daemon::missing() if Daemon::missing();

my @routes = Routes::paths(Topology::free_port('127.0.0.1', {}), sub { shift->{flags} !~ /OP_SAFE/ });
cmp_ok(scalar @routes, '>', 130, 'they have many changing routes');
# These move the leadership; each is called last, on a node in a known role.
my $ELECTION = qr/^(?:reelect|grab-election|raft-yield)/;

sub basic { my ($login) = @_; return { Authorization => 'Basic ' . encode_base64($login, '') } }

my %login = (HTTPAuthUser => 'dba', HTTPAuthPassword => 'pw');
# Method, its configuration, headers that allow changes, and roles that do not.
my @methods = (
	[ '', {}, {}, {} ],
	[ basic => \%login, basic('dba:pw'), { anonymous => {}, 'wrong password' => basic('dba:x') } ],
	[ multi => \%login, basic('dba:pw'), { anonymous => {}, readonly => basic('readonly:x') } ],
	[ proxy => { PowerAuthUsers => ['dba'] }, { 'X-Forwarded-User' => 'dba' },
	    { anonymous => {}, 'other user' => { 'X-Forwarded-User' => 'dev' } } ],
	[ token => {}, undef, { anonymous => {}, 'wrong token' => { Cookie => 'access-token=a:b' } } ],
);
my %browser = ('User-Agent' => 'Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/128.0');

sub client_for {
	my ($headers) = @_;
	return HTTP::Tiny->new(timeout => 60, max_redirect => 0, default_headers => $headers,
	    agent => $headers->{'User-Agent'} // 'test');
}

sub is_denied {
	my ($r) = @_;
	return $r->{status} == 401 || $r->{content} =~ /"Message":"Unauthorized"/;
}

# Passes if the answer of every route satisfies the condition.
sub walk {
	my ($d, $headers, $condition, $what, @paths) = @_;
	my $http = client_for($headers);
	my @wrong = grep { !$condition->($http->get($d->url . "/api/$_")) } @paths;
	return is_deeply(\@wrong, [], $what) || diag("@wrong");
}

sub set_read_only {
	my ($d, $headers, $on) = @_;
	$d->configure(ReadOnly => $on ? \1 : \0);
	$d->signal('HUP');
	return Topology::wait_for('the reload', sub {
		client_for($headers)->get($d->url . '/api/v2/session')->{content}
		    =~ ($on ? qr/"Authorized":false/ : qr/"Authorized":true/) });
}

sub check_node {
	my ($kind, $d, $allowed, $denied) = @_;
	my $state = sub { client_for($allowed)->get($d->url . '/api/backup')->{content} =~ /"State":"(.+)"/ };
	my $is_served = sub { my ($r) = @_; !is_denied($r) && $r->{status} =~ /^[25]00$/ };
	my @before = $state->();
	walk($d, $denied->{$_}, \&is_denied, "$kind: $_ is denied", @routes) for sort keys %$denied;
	set_read_only($d, $allowed, 1);
	walk($d, $allowed, \&is_denied, "$kind: ReadOnly denies the administrator", @routes);
	set_read_only($d, $allowed, 0);
	walk($d, { %$allowed, %browser }, sub { $_[0]{status} == 403 },
	    "$kind: another site is denied", @routes);
	walk($d, $allowed, sub { $_[0]{content} =~ /Unknown parameter/ },
	    "$kind: a misspelt dry-run is refused", map { "$_?dry_run=true" } @routes);
	ok(@before && $before[0] eq ($state->())[0], "$kind: the state is unchanged");
	walk($d, { %$allowed, %browser, Referer => $d->url . '/web/' }, $is_served,
	    "$kind: its own pages are served", 'enable-global-recoveries');
	return walk($d, $allowed, $is_served, "$kind: the administrator is served",
	    grep { !/$ELECTION/ } @routes);
}

sub in_role {
	my ($headers, $path, @nodes) = @_;
	return Topology::wait_for("a node that passes $path", sub {
		(grep { client_for($headers)->get($_->url . "/api/$path")->{success} } @nodes)[0] });
}

# Starts without authentication, which Daemon needs, then restarts with the method.
sub secure {
	my ($method, @nodes) = @_;
	my ($name, $config, $allowed) = @$method;
	$_->stop for @nodes;
	for my $d (@nodes) {
		unlink glob "$d->{config}{RaftDataDir}/*" if $d->{config}{RaftDataDir};
		$d->configure(AuthenticationMethod => $name, %$config);
		$d->{http} = client_for($allowed // {});
		$d->start;
	}
	return $allowed if $allowed;
	my $leader = in_role({}, 'leader-check', @nodes);
	my ($node) = $leader->{config}{RaftDataDir} ? grep { $_ != $leader } @nodes : $leader;
	my ($public) = $node->command(qw(-c access-token)) =~ /^(\w{64})$/m;
	my $cookie = client_for({})->get($node->url . "/web/access-token?publicToken=$public")
	    ->{headers}{'set-cookie'} =~ s/;.*//r;
	ok(!client_for({})->get($node->url . "/web/access-token?publicToken=$public")
	    ->{headers}{'set-cookie'}, 'a public token works once');
	Topology::wait_for('the token on all nodes', sub {
		!grep { client_for({ Cookie => $cookie })->get($_->url . '/api/v2/session')->{content}
		    !~ /"Authorized":true/ } @nodes });
	return { Cookie => $cookie };
}

sub check_nodes {
	my ($method, $kinds, @nodes) = @_;
	my $allowed = secure($method, @nodes);
	my $leader = in_role($allowed, 'leader-check', @nodes);
	my $other = @nodes > 1 && in_role($allowed, 'routed-leader-check', grep { $_ != $leader } @nodes);
	Topology::wait_for('the feature level', sub {
		!grep { client_for($allowed)->get($_->url . '/api/health')->{content} !~ /"Active":(\d+),"Supported":\1/ } @nodes });
	check_node($kinds->{other}, $other, $allowed, $method->[3]) if $other;
	check_node($kinds->{leader}, $leader, $allowed, $method->[3]) if $kinds->{leader};
	return walk($other || $leader, $allowed, sub { !is_denied($_[0]) },
	    'the administrator may start an election', grep { /$ELECTION/ } @routes);
}

my $no_backend = Topology->missing('mariadb');
my $backend = $no_backend ? undef : Topology->new('s', flavour => 'mariadb');
for my $method (@methods) {
	subtest "AuthenticationMethod \"$method->[0]\"" => sub {
		check_nodes($method, { leader => 'single node' }, Daemon->new);
		# With RaftEnabled off at first, the token is in the founder's store.
		my $g = Group->new(2, RaftEnabled => \0);
		$_->configure(RaftEnabled => \1) for $g->nodes;
		check_nodes($method, { leader => 'leader', other => 'follower' }, $g->nodes);
		SKIP: {
			skip $no_backend, 1 if $no_backend;
			$backend->sql('s', 'DROP DATABASE IF EXISTS orchestrator');
			$g = Group->sharing(2, $backend->host('s'), $backend->port('s'));
			check_nodes($method, { other => 'standby' }, $g->nodes);
			$_->stop for $g->nodes;
		}
	};
}

done_testing;
