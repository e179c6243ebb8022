package result

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/campaign"
)

// partFilePattern matches the files of parts.
const partFilePattern = "part-*.json"

func partFilePath(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprintf("part-%d.json", number))
}

// loadPart reads a part from its file. If the part has a matching log, loadPart derives the part
// from the log instead, because a killed hunt can leave the file one entry behind the log.
func loadPart(file string) (Part, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return Part{}, err
	}
	saved, err := Decode(data)
	if err != nil {
		return saved, err
	}
	log, _, err := readLog[Entry](logPathFor(file))
	if derived, ok := replayLog(log, saved); ok {
		return derived, nil
	}
	return saved, err
}

// A Lock is an exclusive lock on the file of one part. It is released when its process exits.
type Lock struct {
	Scratch string // a folder for temporary files, which Close removes

	checkpoint *campaign.Checkpoint
}

// CheckPartFiles returns an error if running a part would replace or remove anything in the folder
// that a hunt has not written.
func CheckPartFiles(dir string, number int) error {
	file := partFilePath(dir, number)
	return errors.Join(campaign.CheckPath(file), campaign.FileKind.Check(logPathFor(file)))
}

// LockPart locks a part in a folder, which it creates if needed. If the part is already locked, it
// returns [campaign.ErrLocked] without waiting.
func LockPart(dir string, number int) (*Lock, error) {
	if err := CheckPartFiles(dir, number); err != nil {
		return nil, err
	}
	c, err := campaign.Lock(partFilePath(dir, number))
	if err != nil {
		return nil, err
	}
	return &Lock{c.ScratchDir, c}, nil
}

// Resume returns the saved state of the part, or fresh if none was saved.
func (l *Lock) Resume(fresh Part) (Part, error) {
	saved, err := loadPart(l.checkpoint.File)
	if errors.Is(err, fs.ErrNotExist) {
		return fresh, nil
	}
	if err == nil {
		err = saved.checkSameHunt(fresh)
	}
	if err == nil && saved.Number != fresh.Number {
		err = fmt.Errorf("%w: it holds part %d", campaign.ErrOtherCampaign, saved.Number)
	}
	if err != nil {
		return fresh, fmt.Errorf("%s: %w", l.checkpoint.File, err)
	}
	return saved, nil
}

// Save replaces the part's file atomically, so that a crash leaves the old file or the new one.
func (l *Lock) Save(p Part) error { return l.checkpoint.Save(p) }

// Close releases the lock.
func (l *Lock) Close() error { return l.checkpoint.Close() }

// Resume locks the part in a hunt's folder, and replaces it by its saved state. It then calls run,
// unless the part has already finished.
func (p *Part) Resume(folder string, progressf func(string, ...any), run func(*Lock) error) (err error) {
	lock, err := LockPart(folder, p.Number)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()

	image := p.Plan.Image
	switch *p, err = lock.Resume(*p); {
	case errors.Is(err, campaign.ErrDamaged):
		progressf("%v; running it again", err)
	case err != nil:
		return err
	case p.Done():
		progressf("the hunt in %s has finished before, so nothing is run now", folder)
		return nil
	case p.Tally.Seeds+p.Tally.Extra > 0:
		progressf("resuming after %s and %v, saved in %s",
			story.Count(p.Tally.Seeds, "seed", "seeds"), p.Took.Round(time.Second), folder)
		if image != p.Plan.Image {
			progressf("warning: the store's image has changed since then, so the verdict will cover runs " +
				"of both images; to test only the new image, choose another --folder")
		}
	}
	return run(lock)
}
