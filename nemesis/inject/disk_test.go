package inject

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

type dataDir struct {
	*testing.T
	path, keep string
}

func newDataDir(t *testing.T) dataDir {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the script runs in Linux containers, and needs /proc, bash 4 and GNU find")
	}
	return dataDir{t, t.TempDir(), t.TempDir()}
}

func (d dataDir) write(name, text string) {
	d.Helper()
	at := filepath.Join(d.path, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, []byte(text), 0o644)); err != nil {
		d.Fatal(err)
	}
}

func (d dataDir) read(name string) string {
	b, err := os.ReadFile(filepath.Join(d.path, name))
	if err != nil {
		return "(none)"
	}
	return string(b)
}

func (d dataDir) run(command []string) (string, error) {
	cmd := exec.CommandContext(d.Context(), command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "KEEP="+d.keep)
	output, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(output)), err
}

// A damaged file is restored, unless the store has changed it since.
func TestScriptDamagesAndRestoresAFile(t *testing.T) {
	d := newDataDir(t)
	const digits, first = "0123456789", 1e-6
	outside := filepath.Join(t.TempDir(), "outside")
	d.write("data/2.log", "")
	d.write("data/2.zeros", "\x00\x00")
	if err := errors.Join(os.WriteFile(outside, []byte(digits), 0o644),
		os.Symlink(outside, filepath.Join(d.path, "link"))); err != nil {
		t.Fatal(err)
	}
	if output, err := d.run(DamageCommand(d.path, harness.DiskFault{Rotten: 1})); err == nil {
		t.Errorf("no file can be damaged, but the script succeeded: %q", output)
	}

	padding := strings.Repeat("\x00", 100_000)
	files := map[string]string{"data/1.log": digits, "data/3.sst": digits, "data/2 $(x).wal": digits + padding}
	for name, text := range files {
		d.write(name, text)
	}

	for _, tt := range []struct {
		fault      harness.DiskFault
		patterns   []string
		name, want string
	}{
		{harness.DiskFault{Rotten: first}, nil, "data/1.log", "1123456789"},
		{harness.DiskFault{Rotten: 1, File: 1}, nil, "data/3.sst", "0123456788"},
		{harness.DiskFault{Rotting: first}, nil, "data/1.log", "1123456789"},
		{harness.DiskFault{Truncated: first}, nil, "data/1.log", "012345678"},
		{harness.DiskFault{Truncated: 1, File: 0.5}, nil, "data/3.sst", ""},
		{harness.DiskFault{Rotten: 1}, []string{"*.none", "*.sst"}, "data/3.sst", "0123456788"},
		{harness.DiskFault{Rotten: 1}, []string{"d*/*.wal"}, "data/2 $(x).wal", "0123456788" + padding},
		{harness.DiskFault{Truncated: 0.5}, []string{"*.wal"}, "data/2 $(x).wal", "01234"},
	} {
		output, err := d.run(DamageCommand(d.path, tt.fault, tt.patterns...))
		if err != nil || !strings.HasPrefix(output, tt.name+" ") || d.read(tt.name) != tt.want {
			t.Errorf("%+v: %q, %v; the file is %.20q; want %s named, with the content %.20q",
				tt.fault, output, err, d.read(tt.name), tt.name, tt.want)
		}
		if output, err := d.run(UndoDamageCommand(d.path)); err != nil || d.read(tt.name) != files[tt.name] {
			t.Errorf("%+v: repaired: %.20q, %q, %v; want the original contents", tt.fault, d.read(tt.name), output, err)
		}
	}

	output, err := d.run(DamageCommand(d.path, harness.DiskFault{Rotten: 1}, "*.blk"))
	if err == nil || !strings.HasSuffix(output, "no file to damage that matches *.blk") {
		t.Errorf("got %q, %v, want the pattern", output, err)
	}
	if _, err := d.run(DamageCommand(d.path, harness.DiskFault{Truncated: 1})); err != nil {
		t.Fatal(err)
	}

	d.write("data/1.log", "new")
	if output, err := d.run(UndoDamageCommand(d.path)); err != nil || d.read("data/1.log") != "new" {
		t.Errorf("the rewritten file is %q, %q, %v; want \"new\"", d.read("data/1.log"), output, err)
	}
}

func TestScriptRollsBackOrEmptiesADisk(t *testing.T) {
	d := newDataDir(t)
	step := func(command []string, fails bool, want string) {
		t.Helper()
		output, err := d.run(command)
		if got := d.read("a/log") + " " + d.read(".new"); (err != nil) != fails || got != want {
			t.Errorf("%v: got %q, want %q; %q, %v", command[4:], got, want, output, err)
		}
	}

	empty := DamageCommand(d.path, harness.DiskFault{Empty: true})
	d.write("a/log", "old")
	step(DamageCommand(d.path, harness.DiskFault{Old: true}), false, "old (none)")

	// fails: the data has not changed since the copy
	step(UndoDamageCommand(d.path), true, "old (none)")
	d.write("a/log", "new")
	d.write(".new", "new")
	step(UndoDamageCommand(d.path), false, "old (none)")
	step(empty, false, "(none) (none)")
	step(empty, true, "(none) (none)")
}

func TestPointsThatWereTriedMostAreSkippedMost(t *testing.T) {
	var tries HoldCounts
	rare := harness.Point{Call: harness.CallRename, File: "snapshot"}
	frequent := harness.Point{Call: harness.CallWrite, File: "log"}
	for _, p := range []harness.Point{rare, frequent, frequent, frequent} {
		tries.Add(p)
	}

	skipped := map[string]int{}
	for seed := range uint32(100) {
		for _, name := range tries.PointsToSkip(seed) {
			skipped[name]++
		}
	}
	if r, f := skipped[rare.String()], skipped[frequent.String()]; r == 0 || r >= f || f == 100 {
		t.Errorf("of 100 aims, %d skip the rare point and %d the frequent one", r, f)
	}
}

// Reading the holes of this file would take hours.
func TestScriptSkipsTheHolesOfSparseFiles(t *testing.T) {
	d := newDataDir(t)
	const size, offset = 1 << 40, 1 << 39
	writeAtOffset := func(text string) {
		file, err := os.OpenFile(filepath.Join(d.path, "vlog"), os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		_, err = file.WriteAt([]byte(text), offset)
		if err := errors.Join(err, file.Truncate(size), file.Close()); err != nil {
			t.Skipf("no sparse file of a terabyte: %v", err)
		}
	}
	mustRun := func(command []string, want string) {
		t.Helper()
		if output, err := d.run(command); err != nil || !strings.Contains(output, want) {
			t.Fatalf("%v: got %q, %v; want %q", command[4:], output, err, want)
		}
	}

	writeAtOffset("old")
	mustRun(DamageCommand(d.path, harness.DiskFault{Old: true}), "1 files were copied")
	writeAtOffset("new")
	mustRun(UndoDamageCommand(d.path), "was replaced by its copy")
	mustRun(DamageCommand(d.path, harness.DiskFault{Rotten: 1}), "in byte 549755813890 of 549755813891")
	mustRun(UndoDamageCommand(d.path), "vlog was restored")
}

func TestWrittenSinceCommandIgnoresFilesOfTheStart(t *testing.T) {
	d, served := newDataDir(t), time.Date(2020, 1, 2, 3, 4, 5, 500e6, time.FixedZone("", 3600))
	for _, step := range []struct {
		name, want string
		after      time.Duration
	}{{"store.pid", "", -time.Millisecond}, {"db/log", filepath.Join(d.path, "db/log"), time.Millisecond}} {
		d.write(step.name, "1")
		if err := os.Chtimes(filepath.Join(d.path, step.name), served, served.Add(step.after)); err != nil {
			t.Fatal(err)
		}
		if got, err := d.run(WrittenSinceCommand(d.path, served)); got != step.want || err != nil {
			t.Errorf("with %s: got %q, %v; want %q", step.name, got, err, step.want)
		}
	}
}
