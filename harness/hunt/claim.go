package hunt

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ErrClaimed means that another process plays a part.
var ErrClaimed = errors.New("another process plays this part")

const (
	filePattern   = "part-*.json" // matches the files of parts
	scratchSuffix = ".tmp"
)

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

	file string
	lock *os.File
}

// NewClaim claims a part in a folder, which may be new. It does not wait: see [ErrClaimed].
func NewClaim(dir string, number int) (*Claim, error) {
	c := &Claim{file: fileOf(dir, number)}
	c.Scratch = c.file + scratchSuffix
	err := os.MkdirAll(c.Scratch, 0o755)
	if err == nil {
		c.lock, err = os.Open(c.Scratch)
	}
	if err != nil {
		return nil, fmt.Errorf("claim a part: %w", err)
	}
	// Some shared disks have no locks. Two processes then do the same work, which counts once.
	err = syscall.Flock(int(c.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("%s: %w", c.file, ErrClaimed), c.lock.Close())
	}
	return c, nil
}

// Resume returns what was saved of a part, or else the part as it is given.
func (c *Claim) Resume(fresh Part) (Part, error) {
	saved, err := load(c.file)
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
		return fresh, fmt.Errorf("%s: %w", c.file, err)
	}
	return saved, nil
}

// Save replaces the part's file in one step, so that a kill leaves the old one or the new one.
func (c *Claim) Save(p Part) error {
	f, err := os.CreateTemp(c.Scratch, "new-")
	if err == nil {
		_, err = f.Write(p.Encode())
		err = errors.Join(err, f.Chmod(0o644), f.Sync(), f.Close())
	}
	if err == nil {
		err = os.Rename(f.Name(), c.file)
	}
	if err != nil {
		return fmt.Errorf("save part %d: %w", p.Number, err)
	}
	return nil
}

// Close gives the claim up.
func (c *Claim) Close() error { return errors.Join(os.RemoveAll(c.Scratch), c.lock.Close()) }
