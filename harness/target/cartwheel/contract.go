package cartwheel

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/target/cartwheel/model"
	"cartwheel/store"
	"cartwheel/store/client"
)

// wrongMax is the number of contract violations that are kept for the next audit.
const wrongMax = 10

// expect records a violation of the API contract by node n, unless holds is true. The contract is
// everything the API documents other than the values, which the checkers cover.
func (t *Target) expect(n harness.NodeID, holds bool, format string, args ...any) {
	if !holds {
		t.violated("api-contract", n, fmt.Sprintf(format, args...))
	}
}

// violated records a node's violation of the named invariant.
func (t *Target) violated(invariant string, n harness.NodeID, what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.wrong) < wrongMax {
		t.wrong = append(t.wrong, harness.Flaw{
			Kind: harness.WrongAnswer, Invariant: invariant, Count: 1, What: string(n) + ": " + what,
		})
	}
}

// noted returns the violations that expect and the monitor have recorded since the last call.
func (t *Target) noted() (all []harness.Flaw) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all, t.wrong = t.wrong, nil
	if t.monitor != nil {
		all = append(all, t.monitor()...)
	}
	return all
}

// checked wraps a client and checks every response against the options of its request.
type checked struct {
	requests
	target *Target
	node   harness.NodeID
}

func (c checked) Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult,
	error,
) {
	r, err := c.requests.Get(ctx, key, o)
	c.judge("get", key, o, r.Meta, err, func() string { return model.WrongRead(o, r) })
	return r, err
}

func (c checked) Put(ctx context.Context, key store.Key, value []byte, past store.Context,
	o store.WriteOptions,
) (store.WriteResult, error) {
	r, err := c.requests.Put(ctx, key, value, past, o)
	c.judge("put", key, o, r.Meta, err, func() string { return model.WrongWrite(o, past, r) })
	return r, err
}

func (c checked) Delete(ctx context.Context, key store.Key, past store.Context,
	o store.WriteOptions,
) (store.WriteResult, error) {
	r, err := c.requests.Delete(ctx, key, past, o)
	c.judge("delete", key, o, r.Meta, err, func() string { return model.WrongWrite(o, past, r) })
	return r, err
}

// judge checks the response or, if the quorum was missed, the error.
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
		m, wrong = missed.Meta, model.WrongFailure(op, missed)
	}
	if wrong != "" {
		c.target.expect(c.node, false, "%s of key %q: %s. Options: %+v, response: %+v", op,
			key, wrong, options, m)
	}
}

// checkStats checks a client's counters against its options. At most one read in ten may be
// hedged.
func (t *Target) checkStats(n harness.NodeID, s client.Stats) {
	routed := t.routing == client.ClientDriven
	t.expect(n, (routed || s.Direct+s.Refreshes == 0) && s.HedgeWins <= s.Hedged &&
		(t.hedge != 0 || s.Hedged == 0) && s.Hedged <= s.Direct/10+hedgesSaved,
		"its client counts %+v, which its options do not allow", s)
}

// hedgesSaved is how many hedges a client may earn before it knows the layout.
const hedgesSaved = 10
