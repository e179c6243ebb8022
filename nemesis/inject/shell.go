package inject

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"cartwheel/internal/plaintext"
)

// A RunFunc runs a command on a node or in its sidecar, and returns the standard output. A
// non-zero exit status is returned as an [ExitError].
type RunFunc func(ctx context.Context, stdin string, command ...string) (string, error)

// An ExitError reports a command that exited with a status other than zero.
type ExitError struct {
	Command string
	Status  int
	Stderr  string
}

// Error names the command and its status, and quotes its standard error.
func (e *ExitError) Error() string {
	return fmt.Sprintf("%s: exit status %d: %s", e.Command, e.Status, strings.TrimSpace(e.Stderr))
}

// A Shell runs commands on a node or in its sidecar, one at a time, in a long-lived bash process.
// The first command starts that process, or restarts it if it has exited. Copies of a Shell share
// it.
type Shell struct{ bash *shellSession }

type shellSession struct {
	*agentProcess
	token string  // random marker for the end of a command's output
	retry RunFunc // may be nil

	tracer *Tracer
	traces atomic.Bool // from Trace to Untrace
}

// NewShell returns a shell. If its bash is lost, the current command fails, unless there is a retry
// function to run it again. Commands must then be idempotent.
func NewShell(open Opener, retry RunFunc) Shell {
	return Shell{&shellSession{
		agentProcess: newAgentProcess(open, "bash", "-s"), token: "end-" + rand.Text(), retry: retry,
		tracer: NewTracer(open, "/shaper"),
	}}
}

// Close ends the bash, and the faults of [Shell.Trace].
func (sh Shell) Close() {
	sh.bash.close()
	sh.bash.tracer.Close()
}

// Run runs a command with the given input and returns its standard output.
func (sh Shell) Run(ctx context.Context, stdin string, command ...string) (out string, err error) {
	s, status := sh.bash, 0
	err = s.call(ctx, encodeCommand(s.token, stdin, command), func(output *bufio.Reader) error {
		out, status, err = readResult(output, s.token)
		return err
	})

	switch {
	case err != nil && (ctx.Err() != nil || s.retry == nil):
		return "", fmt.Errorf("shell: %w", err)
	case err != nil:
		out, retryErr := s.retry(ctx, stdin, command...)
		if retryErr != nil {
			return "", errors.Join(retryErr, fmt.Errorf("shell: %w", err))
		}
		return out, nil
	case status != 0:
		return "", &ExitError{Command: command[0], Status: status, Stderr: out}
	}
	return out, nil
}

// Script runs a bash script and returns its output, without surrounding white space.
func (sh Shell) Script(ctx context.Context, script string, args ...string) (string, error) {
	out, err := sh.Run(ctx, "", bashCommand(script, "script", args...)...)
	return strings.TrimSpace(out), err
}

// bashCommand returns the command that runs a script, with name as its $0.
func bashCommand(script, name string, args ...string) []string {
	return append([]string{"bash", "-c", script, name}, args...)
}

// readResult reads a command's output, up to the line with its exit status.
func readResult(output *bufio.Reader, token string) (out string, status int, err error) {
	var b strings.Builder
	for {
		line, err := output.ReadString('\n')
		if err != nil {
			return "", 0, fmt.Errorf("read: %w", err)
		}
		if end, ok := strings.CutPrefix(line, token+" "); ok {
			status, err := strconv.Atoi(strings.TrimSpace(end))
			return strings.TrimSuffix(b.String(), "\n"), status, err
		}
		b.WriteString(line)
	}
}

// encodeCommand writes a command for bash. Its input is a here-document, its standard error is
// printed only if it fails, and a last line has its exit status. A bash script runs in a subshell,
// which is faster than a new bash.
func encodeCommand(token, stdin string, command []string) string {
	line := plaintext.ShellQuote(command...)
	if len(command) > 3 && command[0] == "bash" && command[1] == "-c" {
		// Bash reads commands from a pipe with one system call for each byte, but not this data.
		line = fmt.Sprintf("LC_ALL=C IFS= read -rN %d cartwheel_script\n%s\n", len(command[2])+1, command[2])
		line += fmt.Sprintf(`(BASH_ARGV0=%s; set -- %s; eval "$cartwheel_script")`,
			plaintext.ShellQuote(command[3]), plaintext.ShellQuote(command[4:]...))
	}

	from := "</dev/null\n"
	if stdin != "" {
		from = "<<'" + token + "'\n" + strings.TrimSuffix(stdin, "\n") + "\n" + token + "\n"
	}

	const stderr = "${CARTWHEEL_DIR:-/tmp}/stderr.$$" // others can write to a real host's /tmp
	return line + " 2>" + stderr + " " + from +
		"s=$?; [ $s = 0 ] || cat " + stderr + "; printf '\\n%s %d\\n' " + token + " $s\n"
}
