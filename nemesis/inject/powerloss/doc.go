// Package powerloss manages a node's disk, ext4 on a loop device, and simulates power loss on it.
//
// A power loss shuts the file system down without writing its journal, and the rest is ext4's own
// recovery. To tear writes, the package only does early what the kernel may do at any time: it
// writes some dirty pages, or some of their sectors, and usually commits the journal. Linux
// guarantees no order for unsynced data, because data=ordered only writes new blocks before their
// metadata (https://docs.kernel.org/admin-guide/ext4.html#data-mode). And a disk may write only
// some sectors of a page (https://www.postgresql.org/docs/15/wal-reliability.html).
//
// Two canaries verify the fault. One is written just before the power loss and is not synced, so it
// must be gone afterwards. The other was synced earlier, and must be intact. The store sees
// neither.
//
// [Serve] runs in a container that may mount, can open no device but loop devices, and has an empty
// volume at /disk. It needs the programs mkfs.ext4 and mount to make the disk, and none afterwards.
//
// # What survives
//
// The file system is in a sparse file on the Docker Engine's disk, and starts with the files that
// the image has in the data directory. Writes beyond 64 GiB fail with ENOSPC. Synced data is always
// kept. Without a sync:
//
//   - An overwritten file has its old contents. With torn writes, each sector is old or new.
//   - An append is gone. With torn writes, it is cut short, or some of its sectors are zeros.
//   - A new file is gone or empty. With torn writes, it may also be cut short, or partly zeros.
//   - A renamed file has its old name. With torn writes, it has either name.
//
// Before a node loses power, the run examines the files that it has written under load. The run is
// unknown if a file outside of the data directory has keys of the load and is not named like a log
// or a backup, or if no file in the data directory looks more like records than those outside it.
// The verdict mentions writes with O_DIRECT or sync_file_range if they are noticed.
package powerloss
