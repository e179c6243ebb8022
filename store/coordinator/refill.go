package coordinator

import (
	"errors"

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
