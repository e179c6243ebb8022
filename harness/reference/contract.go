package reference

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/store"
	"cartwheel/store/client"
)

// violationsMax is the number of contract violations that are kept for the next audit.
const violationsMax = 10

// expectContract records a violation of the API contract by node n, unless holds is true. The
// contract is everything the API documents other than the values, which the checkers cover.
func (t *Target) expectContract(n harness.NodeID, holds bool, format string, args ...any) {
	if !holds {
		t.recordViolation("api-contract", n, fmt.Sprintf(format, args...))
	}
}

// recordViolation records a node's violation of the named invariant.
func (t *Target) recordViolation(invariant string, n harness.NodeID, what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.violations) < violationsMax {
		t.violations = append(t.violations, harness.Flaw{
			Kind: invariantkind.WrongAnswer, Invariant: invariant, Count: 1, What: string(n) + ": " + what,
		})
	}
}

// takeViolations returns the violations that expectContract and the monitor have recorded since the
// last call.
func (t *Target) takeViolations() (all []harness.Flaw) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all, t.violations = t.violations, nil
	if t.monitorFlaws != nil {
		all = append(all, t.monitorFlaws()...)
	}
	return all
}

// contractCheckingClient wraps a client and checks every response against the options of its
// request.
type contractCheckingClient struct {
	keyValueAPI
	target *Target
	node   harness.NodeID
}

func (c contractCheckingClient) Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult, error) {
	r, err := c.keyValueAPI.Get(ctx, key, o)
	c.checkResponse("get", key, o, r.Meta, err, func() string { return findReadViolation(o, r) })
	return r, err
}

func (c contractCheckingClient) Put(
	ctx context.Context, key store.Key, value []byte, past store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	r, err := c.keyValueAPI.Put(ctx, key, value, past, o)
	c.checkResponse("put", key, o, r.Meta, err, func() string { return findWriteViolation(o, past, r) })
	return r, err
}

func (c contractCheckingClient) Delete(
	ctx context.Context, key store.Key, past store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	r, err := c.keyValueAPI.Delete(ctx, key, past, o)
	c.checkResponse("delete", key, o, r.Meta, err, func() string { return findWriteViolation(o, past, r) })
	return r, err
}

// checkResponse checks the response or, if the quorum was missed, the error.
func (c contractCheckingClient) checkResponse(
	op string, key store.Key, options any, m store.Meta, err error, ofAnswer func() string,
) {
	var violation string
	missed, isQuorumError := errors.AsType[*store.QuorumError](err)
	switch {
	case err == nil:
		violation = ofAnswer()
	case op == "get" && !client.Definite(err):
		violation = "its error says that it may take effect"
	case isQuorumError:
		m, violation = missed.Meta, findFailureViolation(op, missed)
	}

	if violation != "" {
		c.target.expectContract(c.node, false, "%s of key %q: %s. Options: %+v, response: %+v",
			op, key, violation, options, m)
	}
}

// checkClientStats checks a client's counters against its options. At most one read in ten may be
// hedged.
func (t *Target) checkClientStats(n harness.NodeID, s client.Stats) {
	routed := t.routing == client.ClientDriven
	t.expectContract(n, (routed || s.Direct+s.Refreshes == 0) && s.HedgeWins <= s.Hedged &&
		(t.hedgeDelay != 0 || s.Hedged == 0) && s.Hedged <= s.Direct/10+initialHedgeAllowance,
		"its client counts %+v, which its options do not allow", s)
}

// initialHedgeAllowance is how many hedges a client may earn before it knows the layout.
const initialHedgeAllowance = 10
