package engine

import (
	"cmp"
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
	firstNoteAfter = 5 * time.Second  // delay before the first message about an unready node
	noteEvery      = 30 * time.Second // interval between further messages
	// how long client programs may crash or violate the protocol, in case the store is not up yet
	brokenClientGrace = 10 * time.Second

	// how long a table or bucket may be missing, in case somebody is creating it right now
	missingSchemaGrace = 10 * time.Second
	// how long nodes that the run started may refuse logins: their users may not exist yet
	newUserGrace = 10 * time.Second
)

// A readinessWaiter waits for nodes to start serving. It reports why they do not, and gives up
// early on errors that waiting will not fix.
type readinessWaiter struct {
	note   func(format string, args ...any)
	giveUp func()
	// one-time setup commands for externally managed nodes
	prepare []string
	logins  []string     // the settings with which the client logs in
	started bool         // the run has started the nodes
	create  func() error // runs prepare; nil if the user must, or once it has succeeded
	failed  error        // of create

	missing time.Time // since when nodes have reported a missing schema
	next    time.Time // when to print the next message
	broken  time.Time // since when clients have only violated the protocol
	refused time.Time // since when nodes have refused the login
	gaveUp  bool
}

func (w *readinessWaiter) waiting(e *NotReady) {
	now := time.Now()
	if w.next.IsZero() {
		w.next = now.Add(firstNoteAfter)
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
	if w.create != nil && !w.missing.IsZero() {
		if w.failed = w.create(); w.failed == nil {
			w.note("created the schema that the client needs")
			w.create, w.missing = nil, time.Time{}
		}
	}
	switch {
	case !errors.Is(e, harness.ErrLogin):
		w.refused = time.Time{}
	case w.refused.IsZero():
		w.refused = now
	}
	if errors.Is(e, harness.ErrEnded) || errors.Is(e, harness.ErrSetup) ||
		!w.refused.IsZero() && (!w.started || now.Sub(w.refused) > newUserGrace) ||
		!w.broken.IsZero() && now.Sub(w.broken) > brokenClientGrace ||
		!w.missing.IsZero() && now.Sub(w.missing) > missingSchemaGrace {
		w.gaveUp = true
		w.giveUp()
	} else if now.After(w.next) {
		w.next = now.Add(noteEvery)
		w.note("%s does not serve yet: %v", e.Node, e)
	}
}

// advice says what to do about a node that did not serve within the startup limit.
func (w *readinessWaiter) advice(startup time.Duration) (text string) {
	if !w.gaveUp {
		text = fmt.Sprintf("\nIf the store needs more than %v to start, raise --startup.", startup)
	}
	if !w.refused.IsZero() {
		text += "\nCheck the settings " + cmp.Or(strings.Join(w.logins, ", "), "for the login") +
			" and those of TLS: see \"Secured clusters\" in docs/reference/STORES.md."
	}
	if len(w.prepare) > 0 && (!w.gaveUp || !w.missing.IsZero()) {
		if w.failed != nil {
			text += fmt.Sprintf("\nCreating the schema on the first node failed: %v", w.failed)
		}
		how := "Nodes that are already running must be prepared. Run this once, on one of them"
		if w.started {
			how = "If the schema is missing, add a service to the compose file that does this on a node"
		}
		text += "\n" + how + ":\n  " + strings.ReplaceAll(strings.Join(w.prepare, "\n"), "\n", "\n  ")
	}
	return text
}
