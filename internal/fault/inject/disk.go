package inject

import (
	"context"
	_ "embed"
	"strconv"
	"strings"

	"cartwheel/harness"
)

//go:embed damage.sh
var damageScript string

// DiskFaults lists the supported disk faults. Only damage to files works without strace.
func DiskFaults(canTrace bool) []string {
	files := []string{harness.DiskRotten, harness.DiskRotting, harness.DiskTruncated}
	if !canTrace {
		return files
	}
	return append([]string{
		harness.DiskSlow, harness.DiskReadErrors, harness.DiskWriteErrors,
		harness.DiskFull, harness.DiskReadOnly,
	}, files...)
}

// DamageCommand returns the command that damages one file below dir, or the whole directory, and
// prints what it changed. If patterns are given, the file must match one. The command keeps a
// backup in /tmp.
func DamageCommand(dir string, f harness.DiskFault, patterns ...string) []string {
	millionths := func(part float64) string { return strconv.Itoa(int(part * 1e6)) }
	return append(bash(damageScript, "damage.sh", strings.Join(f.Does(), ""), dir,
		millionths(f.File), millionths(max(f.Rotten, f.Rotting, f.Truncated))), patterns...)
}

// RepairCommand returns the command that undoes the last damage, unless the file has changed.
func RepairCommand(dir string) []string { return bash(damageScript, "damage.sh", "mend", dir) }

// DiskFaults lists what [Shell.Damage] and [Shell.Trace] can do.
func (sh Shell) DiskFaults(ctx context.Context) []string {
	_, err := sh.Script(ctx, "strace -o /dev/null true")
	return DiskFaults(err == nil)
}

// Damage damages a file below dir.
func (sh Shell) Damage(ctx context.Context, dir string, f harness.DiskFault) error {
	_, err := sh.Run(ctx, "", DamageCommand(dir, f)...)
	return err
}

// Mend repairs the last damaged file, unless it has changed since.
func (sh Shell) Mend(ctx context.Context, dir string) error {
	_, err := sh.Run(ctx, "", RepairCommand(dir)...)
	return err
}

const (
	// traceScript returns when strace has attached, or the process has exited.
	traceScript = `"${@:2}" &>>/tmp/trace &
echo $! >/tmp/tracer
until grep -qs "Process $1 ` + TraceAttached + `" /tmp/trace || [ ! -e "/proc/$1/exe" ]; do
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
	ctx, cancel := context.WithTimeout(ctx, TraceTimeout)
	defer cancel()
	_, err := sh.Script(ctx, traceScript, append([]string{pid}, TraceCommand(n, pid, f)...)...)
	return err
}

// Traced counts the system calls that were delayed or failed since the last Untrace.
func (sh Shell) Traced(ctx context.Context) (uint64, error) {
	log, err := sh.Script(ctx, "[ ! -e /tmp/trace ] || cat /tmp/trace")
	return CountHits(log), err
}

// Untrace detaches from the traced process, if there is one.
func (sh Shell) Untrace(ctx context.Context) error {
	_, err := sh.Script(ctx, untraceScript)
	return err
}
