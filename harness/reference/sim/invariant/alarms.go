package invariant

import (
	"context"
	"errors"
	"log/slog"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
)

// A logWatcher inspects a node's log. An error entry asks a person to act, so it must have a real
// cause. So must a warning about corrupt or invalid data: nodes repair what they cannot read,
// which would hide the bug that wrote it.
type logWatcher struct {
	slog.Handler
	proc *processState
}

func (r logWatcher) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logWatcher{r.Handler.WithAttrs(attrs), r.proc}
}

func (r logWatcher) WithGroup(name string) slog.Handler {
	return logWatcher{r.Handler.WithGroup(name), r.proc}
}

func (r logWatcher) Handle(ctx context.Context, line slog.Record) error {
	if line.Level >= slog.LevelWarn {
		r.proc.runLockedIfAlive(func() { r.proc.checkLoggedWarning(line) })
	}
	return r.Handler.Handle(ctx, line)
}

func (ps *processState) checkLoggedWarning(line slog.Record) {
	var cause error
	for a := range line.Attrs {
		if err, ok := a.Value.Any().(error); ok {
			cause = err
		}
	}
	if errors.Is(cause, store.ErrOverloaded) && ps.config.HintSizeBytesMax > 0 {
		ps.lastHintRejection = ps.now
	}

	// A node whose join was aborted misses the next sweep, and then sets its copies aside.
	if errors.Is(cause, transition.ErrOutdated) && !isMember(ps.layouts(), ps.ID) {
		ps.damaged, ps.anyDiskDamaged = true, true
	}

	alarm := line.Level >= slog.LevelError
	ps.raisedAlarm = ps.raisedAlarm || alarm
	ps.loggedError = ps.loggedError || alarm && ps.damaged
	if ps.isHealthy() && !ps.anyDiskDamaged &&
		(alarm || errors.Is(cause, store.ErrCorrupt) || errors.Is(cause, store.ErrInvalid)) {
		ps.recordViolation(noFalseAlarms, "all disks are sound, and it logs %q (error: %v)", line.Message, cause)
	}
}
