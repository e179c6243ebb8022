package seeds

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

var (
	errHung = errors.New("the seed did not finish in time")
	errDied = errors.New("the worker died")
	// errKilled means a signal from a user, a job scheduler, or the kernel's OOM killer.
	errKilled = errors.New("the worker was killed")
	// errProtocol means that the command is the wrong program, or prints to its standard output.
	errProtocol = errors.New("the worker's output violates the protocol")
)

// workerStartTimeout is the time that a worker has to start up and announce a job.
const workerStartTimeout = time.Minute

// stackDumpTimeout is the time that a hung worker has to print its stacks.
const stackDumpTimeout = 10 * time.Second

// A worker is a child process.
type worker struct {
	cmd         *exec.Cmd
	jobs        io.WriteCloser
	messages    chan workerMessage // closed when the worker has closed its output
	protocolErr error              // why messages was closed; valid only afterwards
	stderr      *headBuffer
	exited      chan struct{} // closed when the process has ended
	wait        sync.WaitGroup
}

func startWorker(cmd *exec.Cmd) (*worker, error) {
	w := &worker{
		cmd: cmd, messages: make(chan workerMessage, 2), stderr: &headBuffer{max: 1 << 20},
		exited: make(chan struct{}),
	}

	out, err := cmd.StdoutPipe()
	if err == nil {
		w.jobs, err = cmd.StdinPipe()
	}
	if err == nil {
		cmd.Stderr = w.stderr
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start worker: %w", err)
	}

	w.wait.Go(func() {
		defer close(w.exited)
		w.readMessages(out)
		_ = cmd.Wait() // its output and stderr show how it ended
	})
	return w, nil
}

// readMessages forwards the worker's messages to w.messages until its output ends.
func (w *worker) readMessages(out io.Reader) {
	defer close(w.messages)
	dec := json.NewDecoder(out)
	for {
		var m workerMessage
		if err := dec.Decode(&m); err != nil {
			if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				w.protocolErr = fmt.Errorf("%w: %w", errProtocol, err)
				_, _ = io.Copy(io.Discard, out) // so that the worker does not block
			}
			return
		}
		w.messages <- m
	}
}

// runJob sends a job to the worker, and waits for its report.
func (w *worker) runJob(ctx context.Context, j Job, limit time.Duration) (*Report, error) {
	w.stderr.reset()
	_ = json.NewEncoder(w.jobs).Encode(j) // fails if the worker has ended, and then its output tells why

	processDir := fmt.Sprint("/proc/", w.cmd.Process.Pid)
	watch, allowed := startStopwatch(processDir), limit+workerStartTimeout
	readings := time.NewTicker(stopwatchInterval)
	defer readings.Stop()

	for {
		select {
		case m, ok := <-w.messages:
			if m.Begin {
				watch, allowed = startStopwatch(processDir), limit
			}
			switch {
			case !ok && w.protocolErr != nil:
				return nil, w.protocolErr
			case !ok:
				return nil, errDied
			case m.Seed != j.Seed:
				return nil, fmt.Errorf("%w: got seed %d, want %d", errProtocol, m.Seed, j.Seed)
			case m.Report != nil:
				return m.Report, nil
			}
		case <-readings.C:
			if watch.elapsed() >= allowed {
				return nil, errHung
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// dumpStacks sends SIGQUIT to a hung worker, and returns the goroutine stacks that it prints.
func (w *worker) dumpStacks() string {
	if err := w.cmd.Process.Signal(syscall.SIGQUIT); err == nil {
		timer := time.NewTimer(stackDumpTimeout)
		defer timer.Stop()
		w.drain(timer.C)
	}
	w.kill()
	return w.stderr.String()
}

// drain discards the worker's messages until it exits or limit fires.
func (w *worker) drain(limit <-chan time.Time) {
	for {
		select {
		case _, ok := <-w.messages:
			if !ok {
				w.messages = nil // now wait only for the exit
			}
		case <-w.exited:
			return
		case <-limit:
			return
		}
	}
}

// kill kills the worker, and waits for it to exit.
func (w *worker) kill() {
	_ = w.cmd.Process.Kill() // it may be gone already
	w.drain(nil)
	w.wait.Wait()
}

// wasKilled reports whether a signal ended the worker. A panic gives a normal exit code instead.
func (w *worker) wasKilled() bool { return w.cmd.ProcessState.ExitCode() < 0 }

// close lets an idle worker exit. It does nothing if w is nil.
func (w *worker) close() {
	if w == nil {
		return
	}
	_ = w.jobs.Close() // fails only if the worker has already exited
	timer := time.NewTimer(stackDumpTimeout)
	defer timer.Stop()
	w.drain(timer.C)
	w.kill()
}

// A headBuffer is a writer that keeps only the first bytes. Those include the reason for a panic.
type headBuffer struct {
	max int // bytes

	mu   sync.Mutex
	kept []byte
}

func (h *headBuffer) Write(p []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.kept = append(h.kept, p[:min(len(p), h.max-len(h.kept))]...)
	return len(p), nil
}

func (h *headBuffer) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return string(h.kept)
}

func (h *headBuffer) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.kept = nil
}
