package program

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
)

// Exit codes of the command.
const (
	ExitValid   = 0
	ExitInvalid = 1
	ExitUnknown = 2
	ExitUsage   = 254
	ExitFailed  = 255
)

// ErrUsage marks wrong arguments.
var ErrUsage = errors.New("wrong usage")

// interruptGracePeriod is how long an interrupted child may take to clean up and write its results.
const interruptGracePeriod = 2 * time.Minute

// CommandWithoutEnvConfig returns a child process that is configured only by its arguments:
// CARTWHEEL_ variables are removed from its environment. If ctx ends, the child is interrupted, and
// gets time to clean up.
func CommandWithoutEnvConfig(ctx context.Context, binary string, args ...string) *exec.Cmd {
	child := exec.CommandContext(ctx, binary, args...)
	child.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "CARTWHEEL_")
	})

	// If the child has also got the signal that has ended ctx, it takes this one for a copy.
	child.Cancel = func() error {
		_ = child.Process.Signal(syscall.SIGTERM) // it may have ended
		return os.ErrProcessDone                  // so that its exit code counts
	}
	child.WaitDelay = interruptGracePeriod
	return child
}

// RunInOtherBuild runs a command in another build, and returns the verdict that its exit code
// stands for.
func RunInOtherBuild(
	ctx context.Context, out, stderr io.Writer, binary string, args ...string,
) (harness.Verdict, error) {
	child := CommandWithoutEnvConfig(ctx, binary, args...)
	// The command lines that the child prints must name this program, not the temporary build.
	child.Args[0] = os.Args[0]
	child.Stdout, child.Stderr = out, stderr
	verdict, err := verdictFromExit(child.Run())
	if err != nil {
		return "", fmt.Errorf("cartwheel %s: %w", args[0], err)
	}
	return verdict, nil
}

// RunChildTest runs child, a "cartwheel test" command, and returns the result that it writes into
// the results folder. The child's output is shown only in an error.
func RunChildTest(ctx context.Context, child *exec.Cmd, results string) (harness.Result, error) {
	before := verdictFiles(results)
	child.Args = append(child.Args, "--results", results)
	output, err := child.CombinedOutput()
	if ctx.Err() != nil {
		return harness.Result{}, context.Cause(ctx)
	}

	added := slices.DeleteFunc(verdictFiles(results), func(file string) bool {
		return slices.Contains(before, file)
	})
	// The exit code alone proves no verdict, because a panic also exits with ExitUnknown.
	if _, err = verdictFromExit(err); err == nil && len(added) != 1 {
		err = fmt.Errorf("%d new verdicts in %s, want one", len(added), results)
	}
	if err != nil {
		return harness.Result{}, fmt.Errorf("%w:\n%s", err, bytes.TrimSpace(output))
	}
	return runner.Stored(filepath.Join(results, filepath.Dir(added[0])))
}

func verdictFiles(results string) []string {
	files, _ := fs.Glob(os.DirFS(results), "*-*/verdict.json") // only a bad pattern is an error
	return files
}

// verdictFromExit interprets the error with which a child has ended.
func verdictFromExit(err error) (harness.Verdict, error) {
	exit, isExitError := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		return harness.Valid, nil
	case !isExitError:
	case exit.ExitCode() == ExitInvalid:
		return harness.Invalid, nil
	case exit.ExitCode() == ExitUnknown:
		return harness.Unknown, nil
	case exit.ExitCode() == ExitUsage:
		return "", ErrUsage
	}
	return "", err
}
