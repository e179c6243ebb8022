package cartwheel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

// wrongMax is how many answers that break the contract are kept.
const wrongMax = 10

// expect notes what is wrong with an answer of a node, unless it holds. The contract is what the
// store's API documents beyond the values, which are for the checkers.
func (t *Target) expect(n harness.NodeID, holds bool, format string, args ...any) {
	if holds {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.wrong) < wrongMax {
		t.wrong = append(t.wrong, harness.Flaw{
			Kind: harness.WrongAnswer, Count: 1, What: string(n) + ": " + fmt.Sprintf(format, args...),
		})
	}
}

// noted returns what expect and the monitor have noted since the last call.
func (t *Target) noted() (all []harness.Flaw) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all, t.wrong = t.wrong, nil
	if t.monitor != nil {
		all = append(all, t.monitor()...)
	}
	return all
}

// checked requests hold every answer to what was asked.
type checked struct {
	requests
	target *Target
	node   harness.NodeID
}

func (c checked) Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult,
	error,
) {
	r, err := c.requests.Get(ctx, key, o)
	c.judge("get", key, o, r.Meta, err, func() string { return wrongRead(o, r) })
	return r, err
}

func (c checked) Put(ctx context.Context, key store.Key, value []byte, past store.Context,
	o store.WriteOptions,
) (store.WriteResult, error) {
	r, err := c.requests.Put(ctx, key, value, past, o)
	c.judge("put", key, o, r.Meta, err, func() string { return wrongWrite(o, past, r) })
	return r, err
}

func (c checked) Delete(ctx context.Context, key store.Key, past store.Context,
	o store.WriteOptions,
) (store.WriteResult, error) {
	r, err := c.requests.Delete(ctx, key, past, o)
	c.judge("delete", key, o, r.Meta, err, func() string { return wrongWrite(o, past, r) })
	return r, err
}

// judge looks at the answer or, if a quorum was missed, at the error.
func (c checked) judge(op string, key store.Key, options any, m store.Meta, err error,
	ofAnswer func() string,
) {
	var wrong string
	var missed *store.QuorumError
	switch {
	case err == nil:
		wrong = ofAnswer()
	case op == "get" && !client.Definite(err):
		wrong = "its error says that it may take effect"
	case errors.As(err, &missed):
		m, wrong = missed.Meta, cmp.Or(
			unless(missed.Op == op, "its error names another request"),
			unless(missed.Acks <= missed.Sent, "its error counts more answers than requests"))
	}
	if wrong != "" {
		c.target.expect(c.node, false, "%s of key %q: %s. It asked for %+v, and was told %+v", op,
			key, wrong, options, m)
	}
}

// checkStats holds a client to its options. At most one read in ten may be hedged.
func (t *Target) checkStats(n harness.NodeID, s client.Stats) {
	routed := t.routing == client.ClientDriven
	t.expect(n, (routed || s.Direct+s.Refreshes == 0) && s.HedgeWins <= s.Hedged &&
		(t.hedge != 0 || s.Hedged == 0) && s.Hedged <= s.Direct/10+hedgesSaved,
		"its client counts %+v, which its options do not allow", s)
}

// hedgesSaved is how many hedges a client may earn before it knows the layout.
const hedgesSaved = 10

func unless(holds bool, wrong string) string {
	if holds {
		return ""
	}
	return wrong
}

// took counts the replies of those that did what they were asked, and these nodes.
func took(m store.Meta, which func(store.Reply) bool) (replies, nodes int) {
	var seen []store.NodeID
	for _, r := range m.Replies {
		if r.State < store.ReplicaFailed && which(r) {
			seen = append(seen, r.Node)
		}
	}
	slices.Sort(seen)
	return len(seen), len(slices.Compact(seen))
}

// A quorum is what a request has asked for; 0 leaves a number to the store.
type quorum struct {
	n, acks, owners, nodes int
	mode                   store.Mode
}

// wrong returns the first thing that is wrong with an acknowledgement, or "".
func (q quorum) wrong(m store.Meta, siblings int) string {
	_, nodes := took(m, func(store.Reply) bool { return true })
	_, owners := took(m, func(r store.Reply) bool { return r.For == "" })
	_, others := took(m, func(r store.Reply) bool { return r.For != "" })
	return cmp.Or(
		unless(m.N == cmp.Or(q.n, m.N) && m.Need >= max(q.acks, 1), "it went by other numbers"),
		unless(nodes >= max(m.Need, q.nodes), "too few nodes have answered"),
		unless(owners >= q.owners && (q.mode != store.Strict || owners >= m.Need),
			"too few owners have answered"),
		unless(m.Owners <= owners && m.StandIns <= others && m.Owners+m.StandIns >= m.Need,
			"owners and stand-ins are counted wrong"),
		unless(m.Degraded == (m.Owners < m.Need), "it is wrong about being degraded"),
		unless(m.Siblings == siblings && (siblings == 0 || m.VectorEntries > 0),
			"siblings are counted wrong"),
		unless(!slices.ContainsFunc(m.Replies, func(r store.Reply) bool {
			return r.Node == r.For || r.RTT < 0 || r.RTT > m.Total
		}), "a reply cannot have been so"))
}

func wrongRead(o store.ReadOptions, r store.ReadResult) string {
	m := r.Meta
	repaired, _ := took(m, func(r store.Reply) bool { return r.State == store.ReplicaRepaired })
	knowing, _ := took(m, func(r store.Reply) bool { return r.State != store.ReplicaNotFound })
	mayBlock := o.Repair == store.RepairBlocking || o.Repair == store.RepairDefault
	return cmp.Or(
		quorum{o.N, o.R, o.PR, o.NodeConfirms, o.Mode}.wrong(m, len(r.Siblings)),
		unless(o.R == 0 || m.Need == o.R, "it went by other numbers"),
		unless(m.Repairs == repaired && (repaired == 0 || mayBlock), "repairs are counted wrong"),
		unless(len(r.Siblings) == 0 || knowing > 0, "it shows what no replica has"))
}

func wrongWrite(o store.WriteOptions, past store.Context, r store.WriteResult) string {
	m := r.Meta
	hints, _ := took(m, func(r store.Reply) bool { return r.For != "" })
	_, nodes := took(m, func(store.Reply) bool { return true })
	durable := 0 // nodes that run already may have any default
	switch o.Durability {
	case store.DurabilityOne:
		durable = 1
	case store.DurabilityAll:
		durable = m.Need
	}
	return cmp.Or(
		quorum{o.N, max(o.W, o.DW), o.PW, o.NodeConfirms, o.Mode}.wrong(m, len(r.Siblings)),
		unless(o.W == 0 || m.Need == max(o.W, o.DW), "it went by other numbers"),
		unless(max(durable, o.DW) <= m.Durable && m.Durable <= nodes, "too few disks have it"),
		unless(m.Hinted == hints, "hints are counted wrong"),
		unless(!r.WriteID.IsZero() && len(r.Context) > 0, "it has no name or no context"),
		unless(len(past) > 0 || len(r.Siblings) <= store.SiblingsMax, "the key was full"))
}
