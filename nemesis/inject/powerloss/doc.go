// Package powerloss manages a node's disk, ext4 on a loop device, and simulates power loss on it.
//
// [Serve] runs in a container that may mount, can open no device but loop devices, and has an empty
// volume at /disk. It needs the programs mkfs.ext4 and mount to make the disk, and none afterwards.
package powerloss
