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
		r := resultFromError(rule{}, checkBlindPutKeepsSibling(t.Context(), tester))
		if r.Cause != CauseStore || !strings.HasPrefix(r.Failure, "clock-collision") {
			t.Fatalf("got %+v, want a clock collision in the store", r)
		}

		tester.claims.Known = &failure.Known{Failures: map[string]string{r.Failure: "by design"}}
		if err := checkBlindPutKeepsSibling(t.Context(), tester); err != nil {
			t.Errorf("got %v, want the known failure to be accepted", err)
		}
	})
}
