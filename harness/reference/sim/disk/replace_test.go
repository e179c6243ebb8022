package disk

import (
	"errors"
	"testing"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/storage"
)

func TestReplaceLosesWhatTheFaultNames(t *testing.T) {
	type contents struct{ before, after, smallFiles bool }

	for fault, want := range map[harness.DiskFault]contents{
		{Old: true}:         {before: true, smallFiles: true},
		{Backup: true}:      {before: true},
		{Empty: true}:       {},
		{NoDatabase: true}:  {smallFiles: true},
		{BadManifest: true}: {smallFiles: true},
	} {
		d := New(Options{})
		putAndCount(t, d, "before")
		err := d.Replace(fault, "node")
		if fault.RestoresCopy() {
			putAndCount(t, d, "after")
			err = errors.Join(err, d.RestoreCopy("node"))
		}
		if err != nil {
			t.Fatal(err)
		}

		d.LeaveDamage()
		d.Crash()
		_, err = d.fs.Stat("node/identity")
		got := contents{putAndCount(t, d, "before") > 1, putAndCount(t, d, "after") > 1, err == nil}
		if got != want {
			t.Errorf("%v: got %+v, want %+v", fault.Does(), got, want)
		}
	}
}

func TestReplaceReportsThatNothingIsLost(t *testing.T) {
	d := New(Options{})
	if err := d.Replace(harness.DiskFault{Empty: true}, "node"); !errors.Is(err, harness.ErrNothingToLose) {
		t.Errorf("wipe of an empty disk: got %v, want %v", err, harness.ErrNothingToLose)
	}

	putAndCount(t, d, "k")
	if err := d.Replace(harness.DiskFault{Old: true}, "node"); err != nil {
		t.Fatal(err)
	}
	if err := d.RestoreCopy("node"); !errors.Is(err, harness.ErrNothingToLose) {
		t.Errorf("rollback of an unchanged disk: got %v, want %v", err, harness.ErrNothingToLose)
	}
}

// putAndCount runs a process that adds a sibling to a key, and returns the number of siblings.
func putAndCount(t *testing.T, d *Disk, key store.Key) int {
	t.Helper()
	m := d.Mount()
	r, err := storage.Open(storage.Options{
		FS: m.FS(), Dir: "node", Wrap: m.Wrap, Rand: func(...uint64) uint64 { return 1 },
	})
	if err != nil {
		t.Fatal(err)
	}

	set, err := r.Put(t.Context(), 0, key, "", storage.Write{})
	if err := errors.Join(err, r.Close()); err != nil {
		t.Fatal(err)
	}
	return len(set.Versions)
}
