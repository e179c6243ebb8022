package runner

import (
	"context"
	"sync"
	"time"

	"cartwheel/internal/panics"
	"cartwheel/internal/storeerror"
)

const (
	permanentErrorPollEvery = 2 * time.Second // interval between probes of all nodes
	// How long all nodes must return the same error, in addition to the store's failure detection
	// time. An error about missing data is clearer evidence than an unrecognized error.
	missingDataPermanentAfter = 10 * time.Second
	unknownAfter              = 30 * time.Second
)

// A permanentErrorTracker tracks an error that all nodes give, such as "stream not found".
type permanentErrorTracker struct {
	mu            sync.Mutex // held by the one goroutine that probes; others do not wait for it
	text          string
	since, probed time.Duration
}

// allNodesFailPermanently reports whether all nodes have returned the same permanent error for so
// long that further waiting is pointless. waitingSince is when the caller began to wait. This only
// shortens waits; the checkers decide what the failures mean.
func (r *runState) allNodesFailPermanently(ctx context.Context, waitingSince time.Duration) bool {
	p := &r.permanentErr
	if r.opts.Recovery != Observed || r.now() < waitingSince+permanentErrorPollEvery ||
		r.recoveries.activeFaults.Load() > 0 || !p.mu.TryLock() {
		return false
	}
	defer p.mu.Unlock()

	if r.now() < p.probed+permanentErrorPollEvery {
		return false
	}

	text := r.sharedPermanentError(ctx)
	if p.probed = r.now(); storeerror.CommonPermanentError(p.text, text) == "" {
		p.text, p.since = text, p.probed
	}

	limit := unknownAfter
	if storeerror.IsMissingSchema(text) {
		limit = missingDataPermanentAfter
	}
	if text == "" || p.probed < p.since+limit+r.opts.Workload.Terms.TimeLimits.Notice {
		return false
	}

	p.probed = 0 // so that all other waits end, too
	r.progress.addNote("not waiting any longer, because every node answers: " + text)
	return true
}

// sharedPermanentError returns the permanent error with which all nodes fail to serve, or "".
func (r *runState) sharedPermanentError(ctx context.Context) string {
	var texts []string
	for _, n := range r.initialClientNodes() {
		attempt, cancel := context.WithTimeout(ctx, r.clientStartTimeout()+2*r.opts.OpTimeout)
		err := panics.Catch(func() error { return r.opts.Target.Ready(attempt, r.opts.Cluster, n) })
		cancel()
		if err == nil {
			return ""
		}
		if texts = append(texts, storeerror.TextWithoutPrefix(err)); storeerror.CommonPermanentError(texts...) == "" {
			return ""
		}
	}
	return storeerror.CommonPermanentError(texts...)
}
