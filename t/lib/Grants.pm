# SPDX-License-Identifier: Apache-2.0
#
# Grants: the account that doc/install.md documents. Test servers get exactly
# these privileges, so the manual and the tests cannot drift apart.
#
#	Grants::statements('mysql', '8.4', $password);		# all of them
#	Grants::statements('mysql', '8.4', $password, 'Monitoring');
package Grants;

use strict;
use warnings;

use Cwd qw(abs_path);
use File::Basename qw(dirname);

my $PAGE = dirname(abs_path(__FILE__)) . '/../../doc/install.md';

# Whether a comment such as "-- MySQL 8.0 and later:" includes the server.
sub applies {
	my ($comment, $flavour, $version) = @_;
	my ($name, $major, $minor, $later) = $comment
	    =~ /^-- (MySQL|MariaDB)(?: (\d+)\.(\d+)( and later)?)?:$/
	    or die "grants: cannot read \"$comment\" in $PAGE\n";
	return 0 if lc $name ne $flavour;
	return 1 if !defined $major;
	my @own = split /\./, $version;
	my $order = $own[0] <=> $major || $own[1] <=> $minor;
	return $later ? $order >= 0 : $order == 0;
}

# One statement per line, from the named subsections, or from all.
sub statements {
	my ($flavour, $version, $password, @headings) = @_;
	open my $file, '<', $PAGE or die "grants: $PAGE: $!\n";
	my $page = do { local $/ = undef; <$file> };
	close $file;
	my ($section) = $page =~ /^## Accounts.*?\n(.*?)^## /ms;
	my $sql = '';
	while ($section =~ /^### (\N+).*?^```sql\n(.*?)^```/msg) {
		my ($heading, $block) = ($1, $2);
		next if @headings && !grep { $_ eq $heading } @headings;
		my $wanted = 1;
		for my $line (split /\n/, $block =~ s/\n +/ /gr) {
			if ($line =~ /^--/) {
				$wanted = applies($line, $flavour, $version);
			} elsif ($wanted) {
				$sql .= "$line\n";
			}
		}
	}
	die "grants: no statements in $PAGE\n" if $sql eq '';
	return $sql =~ s/IDENTIFIED BY '\.\.\.'/IDENTIFIED BY '$password'/r;
}

1;
