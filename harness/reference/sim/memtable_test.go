package sim

import (
	"cmp"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store/storage"
)

func TestPowerLossIsDeterministic(t *testing.T) {
	const writes, entry = 5000, entryOverheadBytes + len("key00000") + len("value")
	for _, size := range []int{8 << 10, 0} {
		synctest.Test(t, func(t *testing.T) {
			fs := vfs.NewCrashableMem()
			engine, err := storage.OpenPebble(storage.PebbleOptions{FS: fs, Dir: "data"})
			must(t, err)
			kv := withAutoFlush(engine, size)
			for i := range writes {
				var b storage.Batch
				b.Set(fmt.Appendf(nil, "key%05d", i), []byte("value"))
				must(t, kv.Apply(&b, false))
				synctest.Wait()
			}

			after, err := storage.OpenPebble(storage.PebbleOptions{
				FS: fs.CrashClone(vfs.CrashCloneCfg{}), Dir: "data",
			})
			must(t, err)
			left := 0
			must(t, after.Scan(nil, nil, func(_, _ []byte) bool { left++; return true }))
			must(t, errors.Join(kv.Close(), after.Close()))
			each := cmp.Or(size, memtableBytesMax) / entry
			if want := writes - writes%each; left != want {
				t.Errorf("a memtable of %d bytes leaves %d writes, want %d", size, left, want)
			}
		})
	}
}
