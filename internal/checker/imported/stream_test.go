package imported

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/internal/checker/batch"
)

func TestStreamedHistoryGetsTheSameFindingsAsALoadedOne(t *testing.T) {
	name := filepath.Join(t.TempDir(), "h.jsonl")
	lines := []string{
		`"process":0,"kind":"invoke","f":"put","key":"x","value":"a"`,
		`"process":0,"kind":"ok","f":"put","key":"x","value":"a","siblings":[{"value":"a"}],"token":"AQ=="`,
		`"process":0,"kind":"invoke","f":"get","key":"x"`,
		`"process":0,"kind":"ok","f":"get","key":"x"`,
		`"process":-2,"kind":"invoke","f":"replica-read","key":"x","node":"n1","phase":"final"`,
		`"process":-2,"kind":"ok","f":"replica-read","key":"x","node":"n1","phase":"final"`,
	}
	for i, l := range lines {
		lines[i] = fmt.Sprintf(`{"index":%d,"time":%d,%s}`, i, i+1, l)
	}

	check := func(lines []string, streamFrom int64) harness.Result {
		t.Helper()
		if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}

		c, err := New(Options{Model: "mvr", Budget: time.Minute})
		if err != nil {
			t.Fatal(err)
		}

		c.streamThresholdBytes = streamFrom
		res, loaded, err := c.Check(t.Context(), name)
		if got, want := loaded == nil, streamFrom == 1; got != want {
			t.Fatalf("from %d bytes on: got streamed %t, want %t", streamFrom, got, want)
		}
		if err != nil {
			t.Fatal(err)
		}

		for _, f := range res.Findings {
			for i := range f.Anomalies {
				f.Anomalies[i].Core = nil // only a loaded history is searched for a core
			}
		}
		return res
	}

	loaded, streamed := check(lines, 1<<20), check(lines, 1)
	if loaded.Verdict != harness.Invalid || streamed.Verdict != loaded.Verdict ||
		streamed.Stats != loaded.Stats || !reflect.DeepEqual(loaded.Findings, streamed.Findings) {
		t.Errorf("loaded:   %+v\nstreamed: %+v", loaded, streamed)
	}

	malformed := append(slices.Clone(lines), lines[0])
	if res := check(malformed, 1); res.Verdict != harness.Unknown ||
		!strings.Contains(res.Reasons[0], "line 7: index 0 does not follow 5") {
		t.Errorf("a malformed one: %s: %q; want unknown because of line 7", res.Verdict, res.Reasons)
	}
}

func TestCheckRefusesOnlyWhatMustBeLoadedAndCannotFit(t *testing.T) {
	var text bytes.Buffer
	journal := history.NewWriter(&text, func() time.Duration { return 0 })
	for i := range 8000 {
		op := harness.Op{Kind: []harness.Kind{harness.Invoke, harness.OK}[i%2], F: harness.Get, Key: fmt.Sprint(i / 4)}
		if i%4 < 2 {
			op.F, op.Value = harness.Put, "lost"
		}
		if _, err := journal.Append(op); err != nil {
			t.Fatal(err)
		}
	}
	name := filepath.Join(t.TempDir(), "h.jsonl")
	if err := os.WriteFile(name, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}

	for initial, want := range map[string]error{"": nil, "0": batch.ErrTooLarge} {
		c, err := New(Options{Model: "register", Initial: initial, Budget: time.Hour, memoryBytes: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		c.streamThresholdBytes = 1

		res, _, err := c.Check(t.Context(), name)
		if !errors.Is(err, want) || err == nil && res.Verdict != harness.Invalid {
			t.Errorf("--initial %q: got %q and %v, want the error %v or else a violation",
				initial, res.Reasons, err, want)
		}
	}
}

func TestCheckCountsValuesAndCompressionAgainstTheMemoryLimit(t *testing.T) {
	const memoryBytes = 1 << 20
	for _, c := range []struct {
		name                string
		lines, valueBytes   int
		isPacked, isBatched bool
		wantRefusal         bool
	}{
		{name: "small values", lines: 200, valueBytes: 1},
		{name: "large values", lines: 200, valueBytes: 4000, wantRefusal: true},
		{name: "small values in batches", lines: 400, valueBytes: 1, isBatched: true},
		{name: "large values of one key in batches", lines: 400, valueBytes: 4000, isBatched: true, wantRefusal: true},
		{name: "many lines", lines: 1000, valueBytes: 1},
		{name: "many lines in a compressed file", lines: 1000, valueBytes: 1, isPacked: true, wantRefusal: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var text bytes.Buffer
			journal := history.NewWriter(&text, func() time.Duration { return 0 })
			for i := range c.lines {
				value := fmt.Sprintf("%0*d", c.valueBytes, i/2)
				op := harness.Op{Kind: []harness.Kind{harness.Invoke, harness.OK}[i%2], F: harness.Put, Value: value}
				if _, err := journal.Append(op); err != nil {
					t.Fatal(err)
				}
			}

			content := text.Bytes()
			if c.isPacked {
				var packed bytes.Buffer
				w := gzip.NewWriter(&packed)
				_, err := w.Write(content)
				if err = errors.Join(err, w.Close()); err != nil {
					t.Fatal(err)
				}
				content = packed.Bytes()
			}
			name := filepath.Join(t.TempDir(), "history")
			if err := os.WriteFile(name, content, 0o600); err != nil {
				t.Fatal(err)
			}

			checker, err := New(Options{Model: "register", Budget: time.Hour, memoryBytes: memoryBytes})
			if err != nil {
				t.Fatal(err)
			}
			if c.isBatched {
				checker.streamThresholdBytes = 1
			}

			res, _, err := checker.Check(t.Context(), name)
			if got := strings.Contains(fmt.Sprint(err, res.Reasons), batch.ErrTooLarge.Error()); got != c.wantRefusal {
				t.Errorf("got %q and the error %v, want a refusal: %t", res.Reasons, err, c.wantRefusal)
			}
		})
	}
}

func TestFinalReadsOfALongTwoAtomicHistoryAreChecked(t *testing.T) {
	name := filepath.Join(t.TempDir(), "h.jsonl")
	text := jsonLines(`1 0 invoke put "value":"a"`, `2 0 ok put "value":"a"`,
		`3 0 invoke put "value":"b"`, `4 0 ok put "value":"b"`,
		`5 -2 invoke replica-read "node":"n1"`, `6 -2 ok replica-read "node":"n1"`)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	c, err := New(Options{Model: twoAtomicModel, Budget: time.Minute})
	if err != nil {
		t.Fatal(err)
	}

	c.streamThresholdBytes = 1
	if res, _, err := c.Check(t.Context(), name); err != nil || res.Verdict != harness.Invalid {
		t.Errorf("got %s (%v), want invalid: %q", res.Verdict, err, res.Reasons)
	}
}
