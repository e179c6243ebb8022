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

// acceptRefillingNode turns the error of a node that is being refilled into an answer of last
// resort, unless the read needs owners. It returns other responses unchanged.
func (r *readRequest) acceptRefillingNode(resp replicaResponse) replicaResponse {
	refill, ok := errors.AsType[*storage.RefillError](resp.err)
	if !ok || r.options.Mode == store.Strict || r.options.PR > 0 {
		return resp
	}

	if !refill.Stale {
		r.incomplete = append(r.incomplete, resp.node)
	}
	resp.set, resp.err, resp.lastResort = refill.Set, nil, true
	return resp
}

// awaitAbsenceConfirmed waits for the outstanding answers if the read could not succeed without them.
// A basic quorum may have been reached with the answer of a node that has lost the key.
func (r *readRequest) awaitAbsenceConfirmed(caller context.Context) error {
	for {
		err := r.checkAbsenceConfirmed()
		if err == nil || !r.pending.hasAny() {
			return err
		}

		if r.awaitEvent(caller.Done()) == callerGone {
			return r.interruptedError(caller)
		}
		r.mergeResponses()
	}
}

// checkAbsenceConfirmed returns an error if no node has the key, and the quorum depends on nodes
// that may have lost it.
func (r *readRequest) checkAbsenceConfirmed() error {
	if len(r.incomplete) == 0 || !r.merged.IsZero() {
		return nil
	}

	witnesses := r.report.countSuccessfulNodes(func(reply store.Reply) bool {
		return !slices.Contains(r.incomplete, reply.Node)
	})
	if witnesses >= r.report.need {
		return nil
	}
	return fmt.Errorf("found nothing, but %v may have lost the key: %w", r.incomplete, r.report.quorumError(witnesses))
}
