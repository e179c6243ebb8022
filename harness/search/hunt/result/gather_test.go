package result

import (
	"context"
	"errors"
	"slices"
	"testing"

	"cartwheel/harness/search/campaign"
)

func TestGatherDispatchesOnlyMissingParts(t *testing.T) {
	plan, dir, build := Plan{Seeds: 50, Parts: 5}, t.TempDir(), "a"
	var asked []string
	play := func(_ context.Context, numbers []int, keep func([]byte) error) error {
		asked = append(asked, FormatRanges(numbers))
		for _, n := range numbers {
			data := runPart(t, Part{Plan: plan, Build: build, Number: n}, testOptions(0, passingOutcome)).Encode()
			if n == 1 && len(asked) == 1 || n == 4 && build == "a" {
				data = data[:20]
			}
			if err := errors.Join(keep(data), keep(data)); err != nil {
				return err
			}
		}
		return nil
	}

	err := RunMissingParts(t.Context(), dir, plan, play, t.Logf)
	if want := []string{"0-4", "1,4", "4"}; err != nil || !slices.Equal(asked, want) {
		t.Errorf("got %v and %q, want %q", err, asked, want)
	}

	build = "b"
	if err := RunMissingParts(t.Context(), dir, plan, play, t.Logf); !errors.Is(err, campaign.ErrOtherCampaign) {
		t.Errorf("with another build: got %v; want ErrOtherHunt", err)
	}

	r, err := Merge(dir, false)
	if err != nil || r.Tally.Seeds != 40 || !slices.Equal(r.Problems, []string{"missing part numbers: 4"}) {
		t.Errorf("got %v and %+v, want 40 seeds and part 4 missing", err, r)
	}
}

func TestPartsGrowWithTheHunt(t *testing.T) {
	for seeds, want := range map[int]int{1: 1, 100: 2, 1e4: 100, 1e6: 1000, 1e9: PartsMax} {
		if got := ChoosePartCount(seeds); got != want {
			t.Errorf("%d seeds: got %d parts, want %d", seeds, got, want)
		}
	}
}
