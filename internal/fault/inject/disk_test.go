package inject

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestTraceCommand(t *testing.T) {
	for _, tt := range []struct {
		fault harness.DiskFault
		want  string
	}{
		{harness.DiskFault{Full: true}, "inject=" + writeCalls + ":error=ENOSPC:when=1+1"},
		{
			harness.DiskFault{ReadOnly: true, Slow: time.Millisecond},
			"inject=" + writeCalls + ":error=EROFS:when=1+1:delay_enter=1000us",
		},
		{harness.DiskFault{WriteErrors: 0.34}, "inject=" + writeCalls + ":error=EIO:when=2+3"},
		{harness.DiskFault{ReadErrors: 0.26}, "inject=pread64:error=EIO:when=1+4"},
		{harness.DiskFault{ReadErrors: 1e-9}, "inject=pread64:error=EIO:when=9746+65535"},
		{harness.DiskFault{ReadErrors: 1, WriteErrors: 1}, "inject=pread64:error=EIO:when=1+1"},
		{harness.DiskFault{Slow: time.Second}, "inject=" + writeCalls + ":delay_enter=1000000us"},
	} {
		if args := TraceCommand("n1", "1", tt.fault); args[len(args)-1] != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.fault, args[len(args)-1], tt.want)
		}
	}
}

// strace counts each thread's calls separately. A thread's first call must fail as often as its
// later ones.
func TestFirstCallsFailAtTheRequestedRate(t *testing.T) {
	const step, faults = 5, 2000
	var failed [step + 1]int // indexed by the call's position in its thread
	for i := range faults {
		args := TraceCommand(harness.NodeID(fmt.Sprint("n", i)), "1",
			harness.DiskFault{ReadErrors: 1.0 / step})
		rule := args[len(args)-1]
		var first, every int
		if _, err := fmt.Sscanf(rule, "inject=pread64:error=EIO:when=%d+%d", &first, &every); err != nil ||
			every != step || first < 1 || first > step {
			t.Fatalf("got %q, %v, want one call in %d to fail", rule, err, step)
		}
		failed[first]++
	}
	for call, n := range failed[1:] {
		if share := float64(n) / faults; share < 0.17 || share > 0.23 {
			t.Errorf("call %d of a thread fails in %.2f of all faults, want 0.20", call+1, share)
		}
	}
}

func TestCountHits(t *testing.T) {
	const log = `strace: Process 1 attached with 5 threads
[pid    12] fdatasync(15)               = -1 EIO (Input/output error) (INJECTED)
[pid    12] fdatasync(15 <unfinished ...>
[pid     9] <... fdatasync resumed>)    = 0 (DELAYED)
[pid     9] fsync(4)                    = -1 ENOSPC (No space left on device) (INJECTED) (DELAYED)
[pid     9] fdatasync(15)               = 0
[pid    12] pread64(9</data/data/000007.sst>, 0xc000, 53, 812) = -1 EIO (Input/output error) (INJECTED)
[pid    12] pread64(4</sys/fs/cgroup/cpu.max>, 0xc000, 128, 0) = -1 EIO (Input/output error) (INJECTED)
[pid    12] pread64(4, 0xc000, 128, 0) = -1 EIO (Input/output error) (INJECTED)
[pid    12] pread64(4</sys/fs/cgroup/cpu.max> <unfinished ...>
[pid     9] pread64(9</data/data/000007.sst> <unfinished ...>
[pid    12] <... pread64 resumed>, 0xc000, 128, 0) = -1 EIO (Input/output error) (INJECTED)
[pid     9] <... pread64 resumed>, 0xc000, 53, 812) = -1 EIO (Input/output error) (INJECTED)
`
	if got := CountHits(log); got != 5 {
		t.Errorf("got %d, want 5: three calls are not on disk files", got)
	}
}

// dataDir is a directory that damage.sh works on.
type dataDir struct {
	*testing.T
	path, keep string
}

func (d dataDir) write(name, text string) {
	d.Helper()
	at := filepath.Join(d.path, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, []byte(text),
		0o644)); err != nil {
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
	said, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(said)), err
}

// A damaged file is restored, unless the store has changed it since.
func TestScriptDamagesAndRestoresAFile(t *testing.T) {
	d := dataDir{t, t.TempDir(), t.TempDir()}
	const digits, first = "0123456789", 1e-6
	outside := filepath.Join(t.TempDir(), "outside")
	d.write("data/2.log", "")
	d.write("data/2.zeros", "\x00\x00")
	if err := errors.Join(os.WriteFile(outside, []byte(digits), 0o644),
		os.Symlink(outside, filepath.Join(d.path, "link"))); err != nil {
		t.Fatal(err)
	}
	if said, err := d.run(DamageCommand(d.path, harness.DiskFault{Rotten: 1})); err == nil {
		t.Errorf("no file can be damaged, but the script succeeded: %q", said)
	}
	padding := strings.Repeat("\x00", 100_000)
	files := map[string]string{
		"data/1.log": digits, "data/3.sst": digits, "data/2 $(x).wal": digits + padding,
	}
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
		said, err := d.run(DamageCommand(d.path, tt.fault, tt.patterns...))
		if err != nil || !strings.HasPrefix(said, tt.name+" ") || d.read(tt.name) != tt.want {
			t.Errorf("%+v: %q, %v; the file is %.20q", tt.fault, said, err, d.read(tt.name))
		}
		if said, err := d.run(RepairCommand(d.path)); err != nil || d.read(tt.name) != files[tt.name] {
			t.Errorf("%+v: repaired: %.20q, %q, %v", tt.fault, d.read(tt.name), said, err)
		}
	}
	said, err := d.run(DamageCommand(d.path, harness.DiskFault{Rotten: 1}, "*.blk"))
	if err == nil || !strings.HasSuffix(said, "no file to damage that matches *.blk") {
		t.Errorf("got %q, %v, want the pattern", said, err)
	}
	if _, err := d.run(DamageCommand(d.path, harness.DiskFault{Truncated: 1})); err != nil {
		t.Fatal(err)
	}
	d.write("data/1.log", "new")
	if said, err := d.run(RepairCommand(d.path)); err != nil || d.read("data/1.log") != "new" {
		t.Errorf("the rewritten file is %q, %q, %v", d.read("data/1.log"), said, err)
	}
}

func TestScriptRollsBackOrEmptiesADisk(t *testing.T) {
	d := dataDir{t, t.TempDir(), t.TempDir()}
	step := func(command []string, fails bool, want string) {
		t.Helper()
		said, err := d.run(command)
		if got := d.read("a/log") + " " + d.read(".new"); (err != nil) != fails || got != want {
			t.Errorf("%v: got %q, want %q; %q, %v", command[4:], got, want, said, err)
		}
	}
	empty := DamageCommand(d.path, harness.DiskFault{Empty: true})
	d.write("a/log", "old")
	step(DamageCommand(d.path, harness.DiskFault{Old: true}), false, "old (none)")
	// fails: the data has not changed since the copy
	step(RepairCommand(d.path), true, "old (none)")
	d.write("a/log", "new")
	d.write(".new", "new")
	step(RepairCommand(d.path), false, "old (none)")
	step(empty, false, "(none) (none)")
	step(empty, true, "(none) (none)")
}
