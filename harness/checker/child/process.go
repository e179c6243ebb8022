package child

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/checker/register"
)

// graceDefault is the time that a child gets in addition to its budget, for starting and replying.
const graceDefault = 3 * time.Second

// keptOutputBytesMax is the number of bytes of a child's output that are kept; the rest is dropped.
const keptOutputBytesMax = 16 << 10

// A Process says how to start a child: a program that calls [Serve] on its standard input
// and output.
type Process struct {
	Command []string
	Env     []string      // added to the parent's environment
	Grace   time.Duration // extra time before the child is killed; default 3s
}

// Search runs a search in a child process. It blocks until the child has exited.
func (p Process) Search(ctx context.Context, s register.Search) register.Answer {
	if p.Grace == 0 {
		p.Grace = graceDefault
	}
	ctx, cancel := context.WithTimeout(ctx, s.Time+p.Grace)
	defer cancel()

	cmd := exec.CommandContext(ctx, p.Command[0], p.Command[1:]...)
	var out, stderr headBuffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &stderr, time.Second
	cmd.Env = append(append(os.Environ(), fmt.Sprintf("GOMEMLIMIT=%d", s.Memory)), p.Env...)
	err := runSearchInChild(cmd, s)
	var a register.Answer
	switch {
	case ctx.Err() != nil:
		a.Doubt = fmt.Sprintf("the search of %d operations was killed after its time of %v", len(s.Steps), s.Time)
	case err != nil && isOutOfMemory(string(stderr)):
		a.Doubt = fmt.Sprintf("the search of %d operations was ended by its memory budget of %d MiB",
			len(s.Steps), s.Memory>>20)
	case err != nil:
		first, _, _ := strings.Cut(string(stderr), "\n")
		a.Doubt = strings.TrimSuffix(fmt.Sprintf("the search process failed: %v: %s", err, first), ": ")
	default:
		if err := json.Unmarshal(out, &a); err != nil {
			a = register.Answer{Doubt: fmt.Sprintf("the search process gave no answer: %v", err)}
		}
	}
	return a
}

// runSearchInChild sends the search to the child and waits for it. The child's input stays open
// meanwhile, because the child exits when its input ends.
func runSearchInChild(cmd *exec.Cmd, s register.Search) error {
	in, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("open its input: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	sendErr := json.NewEncoder(in).Encode(s) // a killed child breaks the pipe
	if err := cmd.Wait(); err != nil {
		return err
	}
	return sendErr
}

// isOutOfMemory reports whether stderr shows that a Go program ran out of memory. The race detector
// uses different messages, which are recognized too.
func isOutOfMemory(stderr string) bool {
	return slices.ContainsFunc([]string{
		"out of memory", "cannot allocate memory",
		"failed to allocate", "address space collisions",
	}, func(words string) bool { return strings.Contains(stderr, words) })
}

// headBuffer is a writer that keeps only the first keptOutputBytesMax bytes. It must not embed a
// bytes.Buffer: io.Copy would call the buffer's ReadFrom and bypass the limit.
type headBuffer []byte

func (h *headBuffer) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), keptOutputBytesMax-len(*h))]...)
	return len(p), nil
}
