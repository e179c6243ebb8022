package storage

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestWritersThatWaitShareACommitAndItsError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var commits []string
		disk, broken := make(chan error), errors.New("broken")
		gr := newGroupCommitter(func(b *Batch) error {
			keys := ""
			b.Changes(func(key, _ []byte, _ bool) { keys += string(key) })
			commits = append(commits, keys)
			return <-disk
		})

		errs := make([]error, 4)
		for i, size := range []int{1, 1, commitGroupBytesMax, 1} {
			var b Batch
			b.Set([]byte{'a' + byte(i)}, make([]byte, size))
			go func() { errs[i] = gr.apply(&b) }()
			synctest.Wait()
		}

		for _, err := range []error{nil, broken, nil} {
			disk <- err
		}
		synctest.Wait()
		got := fmt.Sprint(strings.Join(commits, " "), errs)
		if want := "a bc d[<nil> broken broken <nil>]"; got != want {
			t.Errorf("commits and errors are %s, want %s", got, want)
		}
	})
}

func TestSharedSyncSurvivesALossOfPowerRightAfterIt(t *testing.T) {
	fs := vfs.NewCrashableMem()
	kv, err := OpenPebble(PebbleOptions{FS: fs, Dir: "/", ShareSyncs: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := kv.Close(); err != nil {
			t.Error(err)
		}
	}()

	disks := make([]vfs.FS, 16)
	var writers sync.WaitGroup
	for i := range disks {
		writers.Go(func() {
			var b Batch
			b.Set([]byte{byte(i)}, []byte("kept"))
			b.Set([]byte("gone"), nil)
			b.Delete([]byte("gone"))
			if err := kv.Apply(&b, true); err != nil {
				t.Error(err)
			}
			disks[i] = fs.CrashClone(vfs.CrashCloneCfg{})
		})
	}

	writers.Wait()
	for i, disk := range disks {
		after, err := OpenPebble(PebbleOptions{FS: disk, Dir: "/"})
		if err != nil {
			t.Fatal(err)
		}
		value, _, err1 := after.Get([]byte{byte(i)})
		_, back, err2 := after.Get([]byte("gone"))
		if err := errors.Join(err1, err2, after.Close()); err != nil || string(value) != "kept" || back {
			t.Errorf("writer %d finds %q, and what it deleted: %v; %v", i, value, back, err)
		}
	}
}
