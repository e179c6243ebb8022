package reference

import (
	"cmp"
	"slices"

	"cartwheel/store"
)

func messageUnless(holds bool, problem string) string {
	if holds {
		return ""
	}
	return problem
}

// countSuccessfulReplies counts the successful replies that satisfy which, and the distinct nodes
// that sent them.
func countSuccessfulReplies(m store.Meta, which func(store.Reply) bool) (replies, nodes int) {
	var seen []store.NodeID
	for _, r := range m.Replies {
		if r.State < store.ReplicaFailed && which(r) {
			seen = append(seen, r.Node)
		}
	}
	slices.Sort(seen)
	return len(seen), len(slices.Compact(seen))
}

// A quorumOptions holds the quorum options of a request. 0 means the store's default.
type quorumOptions struct {
	n, acks, owners, nodes int
	mode                   store.Mode
}

// findContradiction returns the first way in which a response's metadata contradicts the quorum, or
// "".
func (q quorumOptions) findContradiction(m store.Meta, siblings int) string {
	_, nodes := countSuccessfulReplies(m, func(store.Reply) bool { return true })
	_, owners := countSuccessfulReplies(m, func(r store.Reply) bool { return r.For == "" })
	_, others := countSuccessfulReplies(m, func(r store.Reply) bool { return r.For != "" })
	return cmp.Or(
		messageUnless(m.N == cmp.Or(q.n, m.N) && m.Need >= max(q.acks, 1), "it used a different N or quorum"),
		messageUnless(nodes >= max(m.Need, q.nodes), "too few nodes have answered"),
		messageUnless(owners >= q.owners && (q.mode != store.Strict || owners >= m.Need),
			"too few owners have answered"),
		messageUnless(m.Owners <= owners && m.StandIns <= others && m.Owners+m.StandIns >= m.Need,
			"owners and fallback nodes are counted wrong"),
		messageUnless(m.Degraded == (m.Owners < m.Need), "it is wrong about being degraded"),
		messageUnless(m.Siblings == siblings && (siblings == 0 || m.VectorEntries > 0), "siblings are counted wrong"),
		messageUnless(!slices.ContainsFunc(m.Replies, func(r store.Reply) bool {
			return r.Node == r.For || r.RTT < 0 || r.RTT > m.Total
		}), "a reply has an impossible node or round-trip time"))
}

// findReadViolation returns the first way in which the response to a get contradicts its options,
// or "".
func findReadViolation(o store.ReadOptions, r store.ReadResult) string {
	m := r.Meta
	repaired, _ := countSuccessfulReplies(m, func(r store.Reply) bool { return r.State == store.ReplicaRepaired })
	knowing, _ := countSuccessfulReplies(m, func(r store.Reply) bool { return r.State != store.ReplicaNotFound })
	mayBlock := o.Repair == store.RepairBlocking || o.Repair == store.RepairDefault
	return cmp.Or(
		quorumOptions{o.N, o.R, o.PR, o.NodeConfirms, o.Mode}.findContradiction(m, len(r.Siblings)),
		messageUnless(o.R == 0 || m.Need == o.R, "it used a different N or quorum"),
		messageUnless(m.Repairs == repaired && (repaired == 0 || mayBlock), "repairs are counted wrong"),
		messageUnless(len(r.Siblings) == 0 || knowing > 0, "it shows what no replica has"),
		messageUnless(knowing >= m.Need || honorsNotFoundMode(o, m), "it stopped looking for the key too early"))
}

// honorsNotFoundMode reports whether a read that found the key on too few replicas waited for
// as many answers as its not-found mode requires.
func honorsNotFoundMode(o store.ReadOptions, m store.Meta) bool {
	enough := m.N
	switch {
	case o.NotFound <= store.NotFoundCounts:
		return true
	case o.NotFound == store.NotFoundBasicQuorum:
		enough = m.N/2 + 1
	}
	return len(m.Replies) >= enough
}

// findFailureViolation is [findReadViolation] for the error of a get, put or delete that has missed
// its quorum.
func findFailureViolation(op string, missed *store.QuorumError) string {
	return cmp.Or(
		messageUnless(missed.Op == op, "its error names another request"),
		messageUnless(missed.Acks < missed.Need, "its error counts enough answers"),
		messageUnless(missed.Acks <= missed.Sent, "its error counts more answers than requests"))
}

// findWriteViolation is [findReadViolation] for a put or delete.
func findWriteViolation(o store.WriteOptions, past store.Context, r store.WriteResult) string {
	m := r.Meta
	hints, _ := countSuccessfulReplies(m, func(r store.Reply) bool { return r.For != "" })
	_, nodes := countSuccessfulReplies(m, func(store.Reply) bool { return true })
	durable := 0 // an existing cluster may have any default durability
	switch o.Durability {
	case store.DurabilityOne:
		durable = 1
	case store.DurabilityAll:
		durable = m.Need
	}

	return cmp.Or(
		quorumOptions{o.N, max(o.W, o.DW), o.PW, o.NodeConfirms, o.Mode}.findContradiction(m, len(r.Siblings)),
		messageUnless(o.W == 0 || m.Need == max(o.W, o.DW), "it used a different N or quorum"),
		messageUnless(max(durable, o.DW) <= m.Durable && m.Durable <= nodes, "too few disks have it"),
		messageUnless(m.Hinted == hints, "hints are counted wrong"),
		messageUnless(!r.WriteID.IsZero() && len(r.Context) > 0, "it has no write id or no context"),
		messageUnless(len(past) > 0 || len(r.Siblings) <= store.SiblingsMax, "the key was full"))
}
