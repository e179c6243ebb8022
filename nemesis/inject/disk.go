package inject

import (
	"context"
	_ "embed"
	"errors"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/tracer"
)

//go:embed damage.sh
var damageScript string

// SupportedDiskFaults lists the supported disk faults. Only damage to files works without ptrace.
func SupportedDiskFaults(canTrace bool) []string {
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
	return append(bashCommand(damageScript, "damage.sh", strings.Join(f.Does(), ""), dir,
		millionths(f.File), millionths(max(f.Rotten, f.Rotting, f.Truncated))), patterns...)
}

// StatusUnchanged is the exit status of [UndoDamageCommand] if a directory still equals its copy.
const StatusUnchanged = 3

// UndoDamageCommand returns the command that undoes the last damage, unless the file has changed.
func UndoDamageCommand(dir string) []string {
	return bashCommand(damageScript, "damage.sh", "mend", dir)
}

// WrittenSinceCommand returns the command that prints a file below dir that was written after a
// time, or nothing if there is none.
func WrittenSinceCommand(dir string, since time.Time) []string {
	return []string{
		"find", dir, "-ignore_readdir_race", "-type", "f",
		"-newermt", since.UTC().Format(time.RFC3339Nano), "-print", "-quit",
	}
}

// DiskFaults lists what [Shell.Damage] and [Shell.Trace] can do.
func (sh Shell) DiskFaults(ctx context.Context) []string {
	pid, err := sh.Script(ctx, "sleep 5 &>/dev/null & echo $!")
	if err == nil {
		err = errors.Join(sh.Trace(ctx, "", pid, harness.DiskFault{Full: true}), sh.Untrace(ctx))
	}
	return SupportedDiskFaults(err == nil)
}

// Damage damages a file below dir.
func (sh Shell) Damage(ctx context.Context, dir string, f harness.DiskFault) error {
	_, err := sh.Run(ctx, "", DamageCommand(dir, f)...)
	return err
}

// RepairFile repairs the last damaged file, unless it has changed since.
func (sh Shell) RepairFile(ctx context.Context, dir string) error {
	_, err := sh.Run(ctx, "", UndoDamageCommand(dir)...)
	return err
}

// Trace delays or fails the system calls of a node's process until that ends, or until Untrace.
// The shell must find the shaper at /shaper.
func (sh Shell) Trace(ctx context.Context, _ harness.NodeID, pid string, f harness.DiskFault) error {
	root, err := strconv.Atoi(pid)
	if err == nil {
		sh.bash.traces.Store(true)
		_, err = sh.bash.tracer.SendRequest(ctx, tracer.Request{Op: tracer.InjectDiskFault, Root: root, Disk: f})
	}
	return err
}

// Traced counts the system calls that were delayed or failed since the last Untrace.
func (sh Shell) Traced(ctx context.Context) (uint64, error) {
	if !sh.bash.traces.Load() {
		return 0, nil
	}
	reply, err := sh.bash.tracer.SendRequest(ctx, tracer.Request{Op: tracer.Poll})
	return reply.Hits, err
}

// Untrace detaches from the traced process, if there is one.
func (sh Shell) Untrace(ctx context.Context) (err error) {
	if sh.bash.traces.Swap(false) {
		_, err = sh.bash.tracer.SendRequest(ctx, tracer.Request{Op: tracer.Heal})
	}
	return err
}
