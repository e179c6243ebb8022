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

func TestATracerIsToldWhatAFaultDoes(t *testing.T) {
	for _, tt := range []struct {
		fault harness.DiskFault
		want  string
	}{
		{harness.DiskFault{Full: true}, "inject=fsync,fdatasync:error=ENOSPC:when=1+1"},
		{
			harness.DiskFault{ReadOnly: true, Slow: time.Millisecond},
			"inject=fsync,fdatasync:error=EROFS:when=1+1:delay_enter=1000us",
		},
		{harness.DiskFault{WriteErrors: 0.34}, "inject=fsync,fdatasync:error=EIO:when=3+3"},
		{harness.DiskFault{ReadErrors: 0.26}, "inject=pread64:error=EIO:when=1+4"},
		{harness.DiskFault{ReadErrors: 1e-9}, "inject=pread64:error=EIO:when=9746+65535"},
		{harness.DiskFault{ReadErrors: 1, WriteErrors: 1}, "inject=pread64:error=EIO:when=1+1"},
		{harness.DiskFault{Slow: time.Second}, "inject=fsync,fdatasync:delay_enter=1000000us"},
	} {
		if args := TraceCommand("n1", "1", tt.fault); args[len(args)-1] != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.fault, args[len(args)-1], tt.want)
		}
	}
}

// strace counts the calls of each thread by itself, so the share of threads whose first call fails is
// the share of first calls that fail.
func TestAThreadsFirstCallsFailAsOftenAsOthers(t *testing.T) {
	const step, faults = 5, 2000
	var failed [step + 1]int // by the number of a thread's call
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

func TestATracersLogTellsWhatItHit(t *testing.T) {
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
		t.Errorf("got %d, want 5: three are of no file on a disk", got)
	}
}

// A damaged file is restored, unless the store has changed it since.
func TestScriptDamagesAFileAndMakesItWhole(t *testing.T) {
	dir, keep := t.TempDir(), t.TempDir()
	write := func(name, text string) {
		t.Helper()
		at := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, []byte(text),
			0o644)); err != nil {
			t.Fatal(err)
		}
	}
	content := func(name string) string {
		t.Helper()
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	run := func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "bash",
			append([]string{"-c", damageScript, "damage.sh"}, args...)...)
		cmd.Env = append(os.Environ(), "KEEP="+keep)
		said, err := cmd.CombinedOutput()
		return strings.TrimSpace(string(said)), err
	}
	write("data/2.log", "")
	if said, err := run("rotten", dir, "0", "1"); err == nil {
		t.Errorf("nothing was damaged, and it says %q", said)
	}
	write("data/1.log", "0123456789")
	write("data/3.sst", "0123456789")
	for _, tt := range []struct{ how, file, part, name, want string }{
		{"rotten", "0", "1", "data/1.log", "1123456789"},
		{"rotten", "1000000", "1000000", "data/3.sst", "0123456788"},
		{"rotting", "0", "1", "data/1.log", "1123456789"},
		{"truncated", "0", "1", "data/1.log", "012345678"},
		{"truncated", "500000", "1000000", "data/3.sst", ""},
	} {
		said, err := run(tt.how, dir, tt.file, tt.part)
		if err != nil || said != tt.name || content(tt.name) != tt.want {
			t.Errorf("%+v: %q, %v; the file is %q", tt, said, err, content(tt.name))
		}
		if said, err := run("mend", dir); err != nil || content(tt.name) != "0123456789" {
			t.Errorf("%+v: mended it is %q, %q, %v", tt, content(tt.name), said, err)
		}
	}
	if _, err := run("truncated", dir, "0", "1000000"); err != nil {
		t.Fatal(err)
	}
	write("data/1.log", "new")
	if said, err := run("mend", dir); err != nil || content("data/1.log") != "new" {
		t.Errorf("what was written since is %q, %q, %v", content("data/1.log"), said, err)
	}
}
