package storage

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// A compactionScheduler runs one compaction at a time, and none once a table is damaged. A
// compaction that reads a damaged table fails, and the engine would retry it at once, forever.
type compactionScheduler struct {
	pebble.CompactionScheduler
	damaged *atomic.Bool
}

// newCompactionScheduler avoids Pebble's default scheduler. That one polls ten times a second for
// further compactions, and its goroutine leaks if the engine fails to open.
func newCompactionScheduler(damaged *atomic.Bool) *compactionScheduler {
	return &compactionScheduler{pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(), damaged}
}

// Register is called when the engine opens.
func (s *compactionScheduler) Register(goroutines int, db pebble.DBForCompaction) {
	s.CompactionScheduler.Register(goroutines, compactionGatingDB{db, s.damaged})
}

// TrySchedule reports whether a compaction may run now.
func (s *compactionScheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if s.damaged.Load() {
		return false, nil
	}
	return s.CompactionScheduler.TrySchedule()
}

// A compactionGatingDB hides the engine's pending compactions from the scheduler once a table is
// damaged.
type compactionGatingDB struct {
	pebble.DBForCompaction
	damaged *atomic.Bool
}

// GetWaitingCompaction returns the next compaction.
func (w compactionGatingDB) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	if w.damaged.Load() {
		return false, pebble.WaitingCompaction{}
	}
	return w.DBForCompaction.GetWaitingCompaction()
}

// l0SublevelsToStall is the number of sublevels in level 0 at which writes stall. It is Pebble's
// default.
const l0SublevelsToStall = 12

// stallIfCompactionsLag stalls a write while compactions are far behind. Pebble's own stall would
// last forever once a damaged table has stopped compactions. The node could then not even restart,
// which is how it repairs the damage.
func (k *pebbleKV) stallIfCompactionsLag() {
	flushes := k.flushes.Load()
	if flushes == k.flushesAtLastL0Room.Load() {
		return
	}

	full := func() bool {
		return !k.damaged.Load() && k.fatalError() == nil && k.db.Metrics().Levels[0].Sublevels >= l0SublevelsToStall
	}
	if full() {
		k.reportStall(true)
		for full() {
			time.Sleep(10 * time.Millisecond)
		}
		k.reportStall(false)
	}
	k.flushesAtLastL0Room.Store(flushes)
}

// reportStall records the start or the end of a write stall.
func (k *pebbleKV) reportStall(begins bool) {
	if begins {
		k.pacer.urgent.Add(1)
	} else {
		k.pacer.urgent.Add(-1)
	}
	k.onStall(begins)
}
