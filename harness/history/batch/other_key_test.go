package batch_test

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/dev/batchtest"
	"cartwheel/harness/history/batch"
)

func TestPhantomIsAttributedToTheOneKeyThatHasItsValue(t *testing.T) {
	for _, c := range []struct {
		name          string
		before, after []string // the keys to which v7 is written, around the read of key a
		want          string
	}{
		{"another key", []string{"b"}, nil, "put v7 (op 0 at n1) wrote it to key b"},
		{"no key", nil, nil, ""},
		{"several keys", []string{"b", "c"}, nil, ""},
		{"its own key", []string{"a"}, nil, ""},
		{"only after the read", nil, []string{"b"}, ""},
	} {
		var h []harness.Op
		call := func(op harness.Op) {
			for _, op.Kind = range []harness.Kind{harness.Invoke, harness.OK} {
				op.Index, op.Node = len(h), "n1"
				h = append(h, op)
			}
		}

		for _, key := range c.before {
			call(harness.Op{F: harness.Put, Key: key, Value: "v7"})
		}
		read := len(h)
		call(harness.Op{F: harness.Get, Key: "a"})
		for _, key := range c.after {
			call(harness.Op{F: harness.Put, Key: key, Value: "v7"})
		}

		for _, history := range []*batch.History{batch.Of(h), batchtest.Spill(t, h, 1)} {
			f := harness.Finding{Anomalies: []harness.Anomaly{{
				Kind: "phantom", Key: "a", Element: "v7", Ops: []int{read, read + 1}, Story: []string{"first"},
			}}}
			cause.AttributeToOtherKeys(&f, history)

			a, isOfOtherKey := f.Anomalies[0], c.want != ""
			if (a.Cause == cause.OtherKey) != isOfOtherKey || !strings.Contains(strings.Join(a.Story, " "), c.want) ||
				strings.Contains(f.Summary, "key a showed a value of key b") != isOfOtherKey {
				t.Errorf("%s: got %q and %+v, want %q", c.name, f.Summary, a, c.want)
			}
		}
	}
}
