package mechanical

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A Trial is a command that ends with code 0 as long as no bug is switched on.
type Trial struct {
	Name    string
	Dir     string
	Command []string // its program was built with the overlay of [Write]
	Input   string
	// Failure extracts a failure from the output, or returns ""; default: only the exit code
	// counts
	Failure func(output string) string

	covered  map[int]bool // the covered sites, by ID
	baseline trialResult  // the result without a mutant
}

// A trialResult is the result of one run of a trial.
type trialResult struct {
	output, failure   string        // its output, and a description of its failure, if any
	wallTime, cpuTime time.Duration // wall time and CPU time
}

// run runs the trial with an extra environment variable. Exceeding the limit is a failure.
func (t Trial) run(ctx context.Context, variable string, limit time.Duration) (r trialResult, err error) {
	scratch, err := os.MkdirTemp("", "trial-") // a killed process cannot remove its files
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()

	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	cmd := exec.CommandContext(limited, t.Command[0], t.Command[1:]...)
	cmd.Dir, cmd.Env = t.Dir, append(os.Environ(), variable, "TMPDIR="+scratch)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.Stdin, cmd.WaitDelay = strings.NewReader(t.Input), time.Second
	begin := time.Now()
	output, err := cmd.CombinedOutput()
	state := cmd.ProcessState
	if state == nil || ctx.Err() != nil {
		return r, errors.Join(err, context.Cause(ctx))
	}

	_ = cmd.Cancel() // fails if the trial left no process behind
	r.output, r.wallTime, r.cpuTime = string(output), time.Since(begin), state.UserTime()+state.SystemTime()
	switch {
	case limited.Err() != nil:
		r.failure = t.Name + " hangs"
	case !state.Success():
		r.failure = t.Name + " fails"
	case t.Failure != nil:
		r.failure = t.Failure(r.output)
	}
	return r, nil
}

var errFalseAlarm = errors.New("without a bug")

// measureCoverage runs the trial without a bug, and notes which sites it reaches.
func (t *Trial) measureCoverage(ctx context.Context) (err error) {
	list, err := os.CreateTemp("", "cartwheel-reached-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, list.Close(), os.Remove(list.Name())) }()

	r, err := t.run(ctx, Reached+"="+list.Name(), 5*time.Minute)
	if err != nil {
		return err
	}
	if r.failure != "" {
		return fmt.Errorf("%w: %s", errFalseAlarm, r.failure)
	}

	text, err := os.ReadFile(list.Name())
	t.covered, t.baseline = map[int]bool{}, r
	for word := range strings.FieldsSeq(string(text)) {
		id, _ := strconv.Atoi(word) // no site has the number 0
		t.covered[id] = true
	}
	return err
}

// UnitTests builds the store's tests below dir, and returns a trial for each. They run in a copy of
// the store's folders, because a bug may write files where they do not belong.
func UnitTests(ctx context.Context, root, overlay, dir string) (trials []Trial, err error) {
	output := func(in string, words ...string) ([]string, error) {
		cmd := exec.CommandContext(ctx, words[0], words[1:]...)
		cmd.Dir, cmd.Env = in, append(os.Environ(), "CGO_ENABLED=0")
		var complaint strings.Builder
		cmd.Stderr = &complaint
		output, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("build the store's tests: %w\n%s", err, &complaint)
		}
		return strings.Fields(string(output)), nil
	}

	for _, folder := range []string{"store", "internal", "docs"} {
		from := os.DirFS(filepath.Join(root, folder))
		if err := os.CopyFS(filepath.Join(dir, folder), from); err != nil {
			return nil, err
		}
	}

	tested, err := output(root, "go", "list",
		"-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}", "./store/...")
	if err != nil {
		return nil, err
	}

	tested = slices.DeleteFunc(tested, isSkippedPackage)
	if _, err := output(root, append([]string{
		"go", "test", "-c", "-trimpath", "-gcflags=all=-dwarf=false", "-vet=off", "-ldflags=-s",
		"-overlay", overlay, "-o", dir,
	}, tested...)...); err != nil {
		return nil, err
	}

	for _, p := range tested {
		_, folder, _ := strings.Cut(p, "/")
		program, in := filepath.Join(dir, filepath.Base(p)+".test"), filepath.Join(dir, folder)
		names, err := output(in, program, "-test.list=^(Test|Fuzz|Example)")
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			trials = append(trials, Trial{
				Name: folder + " " + name, Dir: in,
				Command: []string{program, "-test.short", "-test.failfast", "-test.run=^" + name + "$"},
			})
		}
	}
	return trials, nil
}
