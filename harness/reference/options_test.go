package reference

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/engine"
)

func TestWorkloadNameSetsRequestOptions(t *testing.T) {
	w, err := Workload("cart.strict.w3.blocking.r1")
	if err != nil || w.Read != (harness.ReadOptions{R: 1, Strict: true, Repair: "blocking"}) ||
		w.Write != (harness.WriteOptions{W: 3, Strict: true}) {
		t.Errorf("got %+v and %+v, %v; want strict quorums with R=1, W=3 and blocking repair", w.Read, w.Write, err)
	}

	for name, says := range map[string]string{
		"cart.":              `"": want`,
		"cart.r0":            `"r0": want at most one each of r1 to r3; w1 to w3; strict, sloppy;`,
		"cart.w4":            `"w4"`,
		"cart.r01":           `"r01"`,
		"cart.R1":            `"R1"`,
		"cart.r1.r2":         `"r2"`,
		"cart.strict.sloppy": `"sloppy"`,
		"set+cart.quick":     `"quick"`,
		"anything.r1":        "anything chooses its quorums itself",
		"carts.r1":           `there is no workload "carts"`,
	} {
		if _, err := Workload(name); !errors.Is(err, engine.ErrInvalid) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %v, want %s", name, err, says)
		}
	}
}

func TestRandomOptionsRoundTripAndPreserveGuarantees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, _ := Workload(rapid.SampledFrom(PassingWorkloadNames()).Draw(t, "workload"))
		a := randomRequestOptions(rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)), w)
		got, err := Workload(w.Name + a.String())
		want := a.applyTo(w)
		if err != nil || got.Read != want.Read || got.Write != want.Write {
			t.Fatalf("%s%s: %+v and %+v, %v; want %+v and %+v",
				w.Name, a, got.Read, got.Write, err, want.Read, want.Write)
		}
		if was, is := guaranteedMode(w), guaranteedMode(got); was != checker.Sloppy && is != was {
			t.Fatalf("%s has the mode %s, and had %s", got.Name, is, was)
		}
	})
}

// guaranteedMode returns what the requests of a workload guarantee with three replicas of each key.
func guaranteedMode(w harness.Workload) checker.Mode {
	switch {
	case !w.Read.Strict || !w.Write.Strict || w.Read.R == 0 || w.Write.W == 0:
		return checker.Sloppy
	case w.Read.R+w.Write.W <= 3:
		return checker.Weak
	case w.Read.Repair == "blocking":
		return checker.WriteBack
	}
	return checker.Strict
}

func FuzzParseOptions(f *testing.F) {
	f.Add("r1.w3.strict.blocking")
	f.Add("none..r+1")
	f.Fuzz(func(t *testing.T, words string) {
		a, err := parseRequestOptions(words)
		if err != nil {
			return
		}
		if again, err := parseRequestOptions(a.String()[1:]); err != nil || again != a {
			t.Errorf("%q is read as %s, and that as %s, %v; want the same", words, a, again, err)
		}
	})
}
