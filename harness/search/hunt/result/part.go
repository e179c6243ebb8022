package result

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"cartwheel/harness/search/campaign"
)

// A Part holds the results so far for one range of a hunt's seeds. The results cover Tally.Seeds
// seeds: consecutive seeds from the start of the range, and the seeds in Ahead.
type Part struct {
	Plan   Plan          `json:"plan"`
	Build  string        `json:"build"`  // identifies the binary that runs the part
	Number int           `json:"number"` // from 0
	Tally  Tally         `json:"tally"`
	Groups []Group       `json:"groups,omitempty"`
	Took   time.Duration `json:"took"` // total real time spent running and shrinking seeds
	// The search has ended, because another run would not fit into the budget.
	Stopped bool `json:"stopped,omitempty"`
	// On real nodes: the seeds that were counted while a lower one was still running.
	Ahead []uint64 `json:"ahead,omitempty"`
	// On real nodes: the log does not yet end with the entry that marks the hunt as finished.
	Running bool `json:"running,omitempty"`
	// On real nodes: why the part cannot pass, whatever its runs show. See Result.Problems.
	Problem string `json:"problem,omitempty"`
	// The Problem is that the baseline cannot be built or does not serve.
	BaselineUnusable bool `json:"baseline_unusable,omitempty"`
	// On real nodes: the names from Entry.BaselineMissed, sorted.
	BaselineMissed []string `json:"baseline_missed,omitempty"`
}

// nextSeed returns the lowest seed that has not been counted.
func (p Part) nextSeed() uint64 {
	first, _ := p.Plan.Share(p.Number)
	return first + uint64(p.Tally.Seeds-len(p.Ahead))
}

// markCounted updates Ahead after a seed was counted. next is the result of nextSeed from before
// the seed was counted.
func (p *Part) markCounted(seed, next uint64) {
	p.Ahead = append(p.Ahead, seed)
	for ; slices.Contains(p.Ahead, next); next++ {
		p.Ahead = slices.DeleteFunc(p.Ahead, func(seed uint64) bool { return seed == next })
	}
	if len(p.Ahead) == 0 {
		p.Ahead = nil // as after decoding
	}
}

// UncountedSeeds yields the seeds that a part has not counted yet, in order.
func UncountedSeeds(p Part) iter.Seq[uint64] {
	_, count := p.Plan.Share(p.Number)
	ahead := slices.Clone(p.Ahead)
	return func(yield func(uint64) bool) {
		for seed := range campaign.Range(p.nextSeed(), count-p.Tally.Seeds+len(ahead)) {
			if !slices.Contains(ahead, seed) && !yield(seed) {
				return
			}
		}
	}
}

// RemainingSeeds returns how many seeds are still to be run.
func (p Part) RemainingSeeds() int {
	_, count := p.Plan.Share(p.Number)
	if p.isSearchBudgetSpent() {
		return min(0, count-p.Tally.Seeds)
	}
	return count - p.Tally.Seeds
}

// Done reports whether nothing is left to run or to shrink.
func (p Part) Done() bool { return !p.Running && p.RemainingSeeds() == 0 && len(p.Unshrunk()) == 0 }

// Unshrunk returns the samples that still have to be shrunk, by seed.
func (p Part) Unshrunk() map[uint64]*Sample {
	open := map[uint64]*Sample{}
	for _, g := range p.Groups {
		for i, s := range g.Samples {
			if s.Smallest == (Smallest{}) {
				open[s.Seed] = &g.Samples[i]
			}
		}
	}
	return open
}

// Validate returns an error if the part is inconsistent with its plan.
func (p Part) Validate() error {
	if err := p.Plan.Validate(); err != nil {
		return err
	}
	if p.Number < 0 || p.Number >= p.Plan.Parts {
		return fmt.Errorf("--part %d: want 0 to %d", p.Number, p.Plan.Parts-1)
	}
	if p.Tally.Seeds < len(p.Ahead) || p.RemainingSeeds() < 0 {
		return fmt.Errorf("part %d: invalid seed count %d", p.Number, p.Tally.Seeds)
	}
	return nil
}

// checkSameHunt returns an error unless the part belongs to the same hunt as want.
func (p Part) checkSameHunt(want Part) error {
	if err := p.Plan.checkMatches(want.Plan); err != nil {
		return err
	}
	if p.Build != want.Build {
		return fmt.Errorf("%w: its build is %q, not %q", campaign.ErrOtherCampaign, p.Build, want.Build)
	}
	return nil
}

// Encode returns the part as one line of JSON.
func (p Part) Encode() []byte {
	data, _ := campaign.Encode(p) // strings and integers always marshal
	return data
}

// Decode is the reverse of [Part.Encode]. An error is [campaign.ErrDamaged] or
// [campaign.ErrOtherCampaign].
func Decode(data []byte) (Part, error) {
	var p Part
	if err := campaign.Decode(data, &p); err != nil {
		return Part{}, err
	}
	if err := p.Validate(); err != nil {
		return Part{}, fmt.Errorf("%w: %w", campaign.ErrDamaged, err)
	}

	p.upgrade()
	return p, nil
}
