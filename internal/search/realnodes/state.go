package realnodes

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/search/campaign"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
)

// forgetDays is how long a failure that is not listed stays in the state after it last occurred.
const forgetDays = 30

// shrinksMax is the number of hunts that shrink one failure.
const shrinksMax = 4

// A state is what the hunts of one store pass on to the next.
type state struct {
	Store    string                `json:"store"`           // without its version
	Image    string                `json:"image,omitempty"` // of the last finished hunt, see hunt.Plan
	Rounds   uint64                `json:"rounds"`
	Tried    map[string]int        `json:"tried"`             // runs, see hunt.Row
	Planned  map[string]int        `json:"planned,omitempty"` // see [planner]
	Points   map[string]int        `json:"points"`            // faults, by crash point
	Failures map[string]oldFailure `json:"failures"`
}

type oldFailure struct {
	hunt.Seen
	repro.Run       // its load and faults, as small as they have been made
	NeedsFault bool `json:"needs_fault,omitempty"` // see [repro.Minimum]
}

// readState returns the state in a file. It is empty if the file is missing, and after an error.
func readState(file, store string) (state, error) {
	s := state{
		Store: store, Tried: map[string]int{}, Points: map[string]int{},
		Planned:  map[string]int{},
		Failures: map[string]oldFailure{},
	}
	if info, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err == nil && !info.Mode().IsRegular() {
		return s, errors.New("not a regular file")
	}
	var read state
	data, err := os.ReadFile(file)
	if err == nil {
		err = campaign.Decode(data, &read)
	}
	if err == nil && read.Store != store {
		err = fmt.Errorf("%w: its store is %q", campaign.ErrOther, read.Store)
	}
	if err != nil {
		return s, err
	}
	s.Image, s.Rounds = read.Image, read.Rounds
	maps.Copy(s.Tried, read.Tried)
	maps.Copy(s.Points, read.Points)
	maps.Copy(s.Planned, read.Planned)
	for name, f := range read.Failures { // crashes were once named "crash in f without faults"
		if parsed := failure.Parse(name); parsed.Symptom != "" {
			name = parsed.String()
		}
		s.Failures[name] = f
	}
	return s, nil
}

// updateState changes the state in a file, which other hunts may have changed since it was read.
// Other contents are moved to FILE.old.
func updateState(file, store string, change func(*state)) (err error) {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(file))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	// Where locks do not work, an update may be lost. The file is still replaced atomically.
	_ = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX)
	s, err := readState(file, store)
	if errors.Is(err, campaign.ErrDamaged) || errors.Is(err, campaign.ErrOther) {
		err = os.Rename(file, file+".old")
	}
	if err != nil {
		return err
	}
	change(&s)
	c, err := campaign.Lock(file)
	if err != nil {
		return err
	}
	return errors.Join(c.Save(s), c.Close())
}

// addTried notes what a finished part has tried.
func (s *state) addTried(p hunt.Part) {
	s.Image = p.Plan.Image
	s.Rounds += uint64(p.Tally.Seeds - p.Tally.Cut)
	for name, row := range p.Tally.Tried {
		s.Tried[name] += row.Runs
	}
	addCounts(s.Points, p.Tally.Points.Calls)
}

// addFailures notes the failures of a part, whose runs are in a folder.
func (s *state) addFailures(p hunt.Part, folder string, now time.Time) {
	today := now.Format(time.DateOnly)
	for _, g := range p.Groups {
		if g.Name == "" {
			continue
		}
		f, seen := s.Failures[g.Name]
		f.First, f.Last = cmp.Or(f.First, today), today
		if !seen {
			f.Shrinks = shrinksMax
		}
		run := g.First.Run
		for _, sample := range g.Shapes() {
			run = cmp.Or(sample.Shrunk, run)
			f.NeedsFault = f.NeedsFault || sample.NeedsFault
			f.Shrinks = max(f.Shrinks-1, 0)
			if !sample.Unfinished {
				f.Shrinks = 0
			}
		}
		if res, err := runner.Stored(filepath.Join(folder, run)); err == nil {
			f.Run, _ = repro.RunOf(res) // without its test it is not replayed
			f.Test.Where, f.Test.Schedule = harness.Where{}, ""
		}
		s.Failures[g.Name] = f
	}
	oldest := now.AddDate(0, 0, -forgetDays).Format(time.DateOnly)
	maps.DeleteFunc(s.Failures, func(name string, f oldFailure) bool {
		return f.Last < oldest && p.Plan.Known[name] == ""
	})
}

func addCounts(to, from map[string]int) {
	for name, n := range from {
		to[name] += n
	}
}

// storeName identifies the store in a state, whatever its version.
func (h *Hunt) storeName() string {
	name, _, _ := strings.Cut(strings.TrimPrefix(h.offer.Store, "the "), " ")
	return cmp.Or(name, "store")
}

// loadState reads the hunt's state, and adds its failures to the plan.
func (h *Hunt) loadState(p *hunt.Plan) state {
	s, err := readState(h.StateFile, h.storeName())
	if err != nil {
		h.Say("ignoring the state in %s: %v", h.StateFile, err)
	}
	p.Image, p.EarlierImage = h.offer.Build, s.Image
	if settings := h.Knobs.Settings; settings != "" && p.Image != "" { // they may have secrets
		p.Image += fmt.Sprintf(" %04x", uint16(crc32.ChecksumIEEE([]byte(settings))))
	}
	p.Earlier = map[string]hunt.Seen{}
	for name, f := range s.Failures {
		p.Earlier[name] = f.Seen
	}
	return s
}

// saveState adds the part to the state. A failure to do so does not change the hunt's result. Of a
// part that may be resumed it keeps only the failures, so that no run is counted twice.
func (h *Hunt) saveState(p hunt.Part, finished bool) {
	add := func(s *state) {
		s.addFailures(p, h.Folder, time.Now().UTC())
		if finished {
			s.addTried(p)
			addCounts(s.Planned, h.planner.tried())
		}
	}
	if err := updateState(h.StateFile, h.storeName(), add); err != nil {
		h.Say("the state was not saved in %s: %v", h.StateFile, err)
	}
}
