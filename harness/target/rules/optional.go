package rules

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/target/thirdparty"
)

// optionalRules returns the rules of the optional functions. They are shown only for a client that
// has the function.
func optionalRules() []rule {
	getPutAnd := func(f string) []string { return []string{harness.Get, harness.Put, f} }
	return []rule{
		{"returns a node's own copy for get-local", getPutAnd(harness.GetLocal), checkGetLocal},
		{"names the owners of a key", getPutAnd(harness.Owners), checkOwners},
		{"lists the keys of a prefix in pages", getPutAnd(harness.Scan), checkScan},
		{"lists keys with special characters", getPutAnd(harness.Scan), checkScanOfSpecialKeys},
		{"applies a put-if-absent only to a missing key", getPutAnd(harness.PutIfAbsent), checkPutIfAbsent},
		{"puts a value that expires after its TTL", getPutAnd(harness.PutTTL), checkTTL},
		{
			"changes and reads single fields of a row",
			append(getPutAnd(harness.GetFields), harness.PutFields), checkRowFieldUpdates,
		},
	}
}

// tryOptionalFunction does the first operation of an optional function. A custom function of the
// same name would answer with a result, or fail for lack of its arguments; the rule is then
// skipped.
func (t *clientTester) tryOptionalFunction(ctx context.Context, op harness.Op) (harness.Reading, error) {
	got, err := t.expectSuccess(ctx, op)
	if t.claims.BuiltIn != nil {
		return got, err
	}

	b, ok := errors.AsType[*bridge.ProtocolError](err)
	if ok && b.Rule == bridge.RuleResponseFormat && errorkind.Of(err) != errorkind.UnexpectedResult {
		return got, err
	}
	if err == nil && got.Result != nil {
		err = errors.New(`it has a "result"`)
	}
	if err != nil && !errors.Is(err, harness.ErrOtherValue) {
		err = skipError(fmt.Sprintf("unless %s is a custom function, it does not work: %s", op.F, problemText(err)))
	}
	return got, err
}

func checkGetLocal(ctx context.Context, t *clientTester) error {
	const remedy = "answer as for a get, with no siblings if the node has no copy"
	op := harness.Op{F: harness.GetLocal, Key: t.newKey(), ReadOnly: true}
	got, err := t.tryOptionalFunction(ctx, op)
	if err != nil {
		return err
	}
	if values := liveValues(got); len(values) > 0 {
		return violationf(remedy, "a get-local of a missing key showed %s", formatValues(values))
	}

	op.Key, _, err = t.putFreshKey(ctx)
	if err != nil {
		return err
	}
	return t.expectValueOnSomeNode(ctx, op, "a", remedy)
}

// expectValueOnSomeNode sends a get-local to each node, until one shows the value.
func (t *clientTester) expectValueOnSomeNode(ctx context.Context, op harness.Op, want, remedy string) error {
	for _, n := range slices.Sorted(maps.Keys(t.hello.Nodes)) {
		h := t.hello
		h.Node, h.Address = n, h.Nodes[n]
		c, err := t.open(ctx, h)
		if err != nil {
			return err
		}

		got, err := t.expectSuccessWith(ctx, c, op) // only the first node must be up
		_ = c.Close()                               // checkExit tests Close
		if b, ok := errors.AsType[*bridge.ProtocolError](err); ok && b.Rule == bridge.RuleResponseFormat {
			return err
		}

		values := liveValues(got)
		if op.Fields != nil && got.Fields[op.Fields.Names[0]] != "" {
			values = []string{got.Fields[op.Fields.Names[0]]}
		}
		if slices.Equal(values, []string{want}) {
			return nil
		} else if len(values) > 0 {
			return violationf(remedy, "a get-local on %s showed %s, want %q", n, formatValues(values), want)
		}
	}
	return skipError("no node showed a copy of a new key: name all nodes with --at, or check " +
		"that get-local answers in the same form as the other read")
}

func checkOwners(ctx context.Context, t *clientTester) error {
	const remedy = `answer "owners":["n2","n3"] from the ring, whether or not the key exists`
	op := harness.Op{F: harness.Owners, Key: t.newKey(), ReadOnly: true}
	before, err := t.tryOptionalFunction(ctx, op)
	if err != nil {
		return err
	}
	if err := t.put(ctx, op.Key, "a", nil); err != nil {
		return err
	}

	after, err := t.expectSuccess(ctx, op)
	slices.Sort(before.Owners)
	slices.Sort(after.Owners)
	if err == nil && (len(after.Owners) == 0 || !slices.Equal(before.Owners, after.Owners)) {
		return violationf(remedy, "the owners were %q before a put, and %q after it", before.Owners, after.Owners)
	}
	if err != nil {
		return err
	}

	if c := t.claims.Cluster; c != nil {
		if err := thirdparty.CheckOwnerNames(after.Owners, c); err != nil {
			return violationf(remedy, "%v", err)
		}
		return nil
	}

	// This is no violation, because the check need not be told about all nodes.
	if err := thirdparty.CheckOwnerNames(after.Owners, fixed.New(t.hello.Nodes)); err != nil {
		return skipError(err.Error() + ". If --at names all nodes, no run will understand it either")
	}
	return nil
}
