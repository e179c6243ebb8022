package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/storage"
)

// A node that is being refilled may lack writes that it has acknowledged, so it cannot be part of a
// quorum that must intersect theirs. A sloppy read promises no such thing, and is better served by
// that node than not at all. See package trust.

// markLastResort marks the answers that a sloppy read counts only if too few other nodes answer:
// those of nodes that are being refilled, and of nodes whose writes go to fallback nodes.
func (r *readRequest) markLastResort(resp replicaResponse) replicaResponse {
	if r.options.Mode == store.Strict || r.options.PR > 0 {
		return resp
	}
	if refill, ok := errors.AsType[*storage.RefillError](resp.err); ok {
		resp.set, resp.err, resp.lastResort = refill.Set, nil, true
	} else if resp.err == nil {
		resp.lastResort = !r.c.acceptsWrites(resp.node)
	}
	return resp
}

// isFencedError reports whether a replica's answer to a read says that it withholds data.
func isFencedError(err error) bool {
	if refill, ok := errors.AsType[*storage.RefillError](err); ok {
		return !refill.Stale
	}
	return errors.Is(err, store.ErrReadOnly) || errors.Is(err, store.ErrWrongRing)
}

// awaitAbsenceConfirmed fails if the read has found nothing, but fenced data may have the key. It
// first waits for the outstanding answers, also if last resorts have counted toward a basic quorum.
func (r *readRequest) awaitAbsenceConfirmed(caller context.Context) error {
	mayBeFenced := func() bool { return r.fencedOwner != "" && !r.intactOwnerAnswered && r.merged.IsZero() }
	isPremature := r.options.NotFound == store.NotFoundBasicQuorum &&
		slices.ContainsFunc(r.successes, func(resp replicaResponse) bool { return resp.lastResort })

	for (isPremature || mayBeFenced()) && r.pending.hasAny() {
		if r.awaitEvent(caller.Done()) == callerGone {
			return r.interruptedError(caller)
		}
		r.mergeResponses()
	}

	if mayBeFenced() {
		return fmt.Errorf("found nothing, but the fenced data of %s may have the key: %w",
			r.fencedOwner, r.report.quorumError(0))
	}
	return nil
}
