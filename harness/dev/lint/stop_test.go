package lint

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"cartwheel/internal/testmark"
)

// stoppableGo is like the go command: a signal ends it at once, and it leaves its work folder and its
// child. The child is like a run: it needs a second to clean up, and notes each signal.
const stoppableGo = `#!/bin/bash
[ "$1" = test ] || [ "$1" = build ] || exit 0
mkdir "$GOTMPDIR/go-build"
bash -c '
	trap "echo signal >>notes" INT TERM
	echo started
	until [ -s notes ]; do sleep 0.1; done
	for _ in 1 2 3 4 5; do sleep 0.2; done
	echo "cleaned up" >>notes
'
exit 1
`

func TestStoppedMakeLeavesNoProcessAndNoFile(t *testing.T) {
	testmark.Slow(t)

	for name, c := range map[string]struct {
		command      string
		signal       syscall.Signal
		isWholeGroup bool
	}{
		"kill":                  {"build", syscall.SIGTERM, false},
		"kill during a script":  {"test-partition", syscall.SIGTERM, false},
		"kill of a nested make": {"nightly -o build", syscall.SIGTERM, false},
		"timeout":               {"test-partition", syscall.SIGTERM, true},
		"Ctrl-C":                {"test-partition", syscall.SIGINT, true},
	} {
		f, temporary := newFakeCheckout(t), t.TempDir()
		f.write("path/go", stoppableGo)

		t.Run(name, func(t *testing.T) {
			t.Parallel()
			job := f.command(0, c.command)
			job.Env = append(job.Env, "TMPDIR="+temporary)
			job.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			output, err := job.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := job.Start(); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = syscall.Kill(-job.Process.Pid, syscall.SIGKILL) }() // after a failure

			for lines := bufio.NewScanner(output); lines.Text() != "started"; {
				if !lines.Scan() {
					t.Fatal("make has ended before the child started")
				}
			}
			receiver := job.Process.Pid
			if c.isWholeGroup {
				receiver = -receiver
			}
			if err := syscall.Kill(receiver, c.signal); err != nil {
				t.Fatal(err)
			}

			_ = output.(*os.File).SetReadDeadline(time.Now().Add(time.Minute)) // pipes have deadlines
			if _, err := io.Copy(io.Discard, output); err != nil {
				t.Fatalf("a process of the job still has its output open: %v", err)
			}
			if err := job.Wait(); err == nil {
				t.Error("the stopped job has succeeded")
			}
			if got, want := readText(t, filepath.Join(f.dir, "notes")), "signal\ncleaned up\n"; got != want {
				t.Errorf("the child has noted %q, want %q", got, want)
			}
			if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
				t.Errorf("got the temporary files %v (%v), want none", left, err)
			}
		})
	}
}
