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

// A limitedClient fails the puts of large values, and the gets of keys with a slash.
type limitedClient struct{ mapClient }

func (c limitedClient) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	if strings.Contains(key, "/") {
		return harness.Reading{}, errors.New("status 400")
	}
	return c.mapClient.Get(ctx, key, o)
}

func (c limitedClient) Put(
	ctx context.Context, key, value string, seen []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	if len(value) > 1000 {
		return harness.Reading{}, errors.New("unexpected EOF")
	}
	return c.mapClient.Put(ctx, key, value, seen, o)
}

func TestKeysAndValuesThatAStoreRefusesBreakNoRule(t *testing.T) {
	_, address := bridgetest.Serve(t)
	store := limitedClient{mapClient{values: map[string][]harness.Sibling{}}}
	claims := Claims{BuiltIn: &BuiltIn{
		Abilities: harness.Abilities{Can: []string{harness.Get, harness.Put}},
		Open:      func(context.Context, bridge.Hello) (harness.Client, error) { return store, nil },
	}}

	var skipped string
	err := claims.Try(t.Context(), bridge.Options{}, bridge.Hello{Node: "n1", Address: address}, func(r Result) {
		if r.Skipped {
			skipped += r.Problem
		} else if !r.OK {
			t.Errorf("got %+v, want no broken rule", r)
		}
	})
	if err != nil || !strings.Contains(skipped, "refused 64 KiB;") || !strings.Contains(skipped, "refused a slash;") {
		t.Errorf("got %v, and skipped %q; want the large value and the slash named", err, skipped)
	}
}
