package sim

import (
	"time"

	"cartwheel/store/node"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
)

// Store returns an [Open] that starts nodes of the reference store. configure, if not nil, sets
// the options that the simulation does not: N, R, W, intervals and limits. Writers share syncs
// (group commit), as in the daemon.
func Store(configure func(*node.Config)) Open {
	return func(s NodeEnv) (Process, error) {
		c := node.Config{Rand: s.Rand, ShareSyncs: true, NoTableStats: true, Yield: delayWokenWriter}
		if configure != nil {
			configure(&c)
		}

		c.ID, c.Members, c.ClusterName = s.ID, s.Members, s.ClusterName
		if len(s.Members) == 0 { // otherwise they have its address, or its first one
			c.Address = s.Address
		}
		for _, m := range s.Seeds {
			c.Seeds = append(c.Seeds, m.Address)
		}

		memtableBytes := c.MemtableSizeBytes
		c.Dir, c.FS, c.MemtableSizeBytes = s.Dir, s.FS, 0
		c.Disk = func(kv storage.KV) storage.KV { return s.Disk(withAutoFlush(kv, memtableBytes)) }
		clocks := pausingClocks{s}
		c.Clock, c.Now, c.AdmissionNow = clocks, clocks.monotonic, s.Now
		c.Peers = s.Peers
		c.Logger, c.OnDamage = s.Logger, s.RequestRestart
		c.OnDrain, c.OnMembers = s.OnDrain, s.OnMembers

		n, err := node.Open(c)
		if err != nil {
			return nil, err // a nil *node.Node must not become a Process
		}
		return n, nil
	}
}

// pausingClocks are the clocks of a node, which it cannot read while it is paused. Go's timers
// cannot be stopped, but the goroutine that one of them wakes stops as soon as it reads a clock,
// uses the disk or makes a call.
type pausingClocks struct{ seams NodeEnv }

// Now returns the wall time.
func (c pausingClocks) Now() time.Time {
	c.seams.AwaitResume()
	return c.seams.Clock.Now()
}

func (c pausingClocks) monotonic() time.Duration {
	c.seams.AwaitResume()
	return c.seams.Now()
}

// delayWokenWriter delays each writer that a shared sync wakes by a different amount. The Go
// scheduler would otherwise decide which of them runs first.
func delayWokenWriter(place int) { time.Sleep(time.Duration(place+1) * time.Nanosecond) }

// NewStore returns a cluster of reference store nodes, with the store's message size limit.
func NewStore(o Options, configure func(*node.Config)) (*Cluster, error) {
	o.Open = Store(configure)
	if o.Wire.MessageBytesMax == 0 {
		o.Wire.MessageBytesMax = rpc.MessageSizeBytesMax
	}
	o.Wire.MarkNotSent = rpc.NotSent
	// The size of a backup depends on compactions.
	o.Wire.UnhashedMethods = append([]string{storepb.Admin_Backup_FullMethodName}, o.Wire.UnhashedMethods...)
	return New(o)
}
