package compat

import (
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

// Up to 36a29839 there were the faults disk=old and disk=empty. That release has crashed etcd with
// them, using store.yaml, and has left the run and a regression test.
func TestFilesWithEarlierNamesOfDiskFaultsAreRead(t *testing.T) {
	eachRelease(t, "old-disks.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		read := func(name string) []byte {
			return []byte(strings.Join(lines(t, filepath.Join(dir, name)), "\n"))
		}

		stored, err := engine.LoadTest(filepath.Join(dir, "run"))
		if err != nil {
			t.Fatal(err)
		}
		faults, err := schedule.Decode(read("run/schedule.json"))
		if err != nil {
			t.Fatal(err)
		}
		regression, err := repro.Decode(read("regression.json"))
		if err != nil {
			t.Fatal(err)
		}

		for _, r := range []repro.Run{{Test: stored, Faults: faults}, regression.Run} {
			if want := "disk=rollback+wipe"; r.Test.Nemesis != want {
				t.Errorf("got the nemesis %q, want %q", r.Test.Nemesis, want)
			}
			if err := schedule.Validate(r.Faults, []harness.NodeID{"n1", "n2", "n3"}, r.Test.Time); err != nil {
				t.Error(err)
			}
			want := harness.DiskFault{Old: true, Stays: true, Tolerated: true}
			if f := r.Faults[0]; f.Kind != nemesis.DiskKind || f.Name != "old" || *f.Disk != want {
				t.Errorf("got the fault %+v with %+v, want an old disk with %+v", f, f.Disk, want)
			}
		}

		known, err := failure.ReadKnown(filepath.Join(dir, "known.yaml"))
		if err != nil || known.Faults["disk=wipe"] == "" {
			t.Errorf("got the known faults %q, %v; want disk=wipe", known.Faults, err)
		}

		for command, want := range map[string]int{"check run": 1, "targets ./store.yaml": 0} {
			if out, code := runIn(t, dir, programs(t), nil, "cartwheel", strings.Fields(command)...); code != want {
				t.Errorf("%s exits with %d, want %d:\n%s", command, code, want, out)
			}
		}
	})
}
