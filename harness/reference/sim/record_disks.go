package sim

import (
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/diskrecord"
	"cartwheel/harness/optional"
	"cartwheel/harness/reference/sim/disk"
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

	// These hints no longer count as copies; see noteDeliveredHints.
	delivered map[hintedVersion]bool

	// An intervention changes several disks at one instant, and each is read only once for that.
	readAt time.Time
	read   map[*machine]disk.Contents
}

// A hintedVersion is a version that one node keeps for another.
type hintedVersion struct {
	holder, target harness.NodeID
	key            store.Key
	dot            version.Dot
}

// contentsOf returns what a machine's disk holds now. The caller holds r.mu.
func (r *diskRecorder) contentsOf(v *machine) disk.Contents {
	if now := time.Now(); r.read == nil || !now.Equal(r.readAt) {
		r.readAt, r.read = now, map[*machine]disk.Contents{}
	}
	if _, known := r.read[v]; !known {
		r.read[v] = v.disk.Contents(dataDir)
	}
	return r.read[v]
}

// describeDisk returns the contents of a node's disk as the record has them.
func (r *diskRecorder) describeDisk(n harness.NodeID, contents disk.Contents) diskrecord.Disk {
	d := diskrecord.Disk{Node: n}
	d.Versions, d.Fenced = r.positionsOf(n, contents.Copies), r.positionsOf(n, contents.Fenced)
	if h := contents.Layouts; h.Joined() {
		d.Layout, d.Swept = h.Newest().Number, h.Swept()
	}
	return d
}

// noteDeliveredHints finds the hints that their target already has, before its disk is changed. Its
// acknowledgement may be in flight, and the holder is right to delete the hint when that arrives.
func (r *diskRecorder) noteDeliveredHints(holder, target harness.NodeID, held, targetCopies []storage.Hint) {
	if r.delivered == nil {
		r.delivered = map[hintedVersion]bool{}
	}

	for _, hint := range held {
		includesHint := func(c storage.Hint) bool { return c.Key == hint.Key && c.Set.Vector.Includes(hint.Set.Vector) }
		if harness.NodeID(hint.Target) != target || !slices.ContainsFunc(targetCopies, includesHint) {
			continue
		}

		for _, v := range hint.Set.Versions {
			r.delivered[hintedVersion{holder, target, hint.Key, v.Dot}] = true
		}
	}
}

func (r *diskRecorder) positionsOf(holder harness.NodeID, copies []storage.Hint) (positions []int) {
	for _, c := range copies {
		for _, v := range c.Set.Versions {
			if r.delivered[hintedVersion{holder, harness.NodeID(c.Target), c.Key, v.Dot}] {
				continue
			}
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

	change := diskrecord.Change{Answer: answer, Before: r.describeDisk(v.id, r.contentsOf(v))}
	for _, other := range all {
		if other != v {
			r.noteDeliveredHints(other.id, v.id, r.contentsOf(other).Copies, r.contentsOf(v).Copies)
			change.Others = append(change.Others, r.describeDisk(other.id, r.contentsOf(other)))
		}
	}

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()

		delete(r.read, v)
		change.After = r.describeDisk(v.id, r.contentsOf(v))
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
