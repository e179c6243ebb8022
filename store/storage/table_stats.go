package storage

import (
	"errors"
	"sync/atomic"
	"time"
)

// tableStatsRetryDelay is how long the engine waits after it could not read a table's statistics.
const tableStatsRetryDelay = time.Second

// A jobErrors has the errors of the engine's last flush and its last compaction.
type jobErrors struct{ flush, compaction atomic.Pointer[error] }

func (j *jobErrors) contains(err error) bool {
	for _, last := range []*error{j.flush.Load(), j.compaction.Load()} {
		if last != nil && *last != nil && errors.Is(err, *last) {
			return true
		}
	}
	return false
}

// onBackgroundError logs an error of the engine's background work, and slows down the collection of
// table statistics. That would otherwise retry an unreadable table in a busy loop
// (scanReadStateTableStats in Pebble). Flushes and compactions must not wait here, because they hold
// the engine's lock.
func (k *pebbleKV) onBackgroundError(err error) {
	k.log.Errorf("background error: %s", err)
	if k.jobErrors.contains(err) {
		return
	}

	select {
	case <-time.After(tableStatsRetryDelay):
	case <-k.disk.closing:
	}
}
