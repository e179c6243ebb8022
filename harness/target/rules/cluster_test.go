package rules

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/verdict/failure"
)

// A nodeClient keeps one value for each key, and sees the puts of only some nodes.
type nodeClient struct {
	harness.Client
	node harness.NodeID
	sees string
	puts map[string]harness.Op
}

func (nodeClient) Close() error { return nil }

func (c nodeClient) Put(_ context.Context, k, v string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	c.puts[k] = harness.Op{Node: c.node, Value: v}
	return harness.Reading{}, nil
}

func (c nodeClient) Get(_ context.Context, key string, _ harness.ReadOptions) (r harness.Reading, _ error) {
	if put, ok := c.puts[key]; ok && strings.Contains(c.sees, string(put.Node)) {
		r.Siblings = []harness.Sibling{{Value: put.Value}}
	}
	return r, nil
}

// newClusterTester returns a tester of the nodes a, b and c, which see the puts of these nodes.
func newClusterTester(a, b, c string) *clientTester {
	puts := map[string]harness.Op{}
	builtIn := &BuiltIn{Open: func(_ context.Context, h bridge.Hello) (harness.Client, error) {
		return nodeClient{node: h.Node, sees: h.Nodes[h.Node], puts: puts}, nil
	}}
	hello := bridge.Hello{Node: "a", Nodes: map[harness.NodeID]string{"a": a, "b": b, "c": c}}
	return newClientTester(bridge.Options{}, hello, Claims{BuiltIn: builtIn}, defaultLimits)
}

func TestCheckClusterTellsTheSetupFromTheStore(t *testing.T) {
	for sees, want := range map[[3]string]Cause{
		{"abc", "abc", "abc"}: "",
		{"a", "b", "c"}:       CauseCluster,
		{"ab", "ab", "c"}:     CauseCluster,
		{"abc", "abc", "bc"}:  CauseStore,
	} {
		synctest.Test(t, func(t *testing.T) {
			err := checkCluster(t.Context(), newClusterTester(sees[0], sees[1], sees[2]))
			if (err == nil) != (want == "") || err != nil && causeOf(rule{}, err) != want {
				t.Errorf("%v: got %v, want the cause %q", sees, err, want)
			}
		})
	}
}

func TestBlindPutThatCollidesCanBeAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tester := newClusterTester("a", "", "")
		r := resultFromError(rule{}, checkPutKeepsUnseenValue(t.Context(), tester))
		if r.Cause != CauseStore || !strings.HasPrefix(r.Failure, "clock-collision") {
			t.Fatalf("got %+v, want a clock collision in the store", r)
		}

		tester.claims.Known = &failure.Known{Failures: map[string]string{r.Failure: "by design"}}
		if err := checkPutKeepsUnseenValue(t.Context(), tester); err != nil {
			t.Errorf("got %v, want the known failure to be accepted", err)
		}
	})
}

// A countingClient gives each put a counter of its own. A put replaces the versions up to its
// context, or all of them if it has none.
type countingClient struct {
	harness.Client
	ignoresContexts bool
	puts            map[string][]string // "" for a value that was replaced
}

func (countingClient) Close() error { return nil }

func (c countingClient) Put(
	_ context.Context, k, v string, seen []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	if len(seen) == 0 || c.ignoresContexts {
		clear(c.puts[k])
	} else {
		clear(c.puts[k][:seen[0]])
	}
	c.puts[k] = append(c.puts[k], v)
	return harness.Reading{}, nil
}

func (c countingClient) Get(_ context.Context, key string, _ harness.ReadOptions) (r harness.Reading, _ error) {
	for i, value := range c.puts[key] {
		if value != "" {
			r.Siblings, r.Token = append(r.Siblings, harness.Sibling{Value: value}), []byte{byte(i + 1)}
		}
	}
	return r, nil
}

func TestPutThatOverwritesWithAnotherClockIsNoCollision(t *testing.T) {
	for _, c := range []struct {
		isStated, ignoresContexts bool
		want                      string // the remedy; empty: the rule holds
	}{
		{false, false, `add "overwrites: true"`}, {true, false, ""}, {true, true, "fix the store"},
	} {
		var got []Result
		synctest.Test(t, func(t *testing.T) {
			store := countingClient{ignoresContexts: c.ignoresContexts, puts: map[string][]string{}}
			tester := newClientTester(bridge.Options{}, bridge.Hello{}, Claims{BuiltIn: &BuiltIn{
				Described: true,
				Open:      func(context.Context, bridge.Hello) (harness.Client, error) { return store, nil },
			}}, defaultLimits)
			tester.abilities.Overwrites = c.isStated
			if err := checkPutKeepsUnseenValue(t.Context(), tester); err != nil {
				got = append(got, resultFromError(rule{}, err))
			}
		})

		if (got == nil) != (c.want == "") || got != nil && (!strings.Contains(got[0].Remedy, c.want) ||
			got[0].Failure != "lost-write without faults" || strings.Contains(got[0].Problem, "clock")) {
			t.Errorf("%+v: got %+v, want a lost write with that remedy", c, got)
		}
	}
}
