package bridge

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"cartwheel/harness"
)

func TestMalformedWorkloadOutputIsRejected(t *testing.T) {
	greeting := func(text []byte) error { _, err := parseWorkloadGreeting(text); return err }
	operation := func(text []byte) error { _, err := parseGeneratorResponse(text, []string{"a"}); return err }
	verdict := func(text []byte) error { _, err := parseVerdict(text); return err }
	for _, c := range []struct {
		parse      func([]byte) error
		text, says string
	}{
		{greeting, `{"needs":["a"]}`, `"protocol":1`},
		{greeting, `{"protocol":1,"can":["a"]}`, `unknown field "can"`},
		{greeting, `{"protocol":1}`, "no function"},
		{greeting, `{"protocol":1,"needs":["replica-read"]}`, "reserved"},
		{greeting, `{"protocol":1,"needs":["a"],"rate":-1}`, "negative"},
		{greeting, `{"protocol":1,"needs":["a"],"final":{"f":"b"}}`, `"needs"`},
		{greeting, `{"protocol":1,"needs":["a"],"final":{"f":"a","key":"k"}}`, `"final"`},
		{operation, `{}`, `no "f"`},
		{operation, `null`, "not an object"},
		{operation, `{"f":"a","wait":true}`, `unknown field "wait"`},
		{operation, `{"done":false}`, `unknown field "done"`},
		{operation, `{"f":"a","key":5}`, `text in "key"`},
		{verdict, `{"valid":true}`, "unknown field"},
		{verdict, `{"verdict":"ok"}`, `no "verdict"`},
		{verdict, `{"verdict":"invalid","anomalies":["lost"]}`, "not an object"},
		{verdict, `{"verdict":"invalid","anomalies":[{"ops":[1.5]}]}`, "indices"},
	} {
		if err := c.parse([]byte(c.text)); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want %q", c.text, err, c.says)
		}
	}
}

func TestGeneratedOperationsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.String()
		args, _ := encodeASCIIJSONLine(rapid.MapOf(text, rapid.SliceOf(rapid.Int())).Draw(t, "args"))
		want := harness.Op{
			F: "a", Key: text.Draw(t, "key"), Keys: rapid.SliceOfN(text, 1, 3).Draw(t, "keys"),
			Value: text.Draw(t, "value"), ReadOnly: rapid.Bool().Draw(t, "read only"),
			Args: args[:len(args)-1],
		}
		written, _ := encodeASCIIJSONLine(map[string]any{
			"f": want.F, "key": want.Key, "keys": want.Keys, "value": want.Value,
			"read_only": want.ReadOnly, "args": want.Args, "context": nil,
		})
		want.Context = []byte{}
		if got, err := parseOperation(written, []string{"a"}); !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: got %+v, %v; want %+v", written, got, err, want)
		}
	})
}

func FuzzLinesOfWorkloads(f *testing.F) {
	for _, text := range []string{greetingExample, operationExample, verdictExample} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if g, err := parseWorkloadGreeting(text); err == nil && g.Final != nil && !slices.Contains(g.Needs, g.Final.F) {
			t.Errorf("the final read %q is not among %q", g.Final.F, g.Needs)
		}
		d, err := parseGeneratorResponse(text, []string{"enqueue"})
		if err == nil && d.Op.Args != nil && !json.Valid(d.Op.Args) {
			t.Errorf("the arguments %q are not JSON", d.Op.Args)
		}
		if got, err := parseVerdict(text); err == nil && harness.Worst(got.Verdict) != got.Verdict {
			t.Errorf("the verdict %q was accepted", got.Verdict)
		}
	})
}
