package docker

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
)

// A Shell runs scripts in a container of the host image that is on no engine, one after the other.
// It is safe for concurrent use.
type Shell struct{ shell *shell }

// NewShell returns a shell whose bash begins with the first script, and again after it was lost.
func NewShell(open Opener) Shell { return Shell{open.shell()} }

// Close ends the bash.
func (sh Shell) Close() { sh.shell.close() }

// Script runs a script and returns what it has printed, without the space around it.
func (sh Shell) Script(ctx context.Context, script string, args ...string) (string, error) {
	out, err := sh.shell.run(ctx, "", append([]string{"bash", "-c", script, "script"}, args...)...)
	return strings.TrimSpace(out), err
}

// DiskFaults lists what [Shell.Damage] and [Shell.Trace] can do.
func (sh Shell) DiskFaults(ctx context.Context) []string {
	_, err := sh.Script(ctx, "strace -o /dev/null true")
	return kernel{traces: err == nil}.diskFaults()
}

// Damage damages a file below dir.
func (sh Shell) Damage(ctx context.Context, dir string, f harness.DiskFault) error {
	_, err := sh.Script(ctx, damageScript, damageArgs(dir, f)...)
	return err
}

// Mend repairs the last damaged file, unless it has changed since.
func (sh Shell) Mend(ctx context.Context, dir string) error {
	_, err := sh.Script(ctx, damageScript, "mend", dir)
	return err
}

const (
	// traceScript returns when the tracer holds its process, or that has ended.
	traceScript = `"${@:2}" &>>/tmp/trace &
echo $! >/tmp/tracer
until grep -qs "Process $1 ` + attached + `" /tmp/trace || [ ! -e "/proc/$1/exe" ]; do
	kill -0 $! || { cat /tmp/trace >&2; exit 1; }
	sleep 0.02
done`
	untraceScript = `[ -e /tmp/tracer ] || exit 0
while grep -qsx strace "/proc/$(</tmp/tracer)/comm"; do kill -9 "$(</tmp/tracer)"; sleep 0.02; done
rm /tmp/tracer /tmp/trace`
)

// Trace delays or fails the system calls of a node's process until that ends, or until Untrace.
func (sh Shell) Trace(ctx context.Context, n harness.NodeID, pid string,
	f harness.DiskFault,
) error {
	ctx, cancel := context.WithTimeout(ctx, attachLimit)
	defer cancel()
	args := traceArgs(n, f)
	args[slices.Index(args, "-p")+1] = pid
	_, err := sh.Script(ctx, traceScript, append([]string{pid}, args...)...)
	return err
}

// Traced counts the calls that were hit since the last Untrace.
func (sh Shell) Traced(ctx context.Context) (uint64, error) {
	said, err := sh.Script(ctx, "[ ! -e /tmp/trace ] || cat /tmp/trace")
	return hits(said), err
}

// Untrace lets go of the traced process, if there is one.
func (sh Shell) Untrace(ctx context.Context) error {
	_, err := sh.Script(ctx, untraceScript)
	return err
}
