package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"cartwheel/harness"
)

// stderrGrace is how long standard error is still read after the process group has ended. A
// process that left the group may keep it open.
const stderrGrace = 100 * time.Millisecond

// A process is a running client program. Only one goroutine may use it.
type process struct {
	cmd    *exec.Cmd
	in     *os.File
	out    *stdoutReader
	stderr *stderrForwarder
	exited chan struct{} // closed when the process has ended and its children were killed
	tasks  sync.WaitGroup
	once   sync.Once

	exitGrace time.Duration // see [Options]
	answered  *atomic.Bool  // likewise; never nil
}

// defaultEnv has default environment variables for clients. The harness's own environment and
// [Options].Env override them.
var defaultEnv = []string{
	"PYTHONUNBUFFERED=1", // otherwise Python buffers answers until it has 8 KiB
	// a sequential Go client is twice as fast with one thread
	"GOMAXPROCS=1",
}

// startProcess starts the program in its own process group.
func (o Options) startProcess(node harness.NodeID) (*process, error) {
	path, err := o.findProgram()
	if err != nil {
		return nil, harness.NotDone(err)
	}

	p := &process{exited: make(chan struct{}), exitGrace: cmp.Or(o.ExitTimeout, farewellDefault)}
	p.answered = cmp.Or(o.Answered, new(atomic.Bool))
	p.cmd = &exec.Cmd{
		Path:        path,
		Args:        o.Command,
		Dir:         o.Dir,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}

	p.cmd.Env = append(append(slices.Clone(defaultEnv), os.Environ()...), o.Env...)
	var pipes [3][2]*os.File
	for i := range pipes {
		if pipes[i][0], pipes[i][1], err = os.Pipe(); err != nil {
			closeAll(pipes[:]...)
			return nil, harness.NotDone(fmt.Errorf("start client %s: %w", o.Command[0], err))
		}
	}

	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = pipes[0][0], pipes[1][1], pipes[2][1]
	if err := p.cmd.Start(); err != nil {
		closeAll(pipes[:]...)
		if errors.Is(err, syscall.ENOEXEC) {
			err = newViolation(RuleStarts, o.Command[0]+" is not an executable for this machine",
				"build it for this operating system and CPU")
		}
		return nil, harness.NotDone(fmt.Errorf("start client %s: %w", o.Command[0], err))
	}

	closeAll([2]*os.File{pipes[0][0]}, [2]*os.File{pipes[1][1]}, [2]*os.File{pipes[2][1]})
	p.in, p.out = pipes[0][1], newStdoutReader(pipes[1][0], o.maskSecrets)
	p.stderr = &stderrForwarder{
		from:   pipes[2][0],
		to:     o.Stderr,
		mask:   o.maskSecrets,
		prefix: fmt.Sprintf("%s %d: ", node, p.cmd.Process.Pid),
	}

	p.tasks.Go(p.stderr.readLoop)
	p.tasks.Go(func() {
		_ = p.cmd.Wait() // the result is in ProcessState
		p.killGroup()    // kills children that are left
		close(p.exited)
	})
	return p, nil
}

func closeAll(pipes ...[2]*os.File) {
	for _, ends := range pipes {
		for _, f := range ends {
			if f != nil {
				_ = f.Close() // nothing is buffered
			}
		}
	}
}

// errTimedOut means that the context ended before an answer came.
var errTimedOut = errors.New("no answer in time")

// errExited means that the client has closed its output.
var errExited = errors.New("the client has ended")

// roundTrip sends an operation and returns the answer's line. A definite error means that the
// operation was not sent. After an error the process cannot be used any more.
func (p *process) roundTrip(ctx context.Context, request lineWriter) (string, error) {
	if err := p.out.checkSilentAndOpen(); err != nil {
		return "", harness.NotDone(err)
	}
	text, err := p.writeAndReadLine(ctx, request)
	if err == nil {
		p.answered.Store(true)
	}
	return text, err
}

// writeAndReadLine writes a line and reads one.
func (p *process) writeAndReadLine(ctx context.Context, request lineWriter) (string, error) {
	stop := context.AfterFunc(ctx, func() {
		past := time.Unix(1, 0)
		_, _ = p.in.SetDeadline(past), p.out.from.SetDeadline(past) // pipes have deadlines
	})

	err := request(p.in)
	text := ""
	// EPIPE: the client may have printed why it ended
	if err == nil || errors.Is(err, syscall.EPIPE) {
		text, err = p.out.readLine()
	}
	if !stop() {
		return "", fmt.Errorf("%w: %w", errTimedOut, ctx.Err())
	}
	return text, err
}

// stopAndExplain stops a process that timed out or exited, and returns an error that says what
// happened. The rule is [RuleGreetsFirst] or [RuleAnswersOnce].
func (p *process) stopAndExplain(err error, rule string, after time.Duration) error {
	b := &ProtocolError{Rule: rule, Remedy: answerAdvice, cause: err}
	if rule == RuleGreetsFirst {
		b.Remedy = greetingAdvice
	}

	switch {
	case errors.Is(err, errTimedOut):
		p.stop(0)
		b.Problem = fmt.Sprintf("the client gave no answer in %v", after.Round(time.Millisecond))
		if p.out.partialLine != "" {
			b.Problem += fmt.Sprintf(", only %s without the end of its line", quoteOutput(p.out.partialLine))
		} else if rule == RuleAnswersOnce && p.answered.Load() {
			b.Remedy = hangAdvice
		}
	case errors.Is(err, errExited):
		p.stop(p.exitGrace)
		b.Problem = fmt.Sprintf("the client ended before it answered, with %v", p.cmd.ProcessState)
		if rule == RuleAnswersOnce {
			b.Rule, b.Remedy = RuleRunsUntilEOF,
				"handle the errors of the store, and keep reading until standard input ends"
		}
	default:
		return err
	}

	if last := p.stderr.tail; len(last) > 0 {
		b.Problem += "; it had printed: " + strings.Join(last, " | ")
	}
	return b
}

// stop closes the client's input, waits for the grace period and then kills the client and its
// children. It returns when all have ended, and reports whether the client had to be killed after
// a grace period.
func (p *process) stop(grace time.Duration) (killed bool) {
	p.once.Do(func() {
		_ = p.in.Close() // nothing is buffered
		if grace > 0 {
			late := time.NewTimer(grace)
			defer late.Stop()
			select {
			case <-p.exited:
			case <-late.C:
				killed = true
			}
		}
		p.killGroup()
		<-p.exited
		_ = p.stderr.from.SetReadDeadline(time.Now().Add(stderrGrace)) // pipes have deadlines
		p.tasks.Wait()
		closeAll([2]*os.File{p.out.from, p.stderr.from})
	})
	return killed
}

// killGroup kills the client and all processes that it started.
func (p *process) killGroup() {
	select {
	case <-p.exited: // the process id may have been reused
	default:
		// an error means that no process is left
		_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
	}
}
