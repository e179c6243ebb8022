package monitor

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/harness"
	"cartwheel/store"
)

// A reader reads a node's log. An error there asks a person to act, so it needs a cause. So does a
// warning of wrong data: nodes mend what they cannot read, which would hide who wrote it wrong.
type reader struct {
	slog.Handler
	life *life
}

func (r reader) WithAttrs(attrs []slog.Attr) slog.Handler {
	return reader{r.Handler.WithAttrs(attrs), r.life}
}

func (r reader) WithGroup(name string) slog.Handler {
	return reader{r.Handler.WithGroup(name), r.life}
}

func (r reader) Handle(ctx context.Context, line slog.Record) error {
	r.life.see(func() { r.life.logged(line) })
	return r.Handler.Handle(ctx, line)
}

func (l *life) logged(line slog.Record) {
	var cause error
	var peer store.NodeID
	for a := range line.Attrs {
		switch value := a.Value.Any().(type) {
		case error:
			cause = value
		case store.NodeID:
			peer = value
		}
	}
	switch {
	case line.Level >= slog.LevelWarn:
		l.warned(line, cause)
	case line.Message == "call failed", line.Message == "call was slow":
		l.notes = append(l.notes, l.now)
	case line.Message == "peer went down" && l.links[peer] != nil && l.links[peer].failures < 2:
		l.flaw(harness.Needless, "it takes %s for down after a single failure", peer)
	}
}

func (l *life) warned(line slog.Record, cause error) {
	if errors.Is(cause, store.ErrOverloaded) && l.config.HintSizeBytesMax > 0 {
		l.full = l.now
	}
	alarm := line.Level >= slog.LevelError
	l.alarmed = l.alarmed || alarm && l.damaged
	if l.well() && !l.damage &&
		(alarm || errors.Is(cause, store.ErrCorrupt) || errors.Is(cause, store.ErrInvalid)) {
		l.flaw(harness.Needless, "all disks are sound, and it logs %q (error: %v)",
			line.Message, cause)
	}
}

// A node logs calls that fail or are slow, within a limit (docs/OPERATIONS.md).
const (
	slowAfter    = 500 * time.Millisecond
	notesASecond = 10
)

// checkNoted wants a line in the log for such a request, and for no other.
func (l *life) checkNoted(v *visit) {
	l.notes = slices.DeleteFunc(l.notes, func(at time.Duration) bool {
		return l.now-at > time.Second
	})
	noted := len(l.notes) > 0 && l.notes[len(l.notes)-1] == l.now
	failed := errors.Is(v.err, store.ErrNoQuorum) && status.Code(v.err) == codes.Unavailable &&
		!errors.Is(v.err, store.ErrDraining)
	switch odd := failed || l.now-v.began >= slowAfter; {
	case odd && !noted && len(l.notes) < notesASecond:
		l.flaw(harness.Neglected, "its log does not say that %v has failed or was slow", v.request)
	case !odd && noted && v.err == nil && len(l.notes) == 1, len(l.notes) > 2*notesASecond:
		l.flaw(harness.Needless, "it logs more calls than it should, up to %v", v.request)
	}
}
