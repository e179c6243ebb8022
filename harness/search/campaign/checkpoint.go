package campaign

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"regexp"
	"syscall"

	"github.com/google/renameio/v2"

	"cartwheel/internal/output"
)

// Reasons why a checkpoint cannot be used.
var (
	ErrDamaged       = errors.New("truncated or damaged")
	ErrOtherCampaign = errors.New("of another hunt")
	ErrLocked        = errors.New("in use by another process")
)

// ScratchSuffix is appended to a checkpoint's name to form the name of its temporary folder.
const ScratchSuffix = ".tmp"

const encodingVersion = 1

// FileKind is the kind of the files that begin with a line of [Encode]. It includes those that are
// cut short, and those of which a power failure has left zeros.
var FileKind = output.NewKind("a file that a hunt has written", `\{"cartwheel_hunt":|\{["a-z_]*\z|\x00+\z`)

// scratchNames matches what a killed process leaves in a checkpoint's temporary folder: pending
// files, and the folders in which seeds are shrunk.
var scratchNames = regexp.MustCompile(`^(\..+|seed-)\d+$`)

// A checksummedTally adds a version and a checksum to a tally, which may be damaged in logs or on
// shared disks.
type checksummedTally struct {
	Format int             `json:"cartwheel_hunt"`
	Sum    uint32          `json:"crc32"`
	Tally  json.RawMessage `json:"part"`
}

// Encode returns a tally as one line of JSON with a checksum.
func Encode(tally any) ([]byte, error) {
	data, err := json.Marshal(tally)
	if err != nil {
		return nil, err
	}
	data, err = json.Marshal(checksummedTally{encodingVersion, crc32.ChecksumIEEE(data), data})
	return append(data, '\n'), err
}

// Decode is the reverse of [Encode]. An error is [ErrDamaged] or [ErrOtherCampaign].
func Decode(data []byte, tally any) error {
	var t checksummedTally
	switch err := json.Unmarshal(data, &t); {
	case err != nil:
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	case t.Format != encodingVersion:
		return fmt.Errorf("%w: its format is %d, not %d", ErrOtherCampaign, t.Format, encodingVersion)
	case t.Sum != crc32.ChecksumIEEE(t.Tally):
		return fmt.Errorf("%w: the checksum is wrong", ErrDamaged)
	}
	if err := json.Unmarshal(t.Tally, tally); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

// A Checkpoint is the file in which a campaign saves its tally, locked by this process.
type Checkpoint struct {
	File       string
	ScratchDir string // a folder for temporary files, which Close removes

	lock *os.File
}

// CheckPath returns [output.ErrRefused] if something else has the name of a checkpoint, or that of
// its temporary folder. Call it before [Lock] in a folder that the user has chosen.
func CheckPath(file string) error {
	return errors.Join(FileKind.Check(file), output.CheckFolder(file+ScratchSuffix, scratchNames))
}

// Lock locks a checkpoint, whose file and folder need not exist. If another process holds the lock,
// Lock returns [ErrLocked] without waiting.
func Lock(file string) (*Checkpoint, error) {
	c := &Checkpoint{File: file, ScratchDir: file + ScratchSuffix}
	err := os.MkdirAll(c.ScratchDir, 0o755)
	if err == nil {
		c.lock, err = os.Open(c.ScratchDir)
	}
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", file, err)
	}

	// Some shared file systems do not support locks. Two processes may then duplicate work, but it
	// is counted only once.
	err = syscall.Flock(int(c.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("%s: %w", file, ErrLocked), c.lock.Close())
	}
	return c, nil
}

// Save replaces the file atomically, so that a kill leaves the old tally or the new one.
func (c *Checkpoint) Save(tally any) error {
	data, err := Encode(tally)
	if err != nil {
		return fmt.Errorf("save %s: %w", c.File, err)
	}
	return c.WriteFile(c.File, data)
}

// WriteFile atomically replaces a file in the checkpoint's folder.
func (c *Checkpoint) WriteFile(file string, data []byte) error {
	err := renameio.WriteFile(file, data, 0o644, renameio.IgnoreUmask(), renameio.WithTempDir(c.ScratchDir))
	if err != nil {
		return fmt.Errorf("save %s: %w", file, err)
	}
	return nil
}

// Close releases the lock.
func (c *Checkpoint) Close() error { return errors.Join(os.RemoveAll(c.ScratchDir), c.lock.Close()) }
