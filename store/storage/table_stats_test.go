package storage

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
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

// With a busy loop, virtual time would not advance.
func TestTableStatsRetryADamagedTableSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		o := PebbleOptions{FS: vfs.NewMem(), Dir: "data", OnDamage: func(string) { reads.Add(1) }}
		kv, err := openPebble(o)
		if err != nil {
			t.Fatal(err)
		}

		var b Batch
		b.Set([]byte("cart"), []byte("milk"))
		err = errors.Join(kv.Apply(&b, true), kv.db.Flush())
		tables, listErr := kv.db.SSTables()
		if err := errors.Join(err, listErr, kv.Close()); err != nil {
			t.Fatal(err)
		}

		table := tables[0][0]
		if err := replaceFile(o.FS, o.Dir, table.FileNum.String()+".sst", make([]byte, table.Size)); err != nil {
			t.Fatal(err)
		}
		if kv, err = openPebble(o); err != nil {
			t.Fatal(err)
		}

		time.Sleep(10 * tableStatsRetryDelay)
		if err := kv.Close(); err != nil || reads.Load() < 2 || reads.Load() > 20 {
			t.Errorf("the table was read %d times, %v; want about ten", reads.Load(), err)
		}
	})
}
