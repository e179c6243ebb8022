package edn

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"cartwheel/harness/history"
)

// drawForm draws a random form as Clojure prints it, and its canonical text.
func drawForm(t *rapid.T, depth int) string {
	kinds := 7
	if depth == 0 {
		kinds = 4
	}

	several := func(open, shut string, even bool) string {
		n := rapid.IntRange(0, 3).Draw(t, "length")
		if even {
			n *= 2
		}
		items := make([]string, n)
		for i := range items {
			items[i] = drawForm(t, depth-1)
		}
		between := rapid.SampledFrom([]string{" ", ", ", "\n  ", " ; a } comment\n", " #_ [gone] "})
		return open + strings.Join(items, between.Draw(t, "space")) + shut
	}

	switch rapid.IntRange(0, kinds-1).Draw(t, "kind") {
	case 0:
		return fmt.Sprint(rapid.Int64().Draw(t, "number"))
	case 1:
		return quoteString(rapid.String().Draw(t, "string"))
	case 2:
		return rapid.SampledFrom([]string{
			":key", "sym/bol", `\}`, `\newline`, "1/2", "##NaN", "1.5M", `#inst "2020-01-01"`,
			`#object[java.lang.Object 0x1f "x }"]`, "#jepsen.history.Op{:a 1}",
		}).Draw(t, "atom")
	case 3:
		return "nil"
	case 4:
		return several("[", "]", false)
	case 5:
		return several("#{", "}", false)
	default:
		return several("{", "}", true)
	}
}

// The forms of a text are found unchanged, whatever separates them.
func TestTextIsSplitIntoItsForms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var want []string
		for range rapid.IntRange(0, 4).Draw(t, "forms") {
			want = append(want, drawForm(t, 2))
		}
		got, ok := collectionItems([]byte("(" + strings.Join(want, rapid.SampledFrom([]string{
			" ", ",\n", " ;\n",
		}).Draw(t, "space")) + ")"))
		if !ok || len(got) != len(want) {
			t.Fatalf("%d forms of %q, %v; want %d", len(got), want, ok, len(want))
		}
		for i := range want {
			if string(got[i]) != want[i] {
				t.Fatalf("form %d is %q, want %q", i, got[i], want[i])
			}
		}
	})
}

func TestEqualValuesGiveEqualStrings(t *testing.T) {
	for _, canonical := range [][]string{
		{`{"items":["1","2"]}`, "[1 2]", "(1, 2)", "[ 1\n2 ]", "[0x1 2N]"},
		{`{"items":["1","2"]}`, "#{2 1}", "#{1 2}"},
		{"{:a 1 :b #{1 2}}", "{:b #{2 1}, :a 1}", "{:a 1 :b #{1 2}}"},
		{"a b", `"a b"`},
		{"", "nil"},
		{"-3", "-3"},
		{"#x{:a 1}", "#x{:a 1}", "#x {:a  1}"},
		{"16", "16", "+16", "16N", "0x10", "020", "32/2"},
		{"16.0", "16.0", "16.", "1.6e1", "+16.00"},
		{"0.0", "0.0", "-0.0"},
		{"1.5M", "1.5M", "1.50M"},
		{"1/2", "1/2", "2/4"},
		{"1/0", "1/0"},
		{"12345678901234567890", "12345678901234567890", "12345678901234567890N"},
		{"é\b", `"é\b"`, `"\u00e9\b"`, "\"é\b\""},
		{`{:a "é"}`, `{:a "é"}`, `{:a "\u00e9"}`},
		{`""`, `""`},
		{`#inst"2020-01-01T00:00:00Z"`, `#inst "2020-01-01T00:00:00Z"`, `#inst "2020-01-01T00:00:00.000-00:00"`},
	} {
		for _, written := range canonical[1:] {
			if got, err := valueToString([]byte(written)); err != nil || got != canonical[0] {
				t.Errorf("%s gives %q, %v; want %q", written, got, err, canonical[0])
			}
		}
	}
}

// Values that differ in Clojure must differ here, or a wrong answer could pass the check.
func TestDifferentValuesGiveDifferentStrings(t *testing.T) {
	seen := map[string]string{}
	for _, form := range []string{
		"nil", `""`, `"\"\""`, "1", `"1"`, `"\"1\""`, "1.0", "1M", `"1.0"`, ":a", `":a"`, `"a"`, `\a`,
		"true", `"true"`, "1/2", "0.5", "[1]", `["1"]`, "{:a 1}", `{:a "1"}`, "007", `"007"`, "[[1]]",
	} {
		s, err := valueToString([]byte(form))
		if other, ok := seen[s]; ok || err != nil {
			t.Errorf("%s and %s give %q, %v; want different strings", form, other, s, err)
		}
		seen[s] = form
	}
}

// Time and memory must not grow exponentially with the depth of nesting.
func TestNestedValuesStaySmall(t *testing.T) {
	nested := func(depth int) []byte {
		return []byte(strings.Repeat("[", depth) + `"x"` + strings.Repeat("]", depth))
	}
	if s, err := valueToString(nested(history.DepthMax)); err != nil || len(s) > 4*history.DepthMax {
		t.Errorf("%d brackets became %d bytes, %v; want at most 4 bytes a bracket", history.DepthMax, len(s), err)
	}
	all := slices.Concat([]byte("{:process 0, :type :invoke, :f :write, :value "), nested(1<<20))
	if _, _, err := readAll(bytes.NewReader(all), Options{}); !errors.Is(err, history.ErrTooDeep) {
		t.Errorf("got %v, want ErrTooDeep", err)
	}
}

// FuzzForms checks that scanning always ends, and that each form is a part of the input.
func FuzzForms(f *testing.F) {
	f.Add([]byte(`[{:process 0, :type :ok, :value #{1 [2 "a\"]"]}} #_ x ; y`))
	f.Add([]byte(`)}#`))
	f.Fuzz(func(t *testing.T, in []byte) {
		s := formScanner{text: in}
		for range len(in) + 1 {
			form, err := s.next()
			if err != nil {
				return
			}
			if len(form) == 0 || !bytes.Contains(in, form) {
				t.Fatalf("form %q of %q, want a non-empty part of the input", form, in)
			}
			_, _ = valueToString(form)
		}
		t.Fatalf("%q does not end", in)
	})
}
