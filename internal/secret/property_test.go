package secret

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"cartwheel/internal/secret/secrettest"
)

func TestNoPartOfASecretRemains(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, syntax := range slices.Concat(secrettest.ValueSyntaxes, secrettest.CommandSyntaxes) {
		for range 15 {
			value := secrettest.New(r, syntax.UnsupportedChars)
			given, set := strings.Split(syntax.Render(value), "¦"), Set{}
			stored := set.Command("c", given)
			if strings.Contains(strings.Join(stored, ""), secrettest.Marker) || len(set) == 0 {
				t.Fatalf("%q is stored as %q, want a reference in place of the secret", given, stored)
			}
			if again := set.Command("c", stored); !slices.Equal(again, stored) {
				t.Fatalf("a replay stores %q as %q", stored, again)
			}
			if err := roundTrip(given); err != nil {
				t.Fatal(err)
			}
			for name, encode := range secrettest.Encodings {
				if got := set.Mask("<" + encode(value) + ">"); !onlyStars(got) {
					t.Fatalf("%q in %s: %s is masked as %s", given, name, encode(value), got)
				}
			}
		}
	}
}

// onlyStars reports whether a masked text has no letter or digit left.
func onlyStars(text string) bool { return !alphanumeric.MatchString(text) }

func TestPartsThatAParserQuotesAreMasked(t *testing.T) {
	s := Set{"A": "grün Zebra", "B": "first line\nsecond"}
	if got := s.Mask(`missing "=" after "Zebra"; second`); got != `missing "=" after "***"; ***` {
		t.Errorf("got %s, want both words masked", got)
	}
}

func FuzzMask(f *testing.F) {
	f.Add("grün 'Zebra\\", "log")
	f.Add(`"'\}`, "\xff")
	f.Fuzz(func(t *testing.T, value, around string) {
		if len(value) < secretLengthMin || strings.Contains(value, "*") {
			t.Skip()
		}
		text := around + " " + value + " " + around
		got := replaceSpans(text, findForms(text, encodedForms(value)), func(string, string) string { return stars })
		if strings.Contains(got, value) {
			t.Errorf("%q is still in %q", value, got)
		}
	})
}
