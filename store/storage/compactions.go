package storage

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// A scheduler runs one compaction at a time, and none once a table is damaged. A compaction that
// reads a damaged table fails, and the engine would retry it at once, forever.
type scheduler struct {
	pebble.CompactionScheduler
	damaged *atomic.Bool
}

// newScheduler avoids Pebble's default scheduler. That one polls ten times a second for further
// compactions, and its goroutine leaks if the engine fails to open.
func newScheduler(damaged *atomic.Bool) *scheduler {
	return &scheduler{pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(), damaged}
}

// Register is called when the engine opens.
func (s *scheduler) Register(goroutines int, db pebble.DBForCompaction) {
	s.CompactionScheduler.Register(goroutines, guardedDB{db, s.damaged})
}

// TrySchedule reports whether a compaction may run now.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if s.damaged.Load() {
		return false, nil
	}
	return s.CompactionScheduler.TrySchedule()
}

// A guardedDB hides the engine's pending compactions from the scheduler once a table is damaged.
type guardedDB struct {
	pebble.DBForCompaction
	damaged *atomic.Bool
}

// GetWaitingCompaction returns the next compaction.
func (w guardedDB) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	if w.damaged.Load() {
		return false, pebble.WaitingCompaction{}
	}
	return w.DBForCompaction.GetWaitingCompaction()
}

// sublevelsMax is the number of sublevels in level 0 at which writes stall. It is Pebble's
// default.
const sublevelsMax = 12

// awaitRoom stalls a write while compactions are far behind. Pebble's own stall would last forever
// once a damaged table has stopped compactions. The node could then not even restart, which is how
// it repairs the damage.
func (k *pebbleKV) awaitRoom() {
	flushes := k.flushes.Load()
	if flushes == k.roomAt.Load() {
		return
	}
	full := func() bool {
		return !k.damaged.Load() && k.failed() == nil &&
			k.db.Metrics().Levels[0].Sublevels >= sublevelsMax
	}
	if full() {
		k.stall(true)
		for full() {
			time.Sleep(10 * time.Millisecond)
		}
		k.stall(false)
	}
	k.roomAt.Store(flushes)
}

// stall records the start or the end of a write stall.
func (k *pebbleKV) stall(begins bool) {
	if begins {
		k.pacer.urgent.Add(1)
	} else {
		k.pacer.urgent.Add(-1)
	}
	k.onStall(begins)
}
