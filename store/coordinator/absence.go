package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
)

// A fallback node knows nothing of most keys, and says so sooner than an owner can read its disk.
// Its answer counts toward R, but is no reason to tell a client that a key has no value.

// noteOwnerResponse records what an owner's answer contributes to the proof that a key is absent.
func (r *readRequest) noteOwnerResponse(resp replicaResponse) {
	switch {
	case resp.hintFor() != "":
	case resp.err == nil:
		r.intactOwnerAnswers++
	case errors.Is(resp.err, store.ErrReadOnly), errors.Is(resp.err, store.ErrWrongRing),
		errors.Is(resp.err, store.ErrOverloaded):
		r.withholdingOwner = resp.node
	}
}

// awaitAbsenceConfirmed waits for further answers while the read has found no value, and may still
// find one. It fails if the read has found nothing, but an owner withholds its data.
func (r *readRequest) awaitAbsenceConfirmed(caller context.Context) error {
	// Last resorts count toward a basic quorum, although fallback nodes have the newer writes.
	isPremature := r.options.NotFound == store.NotFoundBasicQuorum &&
		slices.ContainsFunc(r.successes, func(resp replicaResponse) bool { return resp.lastResort })

	for r.pending.hasAny() && (isPremature || r.mayBeWithheld() || r.ownerMayHaveValue()) {
		if r.awaitEvent(caller.Done()) == callerGone {
			return r.interruptedError(caller)
		}
		r.mergeResponses()
	}

	if r.mayBeWithheld() {
		return fmt.Errorf("found nothing, but %s is fenced or overloaded, and may have the key: %w",
			r.withholdingOwner, r.report.quorumError(0))
	}
	return nil
}

func (r *readRequest) mayBeWithheld() bool {
	return r.withholdingOwner != "" && r.intactOwnerAnswers == 0 && r.merged.IsZero()
}

// ownerMayHaveValue reports whether the read has no value from fewer than R owners, and another
// owner has yet to answer.
func (r *readRequest) ownerMayHaveValue() bool {
	isValue := func(s store.Sibling) bool { return !s.Tombstone }
	return r.intactOwnerAnswers < r.options.R && r.pending.hasOwner() &&
		!slices.ContainsFunc(r.c.visibleSiblings(r.key, r.merged), isValue)
}
