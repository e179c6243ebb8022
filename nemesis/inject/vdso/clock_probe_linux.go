//go:build amd64 || arm64

package vdso

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"
)

// ServeClockProbe answers each input line with the offset, in nanoseconds, of its vDSO clock from
// the kernel's clock. It runs in a child process of [Serve].
func ServeClockProbe(in io.Reader, out io.Writer) error {
	kernelTime := func() int64 {
		var ts unix.Timespec
		_ = unix.ClockGettime(unix.CLOCK_REALTIME, &ts) // a real system call, which cannot fail
		return ts.Nano()
	}

	lines := bufio.NewScanner(in)
	for lines.Scan() {
		before, wall := kernelTime(), time.Now().UnixNano()
		for time.Duration(kernelTime()-before) > time.Millisecond { // it was preempted
			before, wall = kernelTime(), time.Now().UnixNano()
		}
		if _, err := fmt.Fprintln(out, wall-before); err != nil {
			return err
		}
	}
	return lines.Err()
}

// A clockProbeProcess is a process that runs [ServeClockProbe].
type clockProbeProcess struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

func startClockProbe(command []string) (*clockProbeProcess, error) {
	cmd := exec.Command(command[0], command[1:]...)
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}

	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}

	w := &clockProbeProcess{cmd, in, bufio.NewReader(out)}
	_, err = w.measureOffset() // a reply proves that the exec has finished
	return w, err
}

func (w *clockProbeProcess) measureOffset() (ahead time.Duration, err error) {
	if _, err = fmt.Fprintln(w.in); err == nil {
		_, err = fmt.Fscanln(w.out, &ahead)
	}
	if err != nil {
		return 0, fmt.Errorf("measure the offset: %w", err)
	}
	return ahead, nil
}

func (w *clockProbeProcess) close() {
	_ = w.in.Close()
	_ = w.cmd.Wait()
}
