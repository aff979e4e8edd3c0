#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# check-config, secrets in the configuration, and mistakes on the command line.
use strict;
use warnings;
use lib ($ENV{top_srcdir} || '.') . '/t/lib';
use Daemon;
use HTTP::Tiny;
use JSON::PP qw(encode_json);
use MIME::Base64 qw(encode_base64);
use Test::More;

plan skip_all => Daemon::missing() if Daemon::missing();
my $home = Topology->folder;
my $dir = $home->dir;

# The output of the binary, followed by its exit status.
sub run {
	my ($config, @args) = @_;
	Topology::write_file("$dir/c.json", ref $config
	    ? encode_json({ ListenAddress => '127.0.0.1:3000', MySQLTopologyUser => 'orc', %$config }) : $config);
	my $output = Topology::output(Daemon::binary(), '-config', "$dir/c.json", @args);
	return $output . 'status ' . ($? >> 8);
}

sub check { my ($config, @flags) = @_; return run($config, qw(-c check-config), @flags) }

my %raft = (RaftEnabled => \1, RaftDataDir => $dir);
like(check({}, '-strict'), qr/failover of primaries is off.*Warnings: 0\nstatus 0/s, 'no warning');
like(check({ Nonsense => 1 }, '-strict'), qr/Warnings: 1\nstatus 1/, '-strict fails on a warning');
for ([ { ListenAddress => ':3000' }, 'list those hosts, as in "TrustedAddresses": ["10.0.0.0/8"]' ],
    [ { ListenAddress => ':3000', AuthenticationMethod => 'proxy', PowerAuthUsers => ['dba'] }, 'a proxy on another host are refused' ],
    [ { RecoverMasterClusterFilter => ['*'] }, 'did you mean RecoverMasterClusterFilters' ],
    [ { MySQLTopologyUser => undef }, 'MySQLTopologyUser is not set' ],
    [ { DiscoverySeeds => ['db1:3306, db2:3306'] }, 'give each server a string of its own' ],
    [ { DiscoverySeeds => [ 'db1', 'db2:0' ] }, '"db2:0" is ignored: invalid port' ],
    [ { GraphiteAddr => 'tcp://g:2003', GraphitePath => 'p' }, 'GraphiteAddr must be HOST:PORT' ],
    [ { PostFailoverProcesses => ['a {succesorHost}'] }, '{succesorHost} is not replaced (did you mean {successorHost}?)' ],
    [ { FenceProcesses => ['a {failed_host}'] }, 'did you mean {failedHost}' ],
    [ { PreFailoverProcesses => ['a {newMaster}'] }, 'unknown placeholder {newMaster}' ],
    [ { "a\e[2J\nb" => 1 }, 'unknown key a?[2J b' ],
    [ { HTTPAuthPassword => 'x' }, 'HTTPAuthPassword has no effect' ],
    [ { AuthenticationMethod => 'basic', HTTPAuthUser => 'u' }, 'HTTPAuthPassword is empty' ],
    [ { AuthenticationMethod => 'proxy', PowerAuthGroups => ['dba'] }, 'PowerAuthGroups has no effect' ],
    [ { UseMutualTLS => \1 }, 'UseMutualTLS has no effect' ],
    [ { RaftNodes => ['a'] }, 'RaftNodes has no effect' ],
    [ { MySQLReplicationPassword => 'p' }, 'MySQLReplicationPassword has no effect' ],
    [ { MySQLReplicationUser => 'u', ReplicationCredentialsQuery => 'q' }, 'MySQLReplicationUser has no effect' ],
    [ \%raft, 'RaftSecret is empty' ],
    [ { %raft, RaftSecret => 's', RaftNodes => [qw(a b c)] }, 'RaftBind is not set' ]) {
	my ($config, $warning) = @$_;
	like(check($config), qr/^Warning: [^\n]*\Q$warning\E.*Warnings: 1\nstatus 0/ms, $warning);
}
like(check({ ListenAddress => ':3000', TrustedAddresses => $_ }), qr/Warnings: 0/, "TrustedAddresses: @{$_}")
    for [], [qw(10.0.0.0/8 10.1.2.3 fd00::/8 ::ffff:10.0.0.1 http://orc.example.com https://orc:3000/)];
like(check({ TrustedAddresses => [$_] }), qr/TrustedAddresses: "\Q$_\E" is not an IP address.*status 1/s, "TrustedAddresses refuses \"$_\"")
    for q{}, '10.0.0.1, 10.0.0.2', qw(* ops1.example.com 10.0.0.0/33 10.0.0.0/ 10.0.0/8 10.0.0.0/255.0.0.0 10.0.0.1:3000 ::/129 http://);
like(check({ PostFailoverProcesses => [q(awk '{print}' ${myFile} {a,b} {failedHost} {slaveHosts} | jq '{host}')] }),
    qr/Warnings: 0/, 'other braces in a hook');
like(check({ PreFailoverProcesses => ['a'] }, '-strict'),
    qr/^Note: [^\n]*killed after 120 seconds[^\n]*set ProcessesTimeoutSeconds.*status 0/ms, 'the default hook timeout');
unlike(check($_), qr/ProcessesTimeoutSeconds/, 'no note without such a hook, or with the key')
    for {}, { PreFailoverProcesses => ['a'], ProcessesTimeoutSeconds => 120 };
like(check({ RecoveryPollSeconds => 1 }), qr/RecoveryPollSeconds is obsolete.*Warnings: 0/s, 'an obsolete key');
Topology::write_file("$dir/my.cnf", "[client]\npassword=x\n");
like(check({ MySQLTopologyUser => undef, MySQLTopologyCredentialsConfigFile => "$dir/my.cnf" }),
    qr/my.cnf does not set user/, 'a credentials file without user');
like(check({ MySQLTopologyCredentialsConfigFile => "$dir/my.cnf" }), qr/Warnings: 0/,
    'the user from the configuration, the password from the file');
like(run({ RaftNodes => [qw(a b)] }, qw(-c dump-config)), qr/^  "RaftNodes": \[\n    "a",\n    "b"\n  \],$/m,
    'dump-config prints one value per line');
like(run({ FenceProcesses => ['a >> b &'] }, qw(-c dump-config)), qr/"a >> b &"/, 'and hooks as they were typed');
like(run({ SQLite3DataFile => "file://$dir/a%20b.db?nolock=1" }, qw(-c disable-global-recoveries)),
    qr/parameters of the URI are ignored.*status 0/s, 'a SQLite URI');
ok(-s "$dir/a b.db", 'names the file of its path');
like(check({ MySQLTopologyUser => 'orc ' }), qr/ends with a space/, 'a space in the user name');
like(check(qq(\xef\xbb\xbf{"InstancePollSeconds": 5})), qr/is valid/, 'a byte order mark');
for ([ "{\n// a\n}", 'line 2, column 1: comments are not allowed' ], [ '# a', 'comments are not allowed' ],
    [ '{"Debug": true /* a */}', 'comments are not allowed' ], [ '{} // a', 'comments are not allowed' ],
    [ '{"URLPrefix": "\u0000"}', 'must not contain a NUL' ], [ qq({"URLPrefix": "a\0"}), 'contains a NUL byte' ],
    [ "\xff\xfe{\0}\0", 'encoded in UTF-16' ], [ "{'Debug': true}", 'straight double quotes' ],
    [ '{"Debug": True}', 'invalid value' ], [ '{"InstancePollSeconds": 5.0}', 'with a decimal point' ],
    [ "\n", 'the file is empty' ]) {
	my ($text, $error) = @$_;
	like(check($text), qr/\Q$error\E.*status 1/s, $error);
}
like(check({ %raft, RaftNodes => ['a:0'] }), qr/RaftNodes: .*port.*status 1/s, 'a bad address');
like(run({ Nonsense => 1 }, qw(-c dump-config)), qr/unknown key Nonsense/, 'dump-config warns too');

local $ENV{ORC_T_EMPTY} = '';
like(check({ $_ => '${ORC_T_UNSET}' }), qr/$_: environment variable ORC_T_UNSET is not set/,
    "$_ is expanded") for qw(MySQLTopologyPassword MySQLOrchestratorPassword HTTPAuthPassword
    RaftSecret ConsulAclToken MySQLReplicationPassword);
like(check({ $_ => '${ORC_T_EMPTY}' }), qr/$_: .*is empty\nstatus 1/, "$_ from an empty variable")
    for qw(HTTPAuthPassword RaftSecret);

like(check(qq({"InstancePollSeconds": 5,\n})), qr/line 2, column 1: remove the comma/, 'a trailing comma');
for my $text ('{"RaftSecret": hunter}', '{"RaftSecret": "hunter\q"}', qq({"RaftSecret": "hunter\n"}),
    '{"RaftSecret" "hunter"}') {
	like(check($text), qr/\A(?!.*hunter).*line \d.*status 1/s, 'a syntax error quotes no secret');
}

subtest 'option files are read as my_print_defaults reads them' => sub {
	my $reference = Topology::find_program('my_print_defaults') or plan skip_all => 'no MariaDB';
	mkdir "$dir/conf.d";
	Topology::write_file("$dir/conf.d/$_", "[client]\nuser=$_\n") for qw(a.cnf b.cnf c.txt);
	for my $line (q(user='a b'), 'user=a;b', 'user = a # c', q(user="a#b" # c), q(user=a\sb\\\\c\q),
	    q(user="a'b"), q(user=a"b#c"d), q(user="a), "user=a\r", "host=h\nuser=a\n[mysql]\nuser=b",
	    "user=x\n!include $dir/conf.d/a.cnf", "user=x\n!includedir $dir/conf.d") {
		Topology::write_file("$dir/my.cnf", "[client]\n$line\n");
		my ($expected) = reverse Topology::output($reference, "--defaults-file=$dir/my.cnf",
		    'client') =~ /^--user=(.*)$/mg;
		my ($json) = run({ MySQLTopologyCredentialsConfigFile => "$dir/my.cnf" },
		    qw(-c dump-config)) =~ /^(\{.*\})$/ms;
		is(JSON::PP::decode_json($json)->{MySQLTopologyUser}, $expected, "user is $expected");
	}
	Topology::write_file("$dir/my.cnf", "!include $dir/my.cnf\n");
	like(check({ MySQLTopologyCredentialsConfigFile => "$dir/my.cnf" }), qr/!include loop/, 'a loop');
};

like(run({}, qw(-c topolgy)), qr/\A[^\n]*Did you mean topology\?[^\n]*\nstatus 1/, 'a misspelt command');
like(run({}), qr/Add "http".*status 1/s, 'no command');
like(run({}, qw(-c replication-analysis -snapshot /dev/zero)), qr/larger than.*status 1/s, 'an endless snapshot');
Topology::write_file("$dir/objects.json", '[' . '{},' x 1_000_000 . '{}]');
like(run({}, qw(-c replication-analysis -snapshot), "$dir/objects.json"),
    qr/more than 1000000 JSON objects.*status 1/s, 'a snapshot with too many objects');

subtest 'the daemon' => sub {
	local $ENV{ORC_T_PASSWORD} = 'real';
	my $d = Daemon->new(RaftNodes => ['a']);
	like($d->log, qr/WARNING configuration: RaftNodes has no effect/, 'logs the warnings');
	like($d->client(qw(-c topolgy)), qr/Did you mean topology\?/, 'the client suggests a command');
	for my $query (qw(dryrun=true DRY-RUN=1 dri-run dry-rnu=true noop=true a=b?dry-run=true
	    dry-run=%zz), join('&', 1 .. 30) . '&dry-run=true') {
		like(scalar($d->get("/api/disable-global-recoveries?$query"))->{Message},
		    qr/Nothing was changed/, substr $query, 0, 30);
	}
	$d->stop;
	$d->configure(AuthenticationMethod => 'basic', HTTPAuthUser => 'dba',
	    HTTPAuthPassword => '${ORC_T_PASSWORD}');
	$d->{url} =~ s{//}{//dba:real@};
	$d->start;
	is_deeply(scalar($d->get('/api/headers'))->{Authorization}, ['********'], 'headers masks the login');
	is(HTTP::Tiny->new->get("http://127.0.0.1:$d->{port}/api/clusters", { headers => {
	    Authorization => 'Basic ' . encode_base64('dba:${ORC_T_PASSWORD}', '') } })->{status},
	    401, 'the name of the variable is no password');
};
like(run({ "a\e[2Jb" => 1 }, qw(-c dump-config)), qr/unknown key a\?\[2Jb/, 'the log has no escape bytes');

done_testing;
