package storage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
)

// A node that is restored from a backup has the records and hints of that moment. It gets a new
// node number, because the original has issued more events since.
func TestRestoredBackupGetsNewNodeNumber(t *testing.T) {
	ctx := context.Background()
	d := newDisk("a")
	r := d.open(t)
	mustPut(t, r, "k", "", 1, nil)
	mustPut(t, r, "k", "b", 2, nil)
	backup, err := r.Backup(ctx, "monday", 0)
	if err != nil || backup.Dir != "node/backups/monday" || backup.SizeBytes == 0 {
		t.Fatalf("got %+v, %v; want a non-empty backup in node/backups/monday", backup, err)
	}
	later := mustPut(t, r, "k", "", 3, nil)
	before := r.Identity()
	for name, want := range map[string]error{
		"monday": store.ErrInvalid, "../up": store.ErrInvalid,
		"": store.ErrInvalid,
	} {
		if _, err := r.Backup(ctx, name, 0); !errors.Is(err, want) {
			t.Errorf("backup %q: %v, want %v", name, err, want)
		}
	}
	closeReplica(t, r)

	if err := RestoreBackup(d.fs, backup.Dir, "node"); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("restored over data: %v; want ErrInvalid", err)
	}
	// the directory of any stopped node is a valid backup
	if err := RestoreBackup(d.fs, "node", "elsewhere"); err != nil {
		t.Errorf("restore: %v", err)
	}
	if err := RestoreBackup(d.fs, backup.Dir, "again"); err != nil {
		t.Fatal(err)
	}
	d.fs = d.fs.CrashClone(vfs.CrashCloneCfg{}) // the restore must survive a power loss
	open := func(identity uint64) *Replica {
		t.Helper()
		r, err := Open(Options{
			FS: d.fs, Dir: "again", Self: "a", Rand: seededRand(identity),
			Clock: stoppedClock{},
		})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	r = open(7)
	after := r.Identity()
	if after.Node == before.Node || after.Incarnation <= before.Incarnation {
		t.Errorf("identity %+v after %+v: want another node's", after, before)
	}
	got := mustGet(t, r, "k")
	if !got.HasWrite(writeID(1)) || !got.HasWrite(writeID(2)) || got.HasWrite(writeID(3)) {
		t.Errorf("restored %v, want writes 1 and 2, and not 3", got)
	}
	// New events must not supersede those that the original issued after the backup.
	mustPut(t, r, "k", "", 4, nil)
	mustMerge(t, r, "k", "", later)
	if got := mustRecord(t, r, "k"); !got.HasWrite(writeID(3)) || !got.HasWrite(writeID(4)) ||
		r.Stats().ForgottenEvents > 0 {
		t.Errorf("after a write and a merge: %v, amnesia %d", got, r.Stats().ForgottenEvents)
	}
	if check := mustCheck(t, r); check.Drift()+check.Damaged > 0 {
		t.Errorf("a check found %+v, want no drift or damage", check)
	}
	closeReplica(t, r)
	r = open(8)
	defer closeReplica(t, r)
	if r.Identity().Node != after.Node {
		t.Errorf("identity %+v after a clean restart, want the node number of %+v still", r.Identity(), after)
	}
}

// A directory that was copied from another node would issue that node's numbers again: two writes
// would have one dot, and replicas would keep only one of them.
func TestCopiedDirectoryGetsNewNodeNumber(t *testing.T) {
	fs := vfs.NewMem()
	open := func(dir string, self store.NodeID, identity uint64) *Replica {
		t.Helper()
		r, err := Open(Options{FS: fs, Dir: dir, Self: self, Rand: seededRand(identity), Clock: stoppedClock{}})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	r := open("n1", "n1", 1)
	mustPut(t, r, "k", "", 1, nil)
	first := r.Identity()
	closeReplica(t, r)
	if ok, err := vfs.Clone(fs, fs, "n1", "n2"); !ok || err != nil {
		t.Fatalf("Clone = %v, %v; want true, nil", ok, err)
	}

	n1, n2 := open("n1", "n1", 2), open("n2", "n2", 3)
	if n1.Identity().Node != first.Node {
		t.Errorf("n1 is %+v, want the node number of %+v still", n1.Identity(), first)
	}
	second := n2.Identity()
	if second.Node == first.Node {
		t.Fatalf("both issue numbers of node %x", first.Node)
	}
	one, two := mustPut(t, n1, "k", "", 2, nil), mustPut(t, n2, "k", "", 3, nil)
	mustMerge(t, n1, "k", "", two)
	mustMerge(t, n2, "k", "", one)
	for _, r := range []*Replica{n1, n2} {
		if got := mustGet(t, r, "k"); !got.HasWrite(writeID(2)) || !got.HasWrite(writeID(3)) {
			t.Errorf("%s lost one of two concurrent writes: %v", r.opts.Self, got)
		}
		closeReplica(t, r)
	}
	n2 = open("n2", "n2", 4)
	defer closeReplica(t, n2)
	if n2.Identity().Node != second.Node {
		t.Errorf("n2 is %+v after a restart, want the node number of %+v still", n2.Identity(), second)
	}
}

// A backupHookFS calls a function between the backup's copies of the hints and of the data.
type backupHookFS struct {
	vfs.FS
	between func()
}

func (f *backupHookFS) MkdirAll(dir string, perm os.FileMode) error {
	if path.Base(dir) == "hints" && f.between != nil {
		f.between()
	}
	return f.FS.MkdirAll(dir, perm)
}

// If a sweep settled between the copies of the hints and of the data, the backup would have an old
// hint and a history that includes the sweep. Restoring it would bring back a deleted value whose
// tombstone was collected.
func TestBackupHasConsistentHintsAndLayoutHistory(t *testing.T) {
	ctx := context.Background()
	fs := &backupHookFS{FS: vfs.NewMem()}
	r, err := Open(Options{FS: fs, Dir: "node", Self: "a", Rand: seededRand(1), Clock: stoppedClock{}})
	if err != nil {
		t.Fatal(err)
	}
	defer closeReplica(t, r)

	mustPut(t, r, "k", "b", 1, nil)
	copied := 0
	fs.between = func() {
		if copied++; copied > 1 {
			return
		}
		page, _, err := r.NextHints(ctx, "b", nil, 10)
		if err != nil || len(page) != 1 {
			t.Errorf("hints %v, %v; want one", page, err)
			return
		}
		if dropped, err := r.DropHint(ctx, page[0]); !dropped || err != nil {
			t.Errorf("dropped %t, %v; want true", dropped, err)
		}
		if err := r.KeepHistory(ctx, []byte("swept")); err != nil {
			t.Error(err)
		}
	}

	b, err := r.Backup(ctx, "swept", 0)
	if err != nil || copied != 2 {
		t.Fatalf("copied %d times, %v; want 2", copied, err)
	}

	fs.between = nil
	if err := RestoreBackup(fs, b.Dir, "again"); err != nil {
		t.Fatal(err)
	}

	again, err := Open(Options{FS: fs, Dir: "again", Self: "a", Rand: seededRand(2), Clock: stoppedClock{}})
	if err != nil {
		t.Fatal(err)
	}
	defer closeReplica(t, again)

	targets, err := again.HintTargets(ctx)
	if h, herr := again.History(ctx); err != nil || herr != nil || len(targets) != 0 || string(h) != "swept" {
		t.Errorf("restored hints %v beside history %q, %v, %v; want no hints, and swept", targets, h, err, herr)
	}
}

func TestBackupIsRefusedWhileTheHistoryKeepsChanging(t *testing.T) {
	ctx := context.Background()
	fs := &backupHookFS{FS: vfs.NewMem()}
	r, err := Open(Options{FS: fs, Dir: "node", Self: "a", Rand: seededRand(1), Clock: stoppedClock{}})
	if err != nil {
		t.Fatal(err)
	}
	defer closeReplica(t, r)

	copied := 0
	fs.between = func() {
		copied++
		if err := r.KeepHistory(ctx, fmt.Append(nil, copied)); err != nil {
			t.Error(err)
		}
	}

	b, err := r.Backup(ctx, "never", 0)
	if !errors.Is(err, store.ErrWrongRing) || copied != backupTries {
		t.Errorf("copied %d times, %v; want %d and ErrWrongRing", copied, err, backupTries)
	}
	if _, err := fs.Stat(b.Dir); err == nil {
		t.Errorf("%s was left behind", b.Dir)
	}

	fs.between = nil
	if _, err := r.Backup(ctx, "never", 0); err != nil {
		t.Errorf("and then: %v", err)
	}
}
