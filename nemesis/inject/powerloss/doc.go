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
package powerloss
