#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# client.conf and client-login.conf as editors and people save them. A copy of the client
# reads them from the test's directory, and a stand-in for curl records what it would send.
use strict;
use warnings;
use lib "$ENV{top_srcdir}/t/lib";
use Encode qw(encode);
use List::Util qw(pairs);
use Test::More;
use Topology;

plan skip_all => 'no jq' if !Topology::find_program('jq');
delete local @ENV{ grep { /^ORCHESTRATOR_(?!TEST)/ } keys %ENV };

my $home = Topology->folder;
my $dir = $home->dir;
Topology::write_file("$dir/client", Topology::read_file("$ENV{top_srcdir}/src/client/orchestrator-client") =~ s{/etc/orchestrator/}{$dir/}gr);
Topology::write_file("$dir/curl", <<"END");
#!/bin/sh
for word; do
	case \$word in /dev/fd/*) cat "\$word" ;; -) cat ;; *) echo "\$word" ;; esac
done > $dir/request
exit 7
END
chmod 0755, "$dir/curl" or BAIL_OUT("chmod: $!");
local $ENV{PATH} = "$dir:$ENV{PATH}";
local $ENV{ORCHESTRATOR_LEADER_WAIT} = 0;

# The output of the client, and its request.
sub request_with {
	my ($change, @arguments) = @_;
	Topology::write_file("$dir/client.conf", $change->("ORCHESTRATOR_API=http://127.0.0.1:1\n"));
	Topology::write_file("$dir/client-login.conf", $change->("ORCHESTRATOR_AUTH_USER=admin\nORCHESTRATOR_AUTH_PASSWORD=a b=#c\n"));
	Topology::write_file("$dir/request", q{});
	my $output = Topology::output('bash', "$dir/client", @arguments ? @arguments : qw(-c clusters));
	return $output =~ s/^client\[\d+\]//gmr . Topology::read_file("$dir/request");
}

my $expected = request_with(sub { shift });
like($expected, qr{(?=.*admin:a b=#c")(?=.*http://127[.]0[.]0[.]1:1/api/clusters)}s, 'the installed address and login are used');
for my $variant (pairs
    CRLF => sub { shift =~ s/\n/\r\n/gr },
    'a byte order mark' => sub { "\xef\xbb\xbf" . shift },
    CR => sub { shift =~ tr/\n/\r/r },
    'a comment after each quoted value' => sub { shift =~ s/=(.*)/="$1" # since "May"/gr },
    export => sub { shift =~ s/^/export /gmr },
    spaces => sub { shift =~ s/^(\w+)=(.*)/ $1 = $2 \t/gmr },
    'a comment after the address and the user' => sub { shift =~ s/((?:API|USER)=.*)/$1  # ours/gr },
    quotes => sub { shift =~ s/=(.*)/="$1"/gr },
    'a comment, and no last newline' => sub { "# Our nodes\n\n" . shift =~ s/\n\z//r }) {
	is(request_with($variant->[1]), $expected, $variant->[0]);
}
for my $case (
    [ 'another line', sub { "API: here\n" . shift }, qr/client[.]conf, line 1: the line is ignored/ ],
    [ 'a misspelled name', sub { shift =~ s/PASSWORD/PASWORD/r }, qr/login[.]conf, line 2: ORCHESTRATOR_AUTH_PASWORD is ignored/ ],
    [ 'a variable that the file cannot set', sub { "ORCHESTRATOR_TOKEN=a\n" . shift }, qr/line 1: ORCHESTRATOR_TOKEN is ignored/ ],
    [ 'a comment after a password without quotes', sub { shift =~ s/(#c)/$1 # since May/r }, qr/line 2: .* Put the password in quotes/ ],
    [ 'an unclosed quote', sub { shift =~ s/=admin/="admin/r }, qr/line 1: ORCHESTRATOR_AUTH_USER begins with a quote/ ],
    [ 'a no-break space', sub { shift =~ s/admin/admin\xc2\xa0/r }, qr/line 1: ORCHESTRATOR_AUTH_USER contains a no-break space/ ],
    [ 'UTF-16', sub { encode('UTF-16LE', "\x{feff}" . shift) }, qr/client[.]conf: the file is encoded in UTF-16[^\n]*\n?\z/ ]) {
	like(request_with($case->[1]), $case->[2], "$case->[0] is reported");
}
like(request_with(sub { shift }, qw(-c search -i), 'a b' x 20_000), qr/=(?:a%20b){20000}$/m, 'a long operand is encoded whole');
unlink "$dir/client.conf";
mkdir "$dir/client.conf";
like(Topology::output('bash', "$dir/client", qw(-c clusters)), qr/client[.]conf is ignored/, 'an unreadable file is named');

done_testing();
