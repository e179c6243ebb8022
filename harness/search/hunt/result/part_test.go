package result

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPartRoundTripsAndDetectsDamage(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		plan := Plan{First: r.Uint64() / 2, Seeds: 9 + r.IntN(50), Parts: 1 + r.IntN(9), Shrink: 2}
		want := runPart(t, Part{Plan: plan, Build: "<\n\u2028>", Number: r.IntN(plan.Parts)},
			testOptions(seed, buggyOutcome))
		data := want.Encode()
		if got, err := Decode(data); err != nil || !cmp.Equal(got, want) {
			t.Fatalf("seed %d: decoded part, error %v (-want +got):\n%s", seed, err, cmp.Diff(want, got))
		}
		if _, err := Decode(data[:r.IntN(len(data)-1)]); err == nil {
			t.Errorf("seed %d: a truncated part was read", seed)
		}
		data[r.IntN(len(data))] ^= 1 << r.IntN(8)
		if got, err := Decode(data); err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: a damaged part was read: %s", seed, data)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(runPart(f, Part{Plan: Plan{Seeds: 9, Parts: 1, Shrink: 1}}, testOptions(0, buggyOutcome)).Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := Decode(data)
		if err != nil {
			return
		}
		again, err := Decode(p.Encode())
		if err != nil || !bytes.Equal(again.Encode(), p.Encode()) {
			t.Errorf("got %v and %+v, want %+v", err, again, p)
		}
	})
}

func TestRangesRoundTrip(t *testing.T) {
	if got := FormatRanges([]int{0, 4, 5, 6, 9}); got != "0,4-6,9" {
		t.Errorf("got %q, want \"0,4-6,9\"", got)
	}

	for _, bad := range []string{"", "-1", "1,", "2-1", "1,1", "1-2-3", "0-999999999999", "x"} {
		if _, err := ParseRanges(bad); err == nil {
			t.Errorf("%q was read, want an error", bad)
		}
	}

	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		want := slices.Sorted(slices.Values(r.Perm(30)[:1+r.IntN(30)]))
		if got, err := ParseRanges(FormatRanges(want)); err != nil || !slices.Equal(got, want) {
			t.Errorf("seed %d: got %v and %v, want %v", seed, err, got, want)
		}
	}
}

func FuzzParseRanges(f *testing.F) {
	f.Add("0,4-7")
	f.Fuzz(func(t *testing.T, text string) {
		want, err := ParseRanges(text)
		if err != nil {
			return
		}
		if got, err := ParseRanges(FormatRanges(want)); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v and %v, want %v", err, got, want)
		}
	})
}
