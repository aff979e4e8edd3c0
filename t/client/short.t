#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The short form of orchestrator-client against canned responses: operands,
# confirmation, status, help, completion, and waiting for a leader.
use strict;
use warnings;
use Digest::SHA qw(sha256_hex);
use File::Find qw(find);
use File::Temp;
use IO::Select;
use IO::Socket::INET;
use JSON::PP ();
use Test::More;

my $top = $ENV{top_srcdir} || q{.};
my $client = "$top/src/client/orchestrator-client";
my $json = JSON::PP->new->allow_nonref;
my $listener = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 5) or BAIL_OUT("listen: $!");
my $url = 'http://127.0.0.1:' . $listener->sockport;
delete @ENV{ grep { /^ORCHESTRATOR_|_proxy$/i } keys %ENV };
local @ENV{qw(ORCHESTRATOR_API CLIENT NO_COLOR SHELL)} = ($url, $client, 1, '/bin/sh');

# A response is [status, body], or a function of the path that returns one.
sub serve {
	my ($responses) = @_;
	my $socket = $listener->accept;
	local $/ = "\r\n\r\n";
	my $header = readline $socket;
	my ($path) = $header =~ m{^[A-Z]+ /api/(\S*)};
	read $socket, my $form, $header =~ /^Content-Length: (\d+)/m ? $1 : 0;
	my $response = $responses->{ $path =~ s{[/?].*}{}r } // $responses->{q{*}} // [ 200, '[]' ];
	my ($status, $body) = @{ ref $response eq 'CODE' ? $response->($path) : $response };
	$body = $json->encode($body) if ref $body;
	print {$socket} "HTTP/1.1 $status X\r\nContent-Length: " . length($body) . "\r\n\r\n$body";
	return $path;
}

# Returns the exit status, the output with errors, and the requested paths.
sub shell {
	my ($line, %responses) = @_;
	my ($text, @paths) = (q{});
	open my $out, q{-|}, 'bash', '-c', "exec 2>&1 </dev/null; $line" or BAIL_OUT("bash: $!");
	while (my ($ready) = IO::Select->new($listener, $out)->can_read(60)) {
		if ($ready == $listener) {
			# The lookup of a host's port is no part of any command.
			push @paths, grep { !/^search[?]/ } serve(\%responses);
		} elsif (!sysread $out, $text, 65_536, length $text) {
			last;
		}
	}
	close $out;
	return { exit => $? >> 8, text => $text, paths => \@paths };
}

sub client {
	my ($line, %responses) = @_;
	return shell(qq{bash "\$CLIENT" $line}, %responses);
}

# Without -echo, a late echo of the answer could appear anywhere in the output.
sub on_terminal {
	my ($answer, $line, %responses) = @_;
	return shell(qq{echo $answer | script -qec 'stty cols 80 -echo; bash "\$CLIENT" $line' /dev/null}, %responses);
}

sub done { return [ 200, { Code => 'OK', Message => 'done', Details => shift } ] }

sub member {
	my ($server, $role, $state, $lag) = @_;
	return { Server => $server, Role => $role, State => $state, LagSeconds => $lag,
	    Source => defined $lag ? 'db1:3306' : q{}, SemiSync => \1, Version => '8.4.2-log' };
}

sub status {
	my ($severity, @conditions) = @_;
	return { ClusterAlias => 'shop', Primary => 'db1:3306', Severity => $severity, Writable => \1,
	    Durable => \1, Redundant => \(@conditions ? 0 : 1), ReadyToFailOver => \1, Successor => 'db2:3306',
	    Durability => 'semi-sync', Conditions => \@conditions,
	    Members => [ member('db1:3306', 'primary', 'writable'), member('db2:3306', 'replica', 'replicating', 7) ] };
}

subtest 'status' => sub {
	my $stopped = { Code => 'replication-stopped', Dimension => 'redundant', Severity => 'warning',
	    Server => 'db2:3306', Message => "db2:3306\e[2J stopped", Remedy => 'client', Command => 'start' };
	my %warning = ('cluster-status' => [ 200, status('warning', $stopped) ]);
	is(client('status shop', %warning)->{text}, <<'TEXT', 'a table, then each problem with its command');
shop: writable yes, durable yes, redundant NO, ready to fail over yes
  Server    Role     State        Source    Lag  Semi-sync  Version  Notes
  db1:3306  primary  writable     -         -    on         8.4.2
  db2:3306  replica  replicating  db1:3306  7 s  on         8.4.2    next primary, replication-stopped
  Durability: semi-sync
  WARNING db2:3306?[2J stopped [replication-stopped]
    Run: start
TEXT
	my $unchecked = { %{ status('warning', { %{$stopped}, Code => 'primary-unchecked', Dimension => 'writable' }) },
	    Writable => \0 };
	like(client('status shop', 'cluster-status' => [ 200, $unchecked ])->{text}, qr/^shop: writable UNKNOWN,/,
	    'a primary that cannot be checked is no outage');
	{
		local $stopped->{Command} = 'orchestrator-client -c ack-cluster-recoveries -i db1:3306 -r REASON';
		like(on_terminal('n', 'status shop', %warning)->{text}, qr/Run: orchestrator-client ack db1:3306 -r REASON/,
		    'a terminal gets the short form');
		like(client('status shop', %warning)->{text}, qr/Run: orchestrator-client ack db1:3306/, 'and so does a pipe');
		is($json->decode(client('status shop --json', %warning)->{text})->[0]{Conditions}[0]{Command}, $stopped->{Command},
		    'JSON keeps the form with -c');
		my %history = (incidents => [ 200, ["Run: $stopped->{Command}"] ]);
		like(on_terminal('n', 'history shop', %history)->{text}, qr/Run: orchestrator-client ack db1:3306/, 'the history has the short form');
		like(on_terminal('n', '-c incidents', %history)->{text}, qr/Run: \Q$stopped->{Command}/, 'but not with -c');
		my @examples = map { [ split /\t/ ] } grep { !/^#/ } split /\n/, shell("cat $top/t/cases/suggestions")->{text};
		is(client('history shop', incidents => [ 200, [ map { $_->[0] } @examples ] ])->{text},
		    join(q{}, map { "$_->[1]\n" } @examples), 'every kind of suggestion, also in a pipe');
		like(client('rejoin db1:3306 -y', rejoin => [ 500, { Code => 'ERROR', Message => $stopped->{Command} } ])->{text},
		    qr/orchestrator-client ack db1/, 'and in an error');
		local $stopped->{LastResort} = \1;
		like(client('status shop', %warning)->{text}, qr/Last resort: orchestrator-client/, 'a risky command has its own label');
	}
	is($json->decode(client('status shop --json', %warning)->{text})->[0]{Severity}, 'warning', '--json is a list');
	is(client('-c list', 'cluster-status' => [ 200, [ map { status($_) } @{ $_->[1] } ] ])->{exit}, $_->[0],
	    "exit status $_->[0] for [@{ $_->[1] }]")
	    for [ 0, [qw(ok notice)] ], [ 1, [qw(warning ok)] ], [ 2, [qw(warning critical)] ], [ 3, [] ];
	is(client('status x', q{*} => [ 500, { Code => 'ERROR', Message => 'no' } ])->{exit}, 3, 'an error is 3');
	is(client('status --nosuch')->{exit}, 3, 'so is a wrong flag');
	my $n = 0;
	like(shell('bash "$CLIENT" status --watch | grep -m 2 -E "^shop|answered"',
	    'cluster-status' => sub { $n++ ? [ 502, '<html>' ] : [ 200, status('ok') ] })->{text},
	    qr/\Ashop: .*\n.*answered 502/, '--watch continues after an error, and shows it');
	is(client('verdict --check', q{*} => [ 200, [ { FailsOver => \$_ } ] ])->{exit}, 2 - 2 * $_,
	    "--check with FailsOver $_") for 0, 1;
};

my $title = 'switch over to db2:3306';
my %shop = ((map { $_ => [ 200, [ { ClusterAlias => 'shop' } ] ] } qw(clusters-info cluster-states)),
	'cluster-status' => [ 200, status('ok') ],
	operations => [ 200, '[]' ], q{*} => sub {
		return done("$title\n   1. stop\n      STOP REPLICA;") if $_[0] =~ /dry-run=words/;
		return done({ Chosen => 'db2:3306', SuccessorKey => { Hostname => 'db2', Port => 3306 },
		    Hostname => 'db2', Port => 3306, Summary => 'done' });
	});

sub changes {
	my ($result) = @_;
	return join q{ }, grep { !/dry-run|^(?:clusters-info|cluster-states|cluster-status|operations|instance\/)/ } @{ $result->{paths} };
}

subtest 'operands' => sub {
	is(changes(client($_->[0], %shop)), $_->[1], $_->[0]) for (
		[ 'switchover -y', 'graceful-master-takeover-auto/shop' ],
		[ 'switchover db1 -y', 'graceful-master-takeover-auto/db1' ],
		[ '-y failover shop --to db3', 'force-master-takeover/shop/db3/3306' ],
		[ 'pause shop -u 2h -o me', 'pause-cluster/shop/me/no%20reason%20given/2h' ],
		[ 'switchover shop --at T -y', 'schedule-switchover/shop?at=T&duration=' ],
		[ 'policy', 'cluster-policy/shop?format=words' ],
		[ 'policy A=1 -o me -r x', 'set-cluster-policy/shop/A%3D1?owner=me&reason=x' ],
		[ 'policy A=1 B=2 -o me -r x', join q{ }, map { "set-cluster-policy/shop/$_?owner=me&reason=x" } qw(A%3D1 B%3D2) ],
		[ 'policy db1 --reset A -o me -r x', 'reset-cluster-policy/db1/A?owner=me&reason=x' ],
		[ 'add-replica db4 -y', 'add-replica/db4/3306?cluster=shop&bandwidth=&method=' ],
		[ 'add-replica db4 blog -y', 'add-replica/db4/3306?cluster=blog&bandwidth=&method=' ],
		[ 'add-replica db4 --from db3 -y', 'add-replica/db4/3306/db3/3306?cluster=&bandwidth=&method=' ],
		[ 'history shop --since 7d', 'incidents/shop?format=words&since=7d' ],
		[ 'pause shop -b ann:orc_' . '0' x 64, 'pause-cluster/shop/ann/no%20reason%20given' ],
		[ 'pause shop -e Cookie:access-token=ann:orc_' . '0' x 64, 'pause-cluster/shop/ann/no%20reason%20given' ],
		[ 'pause shop -o bob -b ann:orc_' . '0' x 64, 'pause-cluster/shop/bob/no%20reason%20given' ],
		[ 'alias db1 shop', 'set-cluster-alias/db1?alias=shop' ],
		[ 'register-candidate db2 prefer', 'register-candidate/db2/3306/prefer' ],
	);
	for (
		[ 'switchover db2 -y', 'switchover shop --to db2' ], [ 'switchover shop db2 -y', 'Unexpected argument' ],
		[ 'switchover shop --to "" -y', 'the value is empty' ], [ 'failover "" -y', 'Unexpected argument' ],
		[ 'failover', 'Add --yes' ], [ '-c failover', 'Add --yes' ], [ 'forget db1', 'Add --yes' ],
		[ 'failover --at T -y', 'takes no --at' ], [ 'switchover --from db1 -y', 'takes no --from' ],
		[ 'rebuild db3 --to db1 -y', 'takes no --to' ], [ 'add-replica db4 --to db1 -y', 'takes no --to' ],
		[ 'add-replica db4 -a "" -y', 'the value is empty' ], [ 'remove-replica db4', 'Add --yes' ],
		[ 'remove db4', 'Did you mean remove-replica?' ], [ 'jobs --since 1h', 'takes no --since' ],
		[ 'switchover -n', $title ], [ 'downtime db1 -r new disk', 'Unexpected argument "disk"' ],
	) {
		my $result = client($_->[0], %shop);
		like('[' . changes($result) . "] $result->{text}", qr/\A\[\] .*\Q$_->[1]\E/s, "no change: $_->[0]");
	}
	like(client('failover -y', %shop, 'clusters-info' => [ 200, [ map { { ClusterAlias => $_ } } qw(a b) ] ])->{text},
	    qr/Name the cluster: a b/, 'one of several clusters is never assumed');
};

subtest 'confirmation' => sub {
	my $result = on_terminal('y', 'switchover', %shop);
	like($result->{text}, qr/Plan: \Q$title\E\s+1. stop\s+Proceed.*Promoted db2:3306/s, 'plan, question, result');
	is(changes($result), 'graceful-master-takeover-auto/shop/db2/3306', 'the candidate of the plan is promoted');
	is(changes(on_terminal($_, 'switchover', %shop)), q{}, "the answer '$_' changes nothing") for 'n', q{};
	my $n = 0;
	$result = on_terminal('y', 'failover', %shop, q{*} => sub { done('fail over db' . ++$n) });
	like('[' . changes($result) . "] $result->{text}", qr/\A\[\] .*plan is now: fail over db2/s,
	    'nor does a confirmation of an outdated plan');
	is(changes(on_terminal('n', '-c force-master-failover -a shop', %shop)), 'force-master-failover/shop',
	    '-c never asks');
};

subtest 'a terminal of 80 columns' => sub {
	my $down = { Code => 'primary-down', Dimension => 'writable', Severity => 'critical', Server => 'db1:3306',
	    Message => 'is down ' x 20, Remedy => 'manual', Fix => 'start it ' x 20 };
	my $dead = { %{ status('critical', $down) }, ClusterAlias => 'the wiki', Writable => \0 };
	my %fleet = ('cluster-status' => [ 200, [ (map { { %{ status('ok') }, ClusterAlias => $_ } } qw(b a c)), $dead ] ]);
	my $summary = client('status --summary', %fleet);
	is("$summary->{text}$summary->{exit}\n", <<'TEXT', 'one line per cluster, worst first');
Cluster   Writable  Durable  Redundant  Failover  Problem
the wiki  NO        yes      NO         yes       primary-down
a         yes       yes      yes        yes
b         yes       yes      yes        yes
c         yes       yes      yes        yes
Total 4: 1 critical, 0 warning, 3 healthy
Worst: orchestrator-client status 'the wiki'
2
TEXT
	like(on_terminal('n', 'status', %fleet)->{text}, qr/^Total 4/m, 'is the default for a fleet');
	like(client('status', %fleet)->{text}, qr/\Ab: writable yes/, 'but not in a pipe');
	like(on_terminal('n', 'status --full', %fleet)->{text}, qr/^the wiki: .*^a: /ms, 'nor with --full');
	like(on_terminal('n', 'status', 'cluster-status' => [ 200, $dead ])->{text},
	    qr/\A(?!.*[^\r\n]{81}).*^  db2:3306: next primary/ms, 'the status of a cluster fits, with its notes');

	my $plan = join "\n", $title, 'warning: lag', (map { "   $_. stop" } 1 .. 30), 'skipped: db4';
	like(on_terminal('n', 'switchover --to db2', %shop, q{*} => done($plan))->{text},
	    qr/Plan: \Q$title\E\s+warning: lag\s+skipped: db4\s+30 steps.*\s+Proceed/, 'a long plan is summarized');

	my %unknown = (q{*} => [ 500, { Code => 'ERROR', Message => 'Cannot read instance: db9:3306' } ]);
	like(on_terminal('n', 'which-master db9', %unknown)->{text}, qr/^Unknown server: db9:3306/m, 'an error is reworded');
	like(on_terminal('n', '-c which-master -i db9', %unknown)->{text}, qr/^Cannot read instance/m, 'but not with -c');

	my %raft = (q{*} => [ 200, { RaftAdvertise => 'o2:1', State => 'Follower', Term => 3, Healthy => \1, Leader => 'o1:1',
	    Members => [ map { { Address => "o$_:1", URI => "http://o$_", Votes => \1, Connected => \($_ % 2), LogIndex => 9 } } 1, 2 ] } ]);
	like(on_terminal('n', 'raft-status', %raft)->{text}, qr/Follower.*o1:1 +leader +yes +9 .*o2:1 +voter +NO/s, 'raft-status is a table');
	is($json->decode(client('raft-status', %raft)->{text})->{Term}, 3, 'but JSON in a pipe');

	my $inherent = { Concern => 'relay-log-recovery', Server => 'db2', Why => 'discards', Inherent => \1 };
	my %verdict = (q{*} => sub { [ 200, [ $_[0] !~ /words/ ? { Concerns => [$inherent] }
	    : "yes shop\n    relay-log-recovery: db2 discards\n    dns: slow\n    not checked: firewalls" ] ] });
	like(on_terminal('n', 'verdict', %verdict)->{text}, qr/yes shop\s+dns: slow\s+\z/, 'a verdict has only curable caveats');
	like(on_terminal('n', 'verdict --full', %verdict)->{text}, qr/discards.*not checked/s, 'unless --full is given');
};

subtest 'jobs' => sub {
	my %job = (Id => 7, Kind => 'rebuild', State => 'running', ClusterId => 1, Ended => q{}, Message => q{},
	    Server => { Hostname => 'db1', Port => 3306 }, Step => 'copy', StepNumber => 6, StepCount => 9,
	    Progress => { Bytes => 2**29, TotalBytes => 2**31, RemainingSeconds => 80 });
	my @lines = ('Job 7: rebuild of db1:3306, step 6 of 9 (copy)',
	    '[#####...............] 25%  512 MiB of 2 GiB, 1m 20s left');
	like(client('status', 'cluster-status' => [ 200, [ { %{ status('ok') }, ClusterId => 1 } ] ],
	    jobs => [ 200, [ \%job, { %job, Id => 6, Ended => 'x' }, { %job, Id => 5, ClusterId => 2 } ] ])->{text},
	    qr/semi-sync\n  \Q$lines[0]\E\n    \Q$lines[1]\E\n\z/, 'status shows the running job of the cluster');
	for my $end (qw(succeeded failed)) {
		my @answers = ([ 200, \%job ], [ 502, 'down' ], [ 200, { %job, State => $end, Summary => $end } ]);
		my $result = client('rebuild db1 -y', rebuild => done(\%job), job => sub { shift @answers });
		is("$result->{text}$result->{exit}", join("\n", @lines, $end, $end eq 'failed' ? 1 : 0),
		    "rebuild follows its job through an outage, until it has $end");
	}
	my $refused = client('rebuild db1 -y', rebuild => done(\%job), job => [ 401, 'Not Authorized' ]);
	like("$refused->{text}$refused->{exit}", qr/\(401\).*token may have expired.*\n.*job continues.*job 7 --watch\n1\z/,
	    'an expired token ends the display, and not the job');
	is(scalar(grep { m{^job/} } @{ $refused->{paths} }), 1, 'at once');
	is(scalar @{ client('evacuation --watch', evacuation => [ 401, 'Not Authorized' ])->{paths} }, 1, 'also for an evacuation');
	my @answers = map { [ 200, { %job, Progress => undef, %$_ } ] } ({ CanceledBy => 'ann' }) x 2,
	    { Kind => 'rolling-restart', Step => 'restore', Error => 'status 100' },
	    { State => 'failed', Summary => 'failed' };
	is(client('job 7 --watch', job => sub { shift @answers })->{text},
	    "$lines[0]. The job is being canceled by ann\n"
	    . "Job 7: rolling-restart of db1:3306, step restore. The job is ending: status 100\nfailed\n",
	    'a pending cancellation and an error are shown before the job ends');
	is(scalar @{ client("$_ -y", rebuild => done(\%job))->{paths} }, 1, "$_ does not")
	    for 'rebuild db1 --detach', '-c rebuild -i db1';
};

subtest 'tables at a terminal' => sub {
	my $db = sub { return { Hostname => shift, Port => 3306 } };
	my %recovery = (Id => 4, RecoveryStartTimestamp => 'T1', RecoveryEndTimestamp => 'T2', IsSuccessful => \1,
	    SuccessorKey => $db->('db2'), AnalysisEntry => { Analysis => 'DeadMaster', AnalyzedInstanceKey => $db->('db1') });
	for (
		[ 'recoveries', \%recovery, 'Id +Start +Cause +Server +Successor\s+4 +T1 +DeadMaster +db1:3306 +db2:3306' ],
		[ 'tokens', { Name => 'ann', Role => 'admin', Clusters => [], Created => 'T1', CreatedBy => 'bob' },
		    'Name +Role +Clusters +Created +Creator +Expiry\s+ann +admin +all +T1 +bob +never' ],
		[ 'promotion-bans', { Key => $db->('db3'), Until => q{}, Owner => 'ann', Reason => 'old' },
		    'Server +Until +Owner +Reason\s+db3:3306 +- +ann +old' ],
		[ 'jobs', { Created => 'T1', Ended => q{}, Summary => 'Job 7 runs' }, 'Created +Ended +Job\s+T1 +- +Job 7 runs' ],
	) {
		my ($command, $row, $table) = @{$_};
		like(on_terminal('n', $command, q{*} => [ 200, [$row] ])->{text}, qr/^$table\s+\z/m, "$command has headings");
	}
	like(on_terminal('n', '-c recoveries', q{*} => [ 200, [ \%recovery ] ])->{text}, qr/\A(?:n\s+)?4 T1 DeadMaster db1:3306 db2:3306\s+\z/,
	    'but not with -c');
	my %promoted = (%shop, 'cluster-status' => [ 200, { %{ status('ok') }, Primary => 'db2:3306' } ]);
	like(on_terminal('n', 'switchover -y', %promoted)->{text}, qr/Promoted db2:3306\s+Server +Role +State +Source\s+db1:3306/,
	    'a switchover ends with the topology');
	is(client('switchover -y', %promoted)->{text}, "Promoted db2:3306\n", 'but not in a pipe');
	is(client('recover db1 -y', %promoted)->{text}, "done\nPromoted db2:3306\n", 'recover names the new primary');
	is(client('recover db3 -y', %shop)->{text}, "done\n", 'but no other successor');
};

subtest 'several nodes' => sub {
	my $directory = File::Temp->newdir;
	my $nodes = "-U '$url $url/api/second'";
	my $in_directory = sub { my ($line, @responses) = @_; return shell(qq{cd $directory; HOSTNAME=o2 bash "\$CLIENT" $nodes $line}, @responses) };
	my %job = (job => [ 200, { Saved => { Sha256 => sha256_hex("a\0b"), Nodes => ['o2'] } } ],
	    'saved-transactions' => [ 500, { Code => 'ERROR', Message => 'no copy' } ]);
	like($in_directory->('saved-transactions 7', %job, second => [ 200, 'a' ])->{text}, qr/are on o2.*no copy.*incomplete/,
	    'a download with another checksum is refused');
	is_deeply([ glob "$directory/*" ], [], 'and leaves no file');
	is($in_directory->('saved-transactions 7', %job, second => [ 200, "a\0b" ])->{exit}, 0, 'the node with a copy is found');
	is(shell("stat -c '%s %a' $directory/job-7.binlog")->{text}, "3 600\n", 'and the file is private');
	like($in_directory->('saved-transactions 7', %job)->{text}, qr/job-7.binlog exists/, 'it is not overwritten');
	like($in_directory->('saved-transactions 8', job => [ 200, { Saved => undef } ])->{text}, qr/Job 8 has no saved/, 'a job without a file');

	shell("head -c 20001 /dev/zero | tr '\\0' x > $directory/backup.json");
	my @restored = (q{*} => done({ Summary => 'Backup restored' }));
	like("@{ $in_directory->('restore backup.json -y', @restored)->{paths} }",
	    qr{upload-backup/(\S+)/0 upload-backup/\1/20000 restore-upload/\1/20001\z}, 'a local backup is uploaded in parts');
	is($in_directory->('restore /absent -y', @restored)->{paths}[-1], 'restore?file=%2Fabsent', 'the daemon reads any other');
	is($in_directory->('-c restore -f backup.json', @restored)->{paths}[-1], 'restore?file=backup.json', 'and that of the form with -c');
	is($in_directory->('restore backup.json -y', @restored, 'upload-backup' => [ 404, 'no route' ])->{paths}[-1],
	    'restore?file=backup.json', 'and so does an earlier release');

	like(client('nodes', health => done({ RaftAdvertise => 'o2:1' }), 'raft-status' => [ 200, { Leader => 'o1:1',
	    Members => [ { Address => 'o1:1', URI => 'http://o1', Connected => \1, LogIndex => 9 } ] } ])->{text},
	    qr/Node +Role.*\n +o1:1 +leader +yes/, 'nodes lists a raft group');
	is(client('nodes', health => done({ RaftAdvertise => q{}, ActiveNode => { Token => 'b' }, AvailableNodes =>
	    [ map { { Hostname => $_, Token => $_, AppVersion => '4.4.0', FirstSeenActive => 'T1' } } qw(a b) ] }))->{text},
	    "Node  Role     Version  Started\na     standby  4.4.0    T1\nb     active   4.4.0    T1\n", 'and the nodes of a shared backend');
};

subtest 'elections and foreign responses' => sub {
	my $n = 0;
	my %follower = map { $_ => sub { ++$n > 8 ? [ 200, '"OK"' ] : [ 404, '"Not leader"' ] } }
	    qw(leader-check routed-leader-check);
	is(client("-U '$url $url' -c clusters", %follower)->{exit}, 0, 'several addresses: waits for a leader');
	my $busy = [ 503, { Code => 'ERROR', Message => 'Busy: the raft group has no leader' } ];
	$n = 0;
	is(client('-c forget -i a', q{*} => sub { ++$n > 2 ? done() : $busy })->{exit}, 0, 'one address: too');
	local $ENV{ORCHESTRATOR_LEADER_WAIT} = 0;
	$n = -100;
	like(client("-U '$url $url' -c clusters", %follower)->{text}, qr/none was elected/, 'the wait ends');
	like(client("-U '$url $url' status", %follower, 'cluster-status' => [ 200, status('ok') ])->{text},
	    qr/no leader.*\nshop: /, 'status then shows the view of a follower');
	my $result = client('-c forget -i a', q{*} => [ 502, "\n<html>\n<title>Bad Gateway</title>" ]);
	like($result->{text}, qr/HTML page \("Bad Gateway"\).*whether it took effect\n\z/, 'the error page of a proxy');
	is(scalar @{ $result->{paths} }, 1, 'is no reason to repeat a change');
	like(client('-c clusters', q{*} => [ 302, q{} ])->{text}, qr/a redirect/, 'a redirect');
};

my $usage = client('--help')->{text};
my %known = map { $_ => 1 } $usage =~ /^  ([a-z][a-z-]*)/mg, $usage =~ /(?:^ |,) (--?[a-zA-Z][a-z-]*)/mg;

subtest 'help' => sub {
	my $examples = shell('. <(sed "\$d" "$CLIENT"); program=orchestrator-client; for c in ' . join(q{ }, grep { !/^-|^help$/ } keys %known)
	    . '; do (short=; show_help $c | tail -n 1); done')->{text};
	my $accepted = shell('. <(sed "\$d" "$CLIENT"); choose_api() { exit 0; }; run_status() { exit 0; };'
	    . ' orchestrator-client() { (main "$@"); }'
	    . "\n$examples");
	cmp_ok(scalar(() = $examples =~ /^  orchestrator-client /mg), '>', 140, 'each command has an example');
	is($accepted->{text}, q{}, 'which is accepted');
	is(client('-c relocate -h')->{text}, client('help relocate')->{text}, '-h with a command');
	unlike(client('help rebuild')->{text}, qr/[\s[]-d\b/, 'the donor is always called --from');
	like(client('help')->{text}, qr/^  recover .*\n  failover /m, 'the everyday help has recover before failover');
	like(client('help recovery')->{text}, qr/\AFailover and switchover:\n  recover /, 'a topic');
	my ($version) = shell("cat $top/configure.ac")->{text} =~ /AC_INIT\(\[orchestrator\], \[(.*?)\]/;
	is(client('--version')->{text}, "$version\n", '--version');
	is(shell(qq{. $top/contrib/bash-completion/orchestrator-client; COMP_WORDS=("\$CLIENT" $_->[0]);}
	    . 'COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _orchestrator_client; echo "${COMPREPLY[*]}"', %shop)->{text},
	    "$_->[1]\n", "completion of $_->[0]")
	    for [ 'swi', 'switchover' ], [ 'switchover s', 'shop' ], [ 'status --wa', '--watch' ];
};

# In prose, the name of the program may be followed by any word.
sub unknown_words {
	my ($file) = @_;
	open my $in, '<', $file or BAIL_OUT("$file: $!");
	my $text = do { local $/ = undef; <$in> } =~ s/"\s*\n\s*"//gr;
	close $in;
	my @lines = ($text =~ /orchestrator-client (-c [a-z][^\n`"|;]*)/g,
	    $file =~ /[.]md$/ ? $text =~ /(?:`|\$ |^)orchestrator-client ([a-z][^\n`|;]*)/mg : ());
	return map { "$file: $_" } grep { !$known{ s/slave/replica/r } && !$known{"-$_"} }
	    map { (/^(?:-c )?([a-z-]+)/, / (--?[a-zA-Z][a-z-]*)/g) } map { s/[.,] .*//r } @lines;
}

my @files;
find({ wanted => sub { push @files, $_ if /[.](?:md|c|def|js|yml)$/ }, no_chdir => 1 },
    map { "$top/$_" } qw(README.md doc src share/web contrib));
is_deeply([ map { unknown_words($_) } @files ], [], 'the manual and the messages name only existing commands and flags');

done_testing();
