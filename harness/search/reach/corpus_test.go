package reach

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestOnlyKeptSeedsAreMutatedAndNoneRunsTwice(t *testing.T) {
	var c Corpus
	var got []uint64
	for seed := range c.Seeds(10, 10, func(s uint64, _ *rand.Rand) uint64 { return s + 100 }) {
		if got = append(got, seed); seed == 14 {
			c.Keep(seed)
		}
	}
	if want := []uint64{10, 11, 12, 13, 14, 15, 114, 16, 17, 18}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLoadedCorpusSeedsComeFirst(t *testing.T) {
	var c Corpus
	text := "\ufeff# kept\r\ncartwheel test --seed 99 --time 30s # --seed 5\r\n\n--seed=1\n--seed 99"
	if err := c.Read(strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	if got := slices.Collect(c.Seeds(0, 4, nil)); !slices.Equal(got, []uint64{99, 1, 0, 2}) {
		t.Errorf("got %v, want [99 1 0 2]", got)
	}

	for _, wrong := range []string{"\nstore/a.go:1-2: never", "\n--seed -1", "\n--seeds 7"} {
		err := c.Read(strings.NewReader(wrong))
		if err == nil || !strings.HasPrefix(err.Error(), "line 2") {
			t.Errorf("%q: got %v, want an error about line 2", wrong, err)
		}
	}
}
