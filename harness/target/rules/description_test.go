package rules

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
)

// A scriptedClient keeps all values that were put, and shows those that a function selects.
type scriptedClient struct {
	harness.Client
	mu   sync.Mutex
	puts map[string][]harness.Sibling
	show func(puts []harness.Sibling) []harness.Sibling
}

func (c *scriptedClient) Get(_ context.Context, key string, _ harness.ReadOptions) (r harness.Reading, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.puts[key]) > 0 {
		r.Siblings = c.show(c.puts[key])
	}
	return r, nil
}

func (c *scriptedClient) Put(
	_ context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.puts[key] = append(c.puts[key], harness.Sibling{Value: value})
	return harness.Reading{}, nil
}

func (*scriptedClient) Close() error { return nil }

func TestDescribedClientGetsEachCauseOnce(t *testing.T) {
	type siblings = []harness.Sibling
	last := func(puts siblings) siblings { return puts[len(puts)-1:] }
	overlooksSiblings := func(puts siblings) siblings {
		if len(puts) > 2 {
			return nil
		}
		return last(puts)
	}

	for name, c := range map[string]struct {
		show     func(siblings) siblings
		warnings []error
		want     string
	}{
		"correct":             {last, nil, ""},
		"a useless condition": {last, []error{errors.New("never")}, "describes only possible answers: the client, "},
		"overlooked siblings": {overlooksSiblings, nil, "reads a key that several nodes have written: the client or the store, "},
		"no value":            {func(siblings) siblings { return nil }, nil, putRule + ": the client or the store, "},
		"a dropped overwrite": {
			func(puts siblings) siblings { return puts[:1] },
			nil, "overwrites a value with a put: the store, lost-write without faults",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, address := bridgetest.Serve(t)
			hello := bridge.Hello{Node: "n1", Address: address, Nodes: map[harness.NodeID]string{"n1": address, "n2": address}}
			store := &scriptedClient{puts: map[string]siblings{}, show: c.show}
			claims := Claims{BuiltIn: &BuiltIn{
				Abilities: harness.Abilities{Can: []string{harness.Get, harness.Put}},
				Described: true, Warnings: c.warnings,
				Open: func(context.Context, bridge.Hello) (harness.Client, error) { return store, nil },
			}}

			limits, got := defaultLimits, ""
			limits.writeVisible = 0
			tester := newClientTester(bridge.Options{}, hello, claims, limits)
			err := tester.checkRules(t.Context(), allRules(), func(r Result) {
				if !r.OK && !r.Skipped && !r.Repeats {
					got += fmt.Sprintf("%s: %s, %s", r.Rule, r.Cause, r.Failure)
				}
			})
			if err != nil || got != c.want {
				t.Errorf("got %q (%v), want %q", got, err, c.want)
			}
		})
	}
}
