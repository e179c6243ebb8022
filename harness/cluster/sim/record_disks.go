package sim

import (
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/diskrecord"
	"cartwheel/internal/optional"
	"cartwheel/store"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

var _ optional.DiskRecorder = (*Cluster)(nil)

// A diskRecorder builds the record of a cluster's disks.
type diskRecorder struct {
	mu        sync.Mutex // held while disks are read, which takes no virtual time
	record    diskrecord.Record
	positions map[diskrecord.Version]int // in record.Versions

	// An intervention changes several disks at one instant, and each is read only once for that.
	readAt time.Time
	read   map[*machine]diskrecord.Disk
}

// readDisk returns what a machine's disk holds now. The caller holds r.mu.
func (r *diskRecorder) readDisk(v *machine) diskrecord.Disk {
	if now := time.Now(); r.read == nil || !now.Equal(r.readAt) {
		r.readAt, r.read = now, map[*machine]diskrecord.Disk{}
	}
	if d, known := r.read[v]; known {
		return d
	}

	contents := v.disk.Contents(dataDir)
	d := diskrecord.Disk{Node: v.id, Versions: r.positionsOf(contents.Copies), Fenced: r.positionsOf(contents.Fenced)}
	if h := contents.Layouts; h.Joined() {
		d.Layout, d.Swept = h.Newest().Number, h.Swept()
	}

	r.read[v] = d
	return d
}

func (r *diskRecorder) positionsOf(copies []storage.Hint) (positions []int) {
	for _, c := range copies {
		for _, v := range c.Set.Versions {
			sibling := harness.Sibling{Value: string(v.Value), Tombstone: v.Tombstone, Write: v.WriteID.String()}
			positions = append(positions, r.positionOf(diskrecord.Version{Key: string(c.Key), Sibling: sibling}))
		}
	}
	return positions
}

func (r *diskRecorder) positionOf(v diskrecord.Version) int {
	if r.positions == nil {
		r.positions = map[diskrecord.Version]int{}
	}
	if _, known := r.positions[v]; !known {
		r.positions[v] = len(r.record.Versions)
		r.record.Versions = append(r.record.Versions, v)
	}
	return r.positions[v]
}

// machinesInUse returns the machines whose disks belong to the cluster.
func (c *Cluster) machinesInUse() (all []*machine) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, n := range slices.Concat(c.ids, c.added) {
		if v := c.nodes[n]; v != nil && !v.released.Load() {
			all = append(all, v)
		}
	}
	return all
}

// recordDiskChange is called before a fault changes the files of a machine, and returns the
// function to call afterwards.
func (c *Cluster) recordDiskChange(v *machine) (changed func()) { return c.beginDiskChange(v, "") }

// RecordDecision is called before the operator answers a fenced node, and returns the function to
// call afterwards.
func (c *Cluster) RecordDecision(n harness.NodeID, answer string) (answered func()) {
	_, v, err := c.findMachine(n)
	if err != nil {
		return func() {}
	}
	return c.beginDiskChange(v, answer)
}

func (c *Cluster) beginDiskChange(v *machine, answer string) (end func()) {
	if v.released.Load() {
		return func() {}
	}

	r, all := &c.disks, c.machinesInUse()
	r.mu.Lock()
	defer r.mu.Unlock()

	change := diskrecord.Change{Answer: answer, Before: r.readDisk(v)}
	for _, other := range all {
		if other != v {
			change.Others = append(change.Others, r.readDisk(other))
		}
	}

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()

		delete(r.read, v)
		change.After = r.readDisk(v)
		r.record.Changes = append(r.record.Changes, change)
	}
}

// ReleaseDisk notes that a node has left, and that its disk no longer belongs to the cluster.
func (c *Cluster) ReleaseDisk(n harness.NodeID) {
	if _, v, err := c.findMachine(n); err == nil {
		v.released.Store(true)
	}
}

// DiskRecord returns what the disks held at each change, as JSON for the history. After
// interventions it also has the size of each key's largest record. Without either it is nil.
func (c *Cluster) DiskRecord() []byte {
	all := c.machinesInUse()
	c.disks.mu.Lock()
	defer c.disks.mu.Unlock()

	record := c.disks.record
	if slices.ContainsFunc(all, func(v *machine) bool { return len(v.backups) > 1 }) {
		record.Sizes = recordSizes(all)
	} else if len(record.Changes) == 0 {
		return nil
	}
	return record.Encode()
}

// recordSizes returns the size of the largest record of each key, in the order of the keys.
func recordSizes(all []*machine) (sizes []diskrecord.Size) {
	longest := map[store.Key]version.Vector{}
	for _, v := range all {
		for _, c := range v.disk.Contents(dataDir).Copies {
			if len(c.Set.Vector) > len(longest[c.Key]) {
				longest[c.Key] = c.Set.Vector
			}
		}
	}

	for _, key := range slices.Sorted(maps.Keys(longest)) {
		nodes := map[uint64]bool{}
		for _, entry := range longest[key] {
			nodes[entry.Node] = true
		}
		sizes = append(sizes, diskrecord.Size{Key: string(key), Stored: len(longest[key]), Nodes: len(nodes)})
	}
	return sizes
}
