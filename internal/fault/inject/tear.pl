# Writes a random part of the unsynced data of some files to their disk, as the kernel's writeback
# may have done when the power fails. Nothing may write to the files meanwhile.
#   tear.pl SEED IMAGE MACHINE   reads names that end with NUL; prints the bytes unsynced and kept
# It only ever writes what the page cache holds, to where the kernel would write it. So synced data
# is safe, and to overlook unsynced data only means that it is lost.
use strict;
my ($seed, $image, $machine) = @ARGV;
my ($sector, $page, $chunk, $unitsMax) = (512, 4096, 1 << 18, 100_000);
my $sync_file_range = { x86_64 => 277, aarch64 => 84 }->{$machine};
open my $disk, '+<:raw', $image or die "$image: $!\n";
srand $seed;

sub smaller { $_[0] < $_[1] ? $_[0] : $_[1] }

# fetch pads with zeros, as the kernel does after the end of a file.
sub fetch {
	my ($file, $at, $size) = @_;
	sysseek $file, $at, 0 and defined sysread $file, my $data, $size or die "read: $!\n";
	return pack "a$size", $data;
}

# extents returns [offset, offset on the disk, length, flags] for each extent, without a sync.
# FS_IOC_FIEMAP is in the kernel's Documentation/filesystems/fiemap.rst.
sub extents {
	my ($file, $max) = (shift, 4096);
	my $map = pack "Q Q L L L L x" . 56 * $max, 0, ~0, 0, 0, $max, 0;
	ioctl $file, 0xC020660B, $map or die "map a file: $!\n";
	return map { [unpack "Q3 x16 L", substr $map, 32 + 56 * $_, 56] }
		0 .. unpack("x20 L", $map) - 1;
}

# unsynced returns [offset, size, offset on the disk] for each part that differs from the disk.
# These are sectors, or pages without an offset on the disk if ext4 has yet to record their block.
sub unsynced {
	my ($file, @units) = @_;
	for (extents $file) {
		my ($start, $physical, $length, $flags) = @$_;
		my ($from, $to) = ($start, smaller($start + $length, -s $file));
		my $written = $flags <= 1; # no flag but FIEMAP_EXTENT_LAST
		if (!$written) {           # SEEK_DATA and SEEK_HOLE skip space that is only reserved
			$from = sysseek $file, $from, 3 or next;
			$to = smaller($to, sysseek $file, $from, 4);
		}
		my $size = $written ? $sector : $page;
		for (my $at = $from + 0; $at < $to && @units < $unitsMax; $at += $chunk) {
			my $n = smaller($chunk, $size * int(($to - $at + $size - 1) / $size));
			my ($new, $place) = (fetch($file, $at, $n), $physical + $at - $start);
			my $old = $written ? fetch($disk, $place, $n) : "\0" x $n;
			for (my $i = $new eq $old ? $n : 0; $i < $n; $i += $size) {
				next if substr($new, $i, $size) eq substr($old, $i, $size);
				push @units, [$at + $i, $size, $written ? $place + $i : undef];
			}
		}
	}
	return @units;
}

my ($unsynced, $kept) = (0, 0);
$/ = "\0";
while (my $name = <STDIN>) {
	chomp $name;
	open my $file, '<:raw', $name or die "$name: $!\n";
	my @units = unsynced $file or next;
	$unsynced += $_->[1] for @units;
	# Writeback usually goes through a file in order, but neither it nor the disk has to.
	@units = rand(3) < 2 ? @units[0 .. int(rand(@units + 1)) - 1] : grep { rand(2) < 1 } @units;
	for (@units) {
		my ($at, $size, $place) = @$_;
		if (defined $place) {
			sysseek $disk, $place, 0 and $size == syswrite $disk, fetch($file, $at, $size)
				or die "write a sector of $name: $!\n";
		} else { # the kernel writes the page, and waits for it
			next if !$sync_file_range;
			syscall($sync_file_range, fileno $file, $at + 0, $size + 0, 7) == 0
				or die "write a page of $name: $!\n";
		}
		$kept += $size;
	}
}
print "$unsynced $kept\n";
