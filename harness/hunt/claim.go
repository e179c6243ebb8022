package hunt

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"cartwheel/internal/search/campaign"
)

// ErrClaimed means that another process runs a part.
var ErrClaimed = campaign.ErrLocked

// filePattern matches the files of parts.
const filePattern = "part-*.json"

func fileOf(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprintf("part-%d.json", number))
}

func load(file string) (Part, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return Part{}, err
	}
	return Decode(data)
}

// A Claim is the right to write the file of one part. It ends with its process.
type Claim struct {
	Scratch string // a folder for temporary files, which Close removes

	checkpoint *campaign.Checkpoint
}

// NewClaim claims a part in a folder, which may be new. It does not wait: see [ErrClaimed].
func NewClaim(dir string, number int) (*Claim, error) {
	c, err := campaign.Lock(fileOf(dir, number))
	if err != nil {
		return nil, err
	}
	return &Claim{c.Scratch, c}, nil
}

// Resume returns what was saved of a part, or else the part as it is given.
func (c *Claim) Resume(fresh Part) (Part, error) {
	saved, err := load(c.checkpoint.File)
	if errors.Is(err, fs.ErrNotExist) {
		return fresh, nil
	}
	if err == nil {
		err = saved.fits(fresh)
	}
	if err == nil && saved.Number != fresh.Number {
		err = fmt.Errorf("%w: it holds part %d", ErrOther, saved.Number)
	}
	if err != nil {
		return fresh, fmt.Errorf("%s: %w", c.checkpoint.File, err)
	}
	return saved, nil
}

// Save replaces the part's file in one step, so that a kill leaves the old one or the new one.
func (c *Claim) Save(p Part) error { return c.checkpoint.Save(p) }

// Close gives the claim up.
func (c *Claim) Close() error { return c.checkpoint.Close() }
