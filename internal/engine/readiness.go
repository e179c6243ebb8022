package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/internal/text/storeerror"
)

const (
	silence = 5 * time.Second  // until it is told why a node does not serve
	again   = 30 * time.Second // and until it is told again
	// for clients that die or talk nonsense, maybe since the store is not up
	forgiven = 10 * time.Second

	// for a missing table or bucket, which somebody may be creating right now
	unprepared = 10 * time.Second
)

// A readinessWaiter waits for nodes to start serving. It reports why they do not, and gives up
// where waiting is of no use.
type readinessWaiter struct {
	note   func(format string, args ...any)
	giveUp func()
	// commands that nodes which run already need once
	prepare []string

	missing time.Time // since when nodes have said that what prepare creates is missing
	next    time.Time // when to tell
	broken  time.Time // since when clients have done nothing but break the protocol
	gaveUp  bool
}

func (w *readinessWaiter) waiting(e *NotReady) {
	now := time.Now()
	if w.next.IsZero() {
		w.next = now.Add(silence)
	}
	var b *bridge.Broken
	switch {
	case !errors.As(e, &b) || errors.Is(e, context.DeadlineExceeded):
		w.broken = time.Time{}
	case w.broken.IsZero():
		w.broken = now
	}
	switch {
	case len(w.prepare) == 0 || !storeerror.Missing(e.Error()):
		w.missing = time.Time{}
	case w.missing.IsZero():
		w.missing = now
	}
	if errors.Is(e, harness.ErrEnded) || errors.Is(e, harness.ErrSetup) ||
		!w.broken.IsZero() && now.Sub(w.broken) > forgiven ||
		!w.missing.IsZero() && now.Sub(w.missing) > unprepared {
		w.gaveUp = true
		w.giveUp()
	} else if now.After(w.next) {
		w.next = now.Add(again)
		w.note("%s does not serve yet: %v", e.Node, e)
	}
}

// advice says what to do about a node that did not serve within the startup limit.
func (w *readinessWaiter) advice(startup time.Duration) (text string) {
	if !w.gaveUp {
		text = fmt.Sprintf("\nIf the store needs more than %v to start, raise --startup.", startup)
	}
	if len(w.prepare) > 0 && (!w.gaveUp || !w.missing.IsZero()) {
		text += "\nNodes that are already running must be prepared. Run this once, on one of them:\n  " +
			strings.ReplaceAll(strings.Join(w.prepare, "\n"), "\n", "\n  ")
	}
	return text
}
