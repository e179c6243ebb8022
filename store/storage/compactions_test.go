package storage

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A slowCompactions blocks every compaction until its channel is closed.
type slowCompactions struct {
	vfs.FS
	until chan struct{}
}

func (s slowCompactions) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if c == compactionCategory {
		<-s.until
	}
	return s.FS.Create(name, c)
}

func TestWriteStallEndsWhenCompactionsStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := slowCompactions{vfs.NewMem(), make(chan struct{})}
		k, err := openPebble(PebbleOptions{FS: disk, Dir: "d"})
		if err != nil {
			t.Fatal(err)
		}

		done := make(chan error, 1)
		go func() {
			var err error
			for i := 0; i < 2*l0SublevelsToStall && err == nil; i++ {
				var b Batch
				b.Set([]byte("a"), nil)
				if err = k.Apply(&b, true); err == nil {
					err = k.db.Flush()
				}
			}
			done <- err
		}()
		synctest.Wait()
		if n := k.db.Metrics().Levels[0].Sublevels; len(done) > 0 || n != l0SublevelsToStall {
			t.Errorf("writes went on to %d sublevels", n)
		}

		k.damaged.Store(true)
		if err := <-done; err != nil {
			t.Error(err)
		}

		close(disk.until)
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	})
}
