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
	"cartwheel/internal/storeerror"
)

const (
	firstNoteAfter = 5 * time.Second  // delay before the first message about an unready node
	noteInterval   = 30 * time.Second // interval between further messages
	// how long client programs may crash or violate the protocol, in case the store is not up yet
	brokenClientGrace = 10 * time.Second

	// how long a table or bucket may be missing, in case somebody is creating it right now
	missingSchemaGrace = 10 * time.Second
	// how long nodes that the run started may refuse logins: their users may not exist yet
	newUserGrace = 10 * time.Second
	// how long a node and the client may misunderstand each other, in case the node is starting
	mismatchGrace = 10 * time.Second
	// how long a node may lack its peers while only the client is checked
	missingPeersGrace = 30 * time.Second
	// how long a node may take every read and fail it, without a sign that it is still starting
	lastingErrorGrace = time.Minute
)

// A readinessWaiter waits for nodes to start serving. It reports why they do not, and gives up
// early on errors that waiting will not fix.
type readinessWaiter struct {
	note   func(format string, args ...any)
	giveUp func()
	// one-time setup commands for externally managed nodes
	setupCommands []string
	loginSettings []string     // the settings with which the client logs in
	startedNodes  bool         // the run has started the nodes
	runSetup      func() error // runs setupCommands; nil if the user must, or once it has succeeded
	setupErr      error        // of runSetup

	checksClient  bool // the run only checks its client, and the user is waiting
	startupStated bool // the store has a startup limit of its own, so it may be slow
	startupRaised bool // that limit is above the default

	mismatches, missingPeers, lastingErrors recurringError
	mayBeMissingKey                         bool // the last error may be how the store answers for a missing key

	schemaMissingSince  time.Time // since when nodes have reported a missing schema
	nextNoteAt          time.Time // when to print the next message
	protocolErrorsSince time.Time // since when clients have only violated the protocol
	loginRefusedSince   time.Time // since when nodes have refused the login
	gaveUp              bool
}

// A recurringError is a kind of error that one node keeps returning, perhaps between others.
type recurringError struct {
	node   harness.NodeID
	since  time.Time
	lasted time.Duration // 0 unless the latest error is of this kind
}

func (r *recurringError) observe(n harness.NodeID, occurred bool) {
	r.lasted = 0
	if occurred && r.node != n {
		r.node, r.since = n, time.Now()
	} else if occurred {
		r.lasted = time.Since(r.since)
	}
}

// isSetupWrong reports whether a node has answered for too long in a way that suggests a mistake in
// the client or in the cluster. A stated startup limit asks for patience.
func (w *readinessWaiter) isSetupWrong(e *NotReady) bool {
	w.mayBeMissingKey = errors.Is(e, storeerror.ErrMayBeMissingKey)
	w.mismatches.observe(e.Node, storeerror.IsMismatch(e))
	w.missingPeers.observe(e.Node, storeerror.IsLackOfPeers(e.Error()))
	if w.lastingErrors.observe(e.Node, true); !storeerror.IsMarkedPermanent(e) {
		w.lastingErrors = recurringError{}
	}

	isPatient := w.startupStated
	if errors.Is(e, storeerror.ErrRedirect) { // a node that redirects has started
		isPatient = false
	} else if storeerror.IsUnreadableSuccess(e) { // so has this one, almost certainly
		isPatient = w.startupRaised
	}

	return !isPatient && len(w.setupCommands) == 0 &&
		(w.mismatches.lasted > mismatchGrace || w.lastingErrors.lasted > lastingErrorGrace ||
			w.checksClient && w.missingPeers.lasted > missingPeersGrace)
}

func (w *readinessWaiter) onNotReady(e *NotReady) {
	now := time.Now()
	if w.nextNoteAt.IsZero() {
		w.nextNoteAt = now.Add(firstNoteAfter)
	}

	_, isProtocolError := errors.AsType[*bridge.ProtocolError](e)
	switch {
	case !isProtocolError || errors.Is(e, context.DeadlineExceeded):
		w.protocolErrorsSince = time.Time{}
	case w.protocolErrorsSince.IsZero():
		w.protocolErrorsSince = now
	}

	switch {
	case len(w.setupCommands) == 0 || !storeerror.IsMissingSchema(e.Error()):
		w.schemaMissingSince = time.Time{}
	case w.schemaMissingSince.IsZero():
		w.schemaMissingSince = now
	}

	if w.runSetup != nil && !w.schemaMissingSince.IsZero() {
		if w.setupErr = w.runSetup(); w.setupErr == nil {
			w.note("created the schema that the client needs")
			w.runSetup, w.schemaMissingSince = nil, time.Time{}
		}
	}

	switch {
	case !errors.Is(e, harness.ErrLogin):
		w.loginRefusedSince = time.Time{}
	case w.loginRefusedSince.IsZero():
		w.loginRefusedSince = now
	}

	if w.isSetupWrong(e) || errors.Is(e, harness.ErrEnded) || errors.Is(e, harness.ErrSetup) ||
		!w.loginRefusedSince.IsZero() && (!w.startedNodes || now.Sub(w.loginRefusedSince) > newUserGrace) ||
		!w.protocolErrorsSince.IsZero() && now.Sub(w.protocolErrorsSince) > brokenClientGrace ||
		!w.schemaMissingSince.IsZero() && now.Sub(w.schemaMissingSince) > missingSchemaGrace {
		w.gaveUp = true
		w.giveUp()
	} else if now.After(w.nextNoteAt) {
		w.nextNoteAt = now.Add(noteInterval)
		w.note("%s does not serve yet: %v", e.Node, e)
	}
}

// timeoutAdvice says what to do about a node that did not serve within the startup limit.
func (w *readinessWaiter) timeoutAdvice(startup time.Duration) (text string) {
	if !w.gaveUp {
		text = fmt.Sprintf("\nIf the store needs more than %v to start, raise --startup.", startup)
	}

	switch {
	case w.mismatches.lasted > 0:
		text += "\nThe node answers, but it and the client do not understand each other, so the client is the " +
			"likely cause. Check its protocol, its requests and the port: see docs/guides/YOUR-STORE.md."
	case w.missingPeers.lasted > 0 && w.mayBeMissingKey:
		text += "\nThe node fails to read a key that was never written. If the store always answers like this " +
			"for a missing key, describe the answer in api.get.not-found, or let your client program report no " +
			"value. Otherwise check the addresses that the nodes have of each other."
	case w.missingPeers.lasted > 0:
		text += "\nThe node answers, but seems to lack its peers, so the cluster's set-up is the likely cause. " +
			"Check the addresses that the nodes have of each other."
	case w.lastingErrors.lasted > lastingErrorGrace:
		text += "\nThe node takes requests, but has failed every read for a minute. Its log may show why."
	}
	if w.gaveUp && !w.startupRaised && w.mismatches.lasted+w.missingPeers.lasted+w.lastingErrors.lasted > 0 {
		text += " If the node answers like this while it starts, pass --startup 10m."
	}

	if !w.loginRefusedSince.IsZero() {
		text += "\nCheck the settings " + cmp.Or(strings.Join(w.loginSettings, ", "), "for the login") +
			" and those of TLS: see \"Secured clusters\" in docs/reference/STORES.md."
	}

	if len(w.setupCommands) > 0 && (!w.gaveUp || !w.schemaMissingSince.IsZero()) {
		if w.setupErr != nil {
			text += fmt.Sprintf("\nCreating the schema on the first node failed: %v", w.setupErr)
		}
		instruction := "Nodes that are already running must be prepared. Run this once, on one of them"
		if w.startedNodes {
			instruction = "If the schema is missing, add a service to the compose file that does this on a node"
		}
		text += "\n" + instruction + ":\n  " + strings.ReplaceAll(strings.Join(w.setupCommands, "\n"), "\n", "\n  ")
	}
	return text
}
