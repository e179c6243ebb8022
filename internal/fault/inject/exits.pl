# Reports the processes of a store that fail, until its input ends. It runs in the store's PID
# namespace, and turns on process accounting for that namespace alone (acct(2), kernel/acct.c).
# It prints "ready", and then for each process its wait status, its age in 1/100 s, and its name.
use strict;
use POSIX ();
$| = 1;
my ($file, $size) = ('/tmp/exits', 64);
my $acct = { x86_64 => 163, aarch64 => 89 }->{ (POSIX::uname)[4] } or die "unknown architecture\n";
open my $records, '+>:raw', $file or die "$file: $!\n";
syscall($acct, $file) == 0 or die "process accounting: $!\n";
system 'true';
my $record;
sysread($records, $record, $size) == $size && unpack('x C', $record) == 3
	or die "the kernel lacks version 3 of process accounting\n";
print "ready\n";

my %parents; # of the processes that have just ended

# below reports whether a process descends from the first one. Health checks and hooks do not.
sub below {
	my $pid = shift;
	for (1 .. 100) {
		return $pid if $pid <= 1;
		my $stat;
		$pid = $parents{$pid}
			// (open($stat, '<', "/proc/$pid/stat") && <$stat> =~ /.*\) . (\d+)/ && $1);
	}
	return 0;
}

until (select my $input = "\1", undef, undef, 0.02) {
	my @ended; # status, pid, parent, age and name, from struct acct_v3 in acct(5)
	push @ended, [unpack 'x4 L x8 L L x4 f x16 Z16', $record] while sysread $records, $record, $size;
	%parents = map { $_->[1] => $_->[2] } @ended;
	for (grep { $_->[0] && below $_->[2] } @ended) {
		printf "%d %d %s\n", $_->[0], $_->[3], $_->[4] =~ s/[^!-~]/_/gr || '_';
	}
}
