package hunt

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"time"
)

// Why a part cannot be used.
var (
	ErrDamaged = errors.New("truncated or damaged")
	ErrOther   = errors.New("of another hunt")
)

// A Part is what has come of one share of the seeds so far: of the first Tally.Seeds of them.
type Part struct {
	Plan   Plan          `json:"plan"`
	Build  string        `json:"build"`  // of the program that plays it
	Number int           `json:"number"` // from 0
	Tally  Tally         `json:"tally"`
	Groups []Group       `json:"groups,omitempty"`
	Took   time.Duration `json:"took"` // real time of all its seeds and of shrinking, added up
}

// Left returns how many seeds are still to be played.
func (p Part) Left() int {
	_, count := p.Plan.Share(p.Number)
	return count - p.Tally.Seeds
}

// Done reports whether nothing is left to play or to shrink.
func (p Part) Done() bool { return p.Left() == 0 && len(p.unshrunk()) == 0 }

// unshrunk returns the samples that still have to be shrunk, by seed.
func (p Part) unshrunk() map[uint64]*Sample {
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

// format is the version of a part's encoding.
const format = 1

// An envelope protects a part on its way through logs and shared disks.
type envelope struct {
	Format int             `json:"cartwheel_hunt"`
	Sum    uint32          `json:"crc32"`
	Part   json.RawMessage `json:"part"`
}

// Encode returns the part as one line of JSON.
func (p Part) Encode() []byte {
	data, _ := json.Marshal(p) // strings and integers always marshal
	data, _ = json.Marshal(envelope{format, crc32.ChecksumIEEE(data), data})
	return append(data, '\n')
}

// Decode is the reverse of [Part.Encode]. An error is [ErrDamaged] or [ErrOther].
func Decode(data []byte) (Part, error) {
	var e envelope
	switch err := json.Unmarshal(data, &e); {
	case err != nil:
		return Part{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	case e.Format != format:
		return Part{}, fmt.Errorf("%w: its format is %d, not %d", ErrOther, e.Format, format)
	case e.Sum != crc32.ChecksumIEEE(e.Part):
		return Part{}, fmt.Errorf("%w: the checksum is wrong", ErrDamaged)
	}
	var p Part
	err := json.Unmarshal(e.Part, &p)
	if err == nil {
		err = p.Validate()
	}
	if err != nil {
		return Part{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return p, nil
}
