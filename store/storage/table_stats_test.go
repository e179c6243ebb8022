package storage

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
)

// Without statistics, the engine takes a table of tombstones for too small to be worth a compaction.
func TestTableStatsFreeDeletedData(t *testing.T) {
	for _, disabled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			kv := openTestPebble(t, PebbleOptions{NoTableStats: disabled})
			var puts, deletes Batch
			for i := range 5000 {
				key := fmt.Appendf(nil, "k%04d", i)
				puts.Set(key, key)
				deletes.Delete(key)
			}

			if err := errors.Join(
				kv.Apply(&puts, true), kv.db.Compact(t.Context(), []byte("k"), []byte("l"), false),
				kv.Apply(&deletes, true), kv.db.Flush(),
			); err != nil {
				t.Fatal(err)
			}

			synctest.Wait()
			if size := kv.db.Metrics().Total().TablesSize; (size > 0) != disabled {
				t.Errorf("with NoTableStats = %t, tables have %d bytes after all keys were deleted", disabled, size)
			}
		})
	}
}
