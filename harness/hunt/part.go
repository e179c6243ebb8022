package hunt

import (
	"fmt"
	"time"

	"cartwheel/internal/search/campaign"
)

// Why a part cannot be used.
var (
	ErrDamaged = campaign.ErrDamaged
	ErrOther   = campaign.ErrOther
)

// A Part is what has come of one share of the seeds so far: of the first Tally.Seeds of them.
type Part struct {
	Plan   Plan          `json:"plan"`
	Build  string        `json:"build"`  // of the program that runs it
	Number int           `json:"number"` // from 0
	Tally  Tally         `json:"tally"`
	Groups []Group       `json:"groups,omitempty"`
	Took   time.Duration `json:"took"` // real time of all its seeds and of shrinking, added up
}

// Left returns how many seeds are still to be run.
func (p Part) Left() int {
	_, count := p.Plan.Share(p.Number)
	if p.spent() {
		return min(0, count-p.Tally.Seeds)
	}
	return count - p.Tally.Seeds
}

// Done reports whether nothing is left to run or to shrink.
func (p Part) Done() bool { return p.Left() == 0 && len(p.Unshrunk()) == 0 }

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

// Validate says why there can be no such part.
func (p Part) Validate() error {
	if err := p.Plan.Validate(); err != nil {
		return err
	}
	if p.Number < 0 || p.Number >= p.Plan.Parts {
		return fmt.Errorf("--part %d: want 0 to %d", p.Number, p.Plan.Parts-1)
	}
	if p.Tally.Seeds < 0 || p.Left() < 0 {
		return fmt.Errorf("part %d has no %d seeds", p.Number, p.Tally.Seeds)
	}
	return nil
}

// fits says why the part is not of the same hunt as another.
func (p Part) fits(want Part) error {
	if err := p.Plan.fits(want.Plan); err != nil {
		return err
	}
	if p.Build != want.Build {
		return fmt.Errorf("%w: its build is %q, not %q", ErrOther, p.Build, want.Build)
	}
	return nil
}

// Encode returns the part as one line of JSON.
func (p Part) Encode() []byte {
	data, _ := campaign.Encode(p) // strings and integers always marshal
	return data
}

// Decode is the reverse of [Part.Encode]. An error is [ErrDamaged] or [ErrOther].
func Decode(data []byte) (Part, error) {
	var p Part
	if err := campaign.Decode(data, &p); err != nil {
		return Part{}, err
	}
	if err := p.Validate(); err != nil {
		return Part{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return p, nil
}
