#!/usr/bin/env perl
# SPDX-License-Identifier: Apache-2.0
#
# The generated pages of the manual are current, and its links lead somewhere.
use strict;
use warnings;
use File::Basename qw(dirname);
use File::Compare qw(compare);
use File::Temp qw(tempdir);
use Test::More;

my $top = $ENV{top_srcdir};
my $fresh = tempdir(CLEANUP => 1);

sub slurp {
	my ($path) = @_;
	open my $in, '<', $path or return '';
	local $/ = undef;
	my $text = <$in>;
	close $in or die "$path: $!\n";
	return $text;
}

sub is_broken {
	my ($page, $link) = @_;
	my ($file, $anchor) = split /#/, $link;
	my $path = $file ? dirname($page) . "/$file" : $page;
	return !-e $path || $anchor && !grep {
		$anchor eq lc =~ s/[^\w -]//gr =~ tr/ /-/r
	} slurp($path) =~ /^#+ (.*)/mg;
}

is(system('perl', "$top/contrib/make-reference", "$ENV{top_builddir}/orchestrator",
    $fresh), 0, 'the reference is generated');
for my $name (map { s{^\Q$fresh\E/}{}r } glob "$fresh/*.[15] $fresh/reference/*") {
	is(compare("$fresh/$name", "$top/doc/$name"), 0, "doc/$name is current")
	    or diag('Run contrib/make-reference');
}
for my $page (glob "$top/README.md $top/doc/*.md $top/doc/reference/*.md") {
	is_deeply([ grep { is_broken($page, $_) } slurp($page) =~ /\]\((?!https?:)([^)]+)\)/g ],
	    [], 'links of ' . $page =~ s{^\Q$top\E/}{}r);
}
my $index = slurp("$top/README.md");
is_deeply([ grep { index($index, s{^\Q$top\E/}{(}r) < 0 } glob "$top/doc/*.md" ], [],
    'the README lists every page');
done_testing();
