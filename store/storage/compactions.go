package storage

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// A scheduler lets one compaction run at a time, and none once a table is damaged. A compaction
// that meets a damaged table fails, and the engine would repeat it at once, for ever.
type scheduler struct {
	pebble.CompactionScheduler
	damaged *atomic.Bool
}

// newScheduler leaves out what the engine's usual scheduler does besides: it asks ten times a
// second whether more compactions may run, and goes on for ever if the engine fails to open.
func newScheduler(damaged *atomic.Bool) *scheduler {
	return &scheduler{pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(), damaged}
}

// Register is called when the engine opens.
func (s *scheduler) Register(goroutines int, db pebble.DBForCompaction) {
	s.CompactionScheduler.Register(goroutines, waiting{db, s.damaged})
}

// TrySchedule reports whether a compaction may run now.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if s.damaged.Load() {
		return false, nil
	}
	return s.CompactionScheduler.TrySchedule()
}

// waiting is an engine as the scheduler sees it when a compaction has ended.
type waiting struct {
	pebble.DBForCompaction
	damaged *atomic.Bool
}

// GetWaitingCompaction returns the next compaction.
func (w waiting) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	if w.damaged.Load() {
		return false, pebble.WaitingCompaction{}
	}
	return w.DBForCompaction.GetWaitingCompaction()
}

// sublevelsMax is how many layers of tables may wait in level 0, as by the engine's default.
const sublevelsMax = 12

// awaitRoom stalls a write while compactions are far behind. The engine could do so, but it would
// wait for ever once they have stopped. The node could then not even close, which repairs the
// damage.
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

// stall notes that a write begins to wait for the engine, or ends.
func (k *pebbleKV) stall(begins bool) {
	if begins {
		k.pacer.urgent.Add(1)
	} else {
		k.pacer.urgent.Add(-1)
	}
	k.onStall(begins)
}
