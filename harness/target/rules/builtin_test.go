package rules

import (
	"context"
	"errors"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
)

// A mapClient keeps values in a map, and fails all further functions.
type mapClient struct {
	harness.Client
	values map[string][]harness.Sibling
}

func (c mapClient) Get(_ context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return harness.Reading{Siblings: c.values[key]}, nil
}

func (c mapClient) Put(
	_ context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	c.values[key] = []harness.Sibling{{Value: value}}
	return harness.Reading{}, nil
}

func (mapClient) Do(context.Context, harness.Op) (harness.Reading, error) {
	return harness.Reading{}, errors.New("status 501")
}

func (mapClient) Close() error { return nil }

func TestBuiltInClientBreaksOnlyTheRulesThatTheStoreFails(t *testing.T) {
	_, address := bridgetest.Serve(t)
	store := mapClient{values: map[string][]harness.Sibling{}}
	claims := Claims{BuiltIn: &BuiltIn{
		Abilities: harness.Abilities{Can: []string{harness.Get, harness.Put, harness.Scan}},
		Open:      func(context.Context, bridge.Hello) (harness.Client, error) { return store, nil },
	}}

	passed, failedScans := 0, 0
	err := claims.Try(t.Context(), bridge.Options{}, bridge.Hello{Node: "n1", Address: address}, func(r Result) {
		switch {
		case r.OK:
			passed++
		case !r.Skipped && strings.HasPrefix(r.Rule, "lists") && strings.Contains(r.Problem, "status 501"):
			failedScans++
		default:
			t.Errorf("got %+v, want a pass, or a broken listing with the store's error", r)
		}
	})
	if err != nil || passed != 7 || failedScans != 2 {
		t.Errorf("got %d passed and %d broken rules (%v), want 7 and 2", passed, failedScans, err)
	}
}

// A filteredClient passes each request through a function, which may change it or fail it.
type filteredClient struct {
	mapClient
	filter func(*harness.Op) error
}

func (c filteredClient) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	if err := c.filter(&harness.Op{F: harness.Get, Key: key}); err != nil {
		return harness.Reading{}, err
	}
	return c.mapClient.Get(ctx, key, o)
}

func (c filteredClient) Put(
	ctx context.Context, key, value string, seen []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	op := harness.Op{F: harness.Put, Key: key, Value: value}
	if err := c.filter(&op); err != nil {
		return harness.Reading{}, err
	}
	return c.mapClient.Put(ctx, key, op.Value, seen, o)
}

// resultsOfBuiltIn returns the results of the rules that a built-in client has not passed.
func resultsOfBuiltIn(t *testing.T, b BuiltIn, store harness.Client) (results []Result) {
	t.Helper()
	_, address := bridgetest.Serve(t)
	b.Abilities.Can = []string{harness.Get, harness.Put}
	b.Open = func(context.Context, bridge.Hello) (harness.Client, error) { return store, nil }

	limits := defaultLimits
	limits.writeVisible = 0
	tester := newClientTester(bridge.Options{}, bridge.Hello{Node: "n1", Address: address}, Claims{BuiltIn: &b}, limits)
	if err := tester.checkRules(t.Context(), allRules(), func(r Result) {
		if !r.OK {
			results = append(results, r)
		}
	}); err != nil {
		t.Fatal(err)
	}
	return results
}

func withFilter(filter func(*harness.Op) error) filteredClient {
	return filteredClient{mapClient{values: map[string][]harness.Sibling{}}, filter}
}

func TestKeysAndValuesThatAStoreRefusesBreakNoRule(t *testing.T) {
	got := resultsOfBuiltIn(t, BuiltIn{}, withFilter(func(op *harness.Op) error {
		if len(op.Value) > 1000 || strings.Contains(op.Key, "/") {
			return errors.New("status 400")
		}
		return nil
	}))
	if len(got) != 2 || !got[0].Skipped || !got[1].Skipped ||
		!strings.Contains(got[0].Problem, "refused 64 KiB;") || !strings.Contains(got[1].Problem, "refused a slash;") {
		t.Errorf("got %+v; want two skipped rules, which name the large value and the slash", got)
	}
}

func TestAcknowledgedKeyThatCannotBeReadBreaksARule(t *testing.T) {
	for _, failure := range []error{errors.New("no quorum"), harness.NotDone(errors.New("no quorum"))} {
		got := resultsOfBuiltIn(t, BuiltIn{}, withFilter(func(op *harness.Op) error {
			if op.F == harness.Get && strings.Contains(op.Key, " ") {
				return failure
			}
			return nil
		}))
		if len(got) != 1 || got[0].Skipped || got[0].Failure != "unreadable-key without faults" ||
			!strings.HasPrefix(got[0].Problem, "a blank: the put was acknowledged") {
			t.Errorf("got %+v, want one broken rule for the unreadable key", got)
		}
	}
}

func TestChangedValueMayBeDueToTheTemplate(t *testing.T) {
	got := resultsOfBuiltIn(t, BuiltIn{Described: true}, withFilter(func(op *harness.Op) error {
		op.Value = strings.ReplaceAll(op.Value, `\\`, `\`)
		return nil
	}))
	if len(got) != 1 || got[0].Cause != CauseDescriptionOrStore || !strings.Contains(got[0].Remedy, "base64($value)") {
		t.Errorf("got %+v, want one broken rule that names the target file and base64", got)
	}
}
