package bridge

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"cartwheel/harness"
)

func TestMalformedAnswersAreRejected(t *testing.T) {
	for _, c := range []struct{ text, rule, says string }{
		{`ready`, RuleJSONLines, "standard error"},
		{`{'kind': 'ok'}`, RuleJSONLines, "json.dumps"},
		{`{"kind":"ok"`, RuleJSONLines, "unexpected end of JSON input"},
		{`{"kind":"ok",}`, RuleJSONLines, "is not JSON: invalid character"},
		{`{"kind":"ok"} {"kind":"ok"}`, RuleJSONLines, "one line per answer"},
		{`["ok"]`, RuleJSONLines, "want {...}"},
		{"{\"kind\":\"ok\",\"siblings\":[{\"value\":\"\xff\"}]}", RuleResponseFormat, `{"bytes":"<base64>"}`},
		{`{"kind":"ok","siblings":[{"value":"\udcff"}]}`, RuleResponseFormat, `{"bytes":"<base64>"}`},
		{`{"kind":"ok","siblings":[{"value":"\x"}]}`, RuleJSONLines, "escape"},
		{`{"kind":"ok","siblings":[{"value":5}]}`, RuleResponseFormat, "put text in quotes"},
		{`{"kind":"ok","siblings":[{"value":{"items":["1"]}}]}`, RuleResponseFormat, `"{\"items\":[\"1\",\"2\"]}"`},
		{`{"kind":"ok","siblings":[{}]}`, RuleResponseFormat, "without exactly one value"},
		{`{"kind":"ok","siblings":[{"value":"a","bytes":"YQ=="}]}`, RuleResponseFormat, "without exactly one value"},
		{`{"kind":"ok","siblings":"a"}`, RuleResponseFormat, `a list in "siblings"`},
		{`{"kind":"ok","value":"a"}`, RuleResponseFormat, `"siblings":[{"value":"a"}]`},
		{`{"kind":"ok","items":["a"]}`, RuleResponseFormat, "one sibling"},
		{`{"kind":"ok","Token":"MQ=="}`, RuleResponseFormat, `field "Token"`},
		{`{"kind":"ok","token":"1"}`, RuleResponseFormat, "not base64"},
		{`{"kind":"yes"}`, RuleResponseFormat, `unknown kind "yes"`},
		{`{"kind":null}`, RuleResponseFormat, `no "kind"`},
		{`{"kind":"ok","error":"lost"}`, RuleResponseFormat, "info"},
	} {
		_, err := parseResponse(c.text, Options{}.maskSecrets)
		b, ok := errors.AsType[*ProtocolError](err)
		if !ok || b.Rule != c.rule || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want the rule %q with %q", c.text, err, c.rule, c.says)
		}
	}
	if _, err := parseResponse(strings.Repeat("é", 5000), Options{}.maskSecrets); err == nil ||
		len(err.Error()) > 600 || !utf8.ValidString(err.Error()) {
		t.Errorf("a long line is not shortened in the error: %v", err)
	}
}

// A jsonAnswer is an answer as encoding/json reads and writes it.
type jsonAnswer struct {
	Kind     harness.Kind      `json:"kind"`
	Siblings []harness.Sibling `json:"siblings"`
	Token    []byte            `json:"token"`
	Write    string            `json:"write"`
	Error    string            `json:"error"`
}

func TestAnswersRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.String()
		want := jsonAnswer{
			Kind:  harness.Info,
			Error: text.Draw(t, "error"),
			Write: text.Draw(t, "write"),
		}

		want.Token = rapid.SliceOf(rapid.Byte()).Draw(t, "token")
		for _, v := range rapid.SliceOf(text).Draw(t, "values") {
			want.Siblings = append(
				want.Siblings,
				harness.Sibling{Value: v + "."},
			) // an empty one would be left out
		}

		line, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}

		got, err := parseResponse(string(line), Options{}.maskSecrets)
		if err != nil {
			t.Fatal(err)
		}
		if got.error != want.Error || got.reading.Write != want.Write || !bytes.Equal(got.reading.Token, want.Token) ||
			harness.SiblingSet(got.reading.Siblings) != harness.SiblingSet(want.Siblings) {
			t.Fatalf("got %+v from %s, want %+v", got, line, want)
		}
	})
}

func TestRequestsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.String()
		want := harness.Op{
			F:       harness.CAS,
			Key:     text.Draw(t, "key"),
			Value:   text.Draw(t, "value"),
			Element: text.Draw(t, "element"),
		}

		want.Context = rapid.SliceOfN(rapid.Byte(), 0, 9).Draw(t, "context")
		line, err := encodeASCIIJSONLine(newClientRequest(want))
		if err != nil {
			t.Fatal(err)
		}

		var got harness.Op
		if err := json.Unmarshal(line, &got); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got.F != want.F || got.Key != want.Key || got.Value != want.Value ||
			got.Element != want.Element || !bytes.Equal(got.Context, want.Context) {
			t.Fatalf("got %+v from %s, want %+v", got, line, want)
		}

		for i, c := range line {
			if (c < ' ') != (i == len(line)-1) || c >= utf8.RuneSelf {
				t.Fatalf("%q is more than one line of ASCII", line)
			}
		}
	})
}

func TestTextKeepsDistinctValuesDistinct(t *testing.T) {
	value := rapid.OneOf(
		rapid.SliceOf(rapid.Byte()),
		rapid.Map(rapid.String(), func(s string) []byte { return []byte(s) }),
		rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) []byte { return []byte(Text(b)) }),
	)

	rapid.Check(t, func(t *rapid.T) {
		a, b := value.Draw(t, "a"), value.Draw(t, "b")
		if x, y := Text(a), Text(b); (x == y) != bytes.Equal(a, b) || !utf8.ValidString(x) {
			t.Fatalf("%q is %q, %q is %q; want valid UTF-8, equal only for equal bytes", a, x, b, y)
		}
		if twice := Text([]byte(Text(a))); !bytes.Equal(a, []byte(Text(a))) && twice == Text(a) {
			t.Fatalf("%q and its text are both %q", a, twice)
		}
	})

	if got := Text([]byte("ä")); got != "ä" {
		t.Errorf("got %q, want the text unchanged", got)
	}
}

// Any line either parses to the same answer as with encoding/json, or gives an error that names a
// rule.
func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{
		`{"kind":"ok"}`,
		`{"kind":"ok","siblings":[{"value":"\ud83d\ude00\n"},{"tombstone":true,"write":"x"}]}`,
		`{"kind":"ok","token":"MQ=="}`,
		`{"kind":"fail","error":"\u00e4"}`, ` { "kind" : "info" , "token" : null } `,
		`{"kind":"ok","siblings":[{"bytes":"/w=="}]}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseResponse(text, Options{}.maskSecrets)
		if err != nil {
			b, ok := errors.AsType[*ProtocolError](err)
			if !ok || b.Rule == "" || b.Problem == "" || b.Remedy == "" ||
				!utf8.ValidString(err.Error()) {
				t.Fatalf("%q: got %#v, want a Broken error with a rule, a problem and a remedy, in valid UTF-8",
					text, err)
			}
			return
		}

		var want jsonAnswer
		if err := json.Unmarshal([]byte(text), &want); err != nil {
			t.Fatalf("%q is not JSON: %v", text, err)
		}
		if got.kind != want.Kind || got.error != want.Error ||
			!bytes.Equal(got.reading.Token, want.Token) || len(got.reading.Siblings) != len(want.Siblings) {
			t.Fatalf("%q: got %+v, want %+v", text, got, want)
		}

		for i, s := range got.reading.Siblings {
			if w := want.Siblings[i]; s != w && w.Value != "" {
				t.Fatalf("%q: got %+v, want %+v", text, s, w)
			}
		}
	})
}

func TestErrorLosesItsLineBreak(t *testing.T) {
	for text, want := range map[string]string{
		"busy\r\n": "busy", "\n": "the client answered fail and gave no reason",
	} {
		if err := (clientResponse{kind: harness.Fail, error: text}).asError(harness.CAS); err.Error() != want {
			t.Errorf("%q: got %q, want %q", text, err, want)
		}
	}
}
