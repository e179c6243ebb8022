package storage

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

const (
	// keys written between two pauses: about 0.2 ms of work if values are small
	keysPerPause          = 64
	pacePauseMax          = time.Millisecond // longest pause
	pausesPerBacklogCheck = 64               // pauses between two checks of the engine's backlog
	// up to this many sublevels in level 0, which is usual, pauses have their full length
	fullPauseSublevelsMax = 4
	// with this many there are no pauses; writes stall at l0SublevelsToStall
	noPauseSublevelsMin = 8
)

// A tableWritePacer adds pauses while the engine writes tables, so that requests need not wait for
// it.
//
// A flush or a compaction computes for 10 to 100 ms. If that keeps all processors busy, the Go
// scheduler lets it run for 10 ms at a time, and looks at neither the network nor timers
// meanwhile. A put makes several hops and can be delayed at each. So the writer of a table pauses
// after every few keys. The pauses become shorter when more tables wait for compaction. There are
// none while the engine stalls writes.
type tableWritePacer struct {
	pause        func(time.Duration)
	memtableSize uint64
	db           atomic.Pointer[pebble.DB] // nil until it is open
	urgent       atomic.Int32              // above 0: no pauses
}

// newCollector returns a collector whose only job is to pause. Pebble calls it for each key of a
// new table. (Its purpose in Pebble is to collect properties of blocks.)
func (p *tableWritePacer) newCollector() pebble.BlockPropertyCollector {
	return &pacingCollector{pacer: p}
}

// pauseForBacklog returns the length of a pause, given the number of sublevels that wait for
// compaction.
func pauseForBacklog(waiting int) time.Duration {
	left := min(max(noPauseSublevelsMin-waiting, 0), noPauseSublevelsMin-fullPauseSublevelsMax)
	return pacePauseMax * time.Duration(left) / (noPauseSublevelsMin - fullPauseSublevelsMax)
}

type pacingCollector struct {
	pacer           *tableWritePacer
	keys            int // since the last pause
	pauses          int
	pause           time.Duration
	logBytesAtStart uint64 // bytes in the engine's log when the table was started
}

// AddPointKey pauses after every keysPerPause keys.
func (t *pacingCollector) AddPointKey(pebble.InternalKey, []byte) error {
	if t.keys++; t.keys < keysPerPause {
		return nil
	}
	t.keys = 0
	if t.pauses%pausesPerBacklogCheck == 0 {
		t.adjustPause()
	}
	t.pauses++
	if t.pause > 0 && t.pacer.urgent.Load() == 0 {
		t.pacer.pause(t.pause)
	}
	return nil
}

// adjustPause updates the length of the pauses.
func (t *pacingCollector) adjustPause() {
	db := t.pacer.db.Load()
	if db == nil {
		return
	}
	m := db.Metrics()
	if t.pauses == 0 {
		t.logBytesAtStart = m.WAL.BytesIn
	}
	t.pause = pauseForBacklog(int(m.Levels[0].Sublevels))
	// writes come so fast that the next memtable would fill up before this table is done
	if m.WAL.BytesIn-t.logBytesAtStart > t.pacer.memtableSize/4 {
		t.pause = 0
	}
}

func (*pacingCollector) Name() string {
	return "cartwheel.pace"
}
func (*pacingCollector) AddRangeKeys(sstable.Span) error                        { return nil }
func (*pacingCollector) AddCollectedWithSuffixReplacement(_, _, _ []byte) error { return nil }
func (*pacingCollector) SupportsSuffixReplacement() bool                        { return true }
func (*pacingCollector) FinishDataBlock(b []byte) ([]byte, error)               { return b, nil }
func (*pacingCollector) AddPrevDataBlockToIndexBlock()                          {}
func (*pacingCollector) FinishIndexBlock(b []byte) ([]byte, error)              { return b, nil }
func (*pacingCollector) FinishTable(b []byte) ([]byte, error)                   { return b, nil }
