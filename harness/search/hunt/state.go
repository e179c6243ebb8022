package hunt

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/google/renameio/v2"

	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/program"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
)

// failureRetentionDays is how long a failure that is not listed stays in the state after it last
// occurred.
const failureRetentionDays = 30

// shrinkingHuntsMax is the number of hunts that shrink one failure.
const shrinkingHuntsMax = 4

// A persistentState is what the hunts of one store pass on to the next.
type persistentState struct {
	Store    string                `json:"store"`           // without its version
	Image    string                `json:"image,omitempty"` // of the last finished hunt, see result.Plan
	Rounds   uint64                `json:"rounds"`
	Tried    map[string]int        `json:"tried"`              // runs, see result.Row
	Planned  map[string]int        `json:"planned,omitempty"`  // see [planner]
	Points   map[string]int        `json:"points"`             // faults, by crash point
	Together map[string]int        `json:"together,omitempty"` // see result.Points
	Failures map[string]oldFailure `json:"failures"`
	Leads    []lead                `json:"leads,omitempty"` // that are open
	baselineState
}

type oldFailure struct {
	result.Seen
	repro.Run       // its load and faults, as small as they have been made
	NeedsFault bool `json:"needs_fault,omitempty"` // see [repro.MinimizedCase]
	// The run that has announced the failure, as long as that run has not given it its final name.
	Provisional string `json:"provisional,omitempty"`
}

// readState returns the state in a file. It is empty if the file is missing or empty, and after an
// error.
func readState(file, store string) (persistentState, error) {
	s := persistentState{
		Store:    store,
		Tried:    map[string]int{},
		Points:   map[string]int{},
		Together: map[string]int{},
		Planned:  map[string]int{},
		Failures: map[string]oldFailure{},
	}

	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	switch info, err := os.Stat(file); {
	case err != nil:
		return s, err
	case !info.Mode().IsRegular():
		return s, errors.New("not a regular file")
	case info.Size() == 0:
		return s, nil
	}

	var read persistentState
	data, err := os.ReadFile(file)
	if err == nil {
		err = campaign.Decode(data, &read)
	}
	if err == nil && read.Store != store {
		err = fmt.Errorf("its store is %q", read.Store)
	}
	if err != nil {
		return s, err
	}

	s.Image, s.Rounds = read.Image, read.Rounds
	s.Leads, s.baselineState = read.Leads, read.baselineState
	maps.Copy(s.Tried, read.Tried)
	maps.Copy(s.Points, read.Points)
	maps.Copy(s.Together, read.Together)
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
// It replaces only what [readState] accepts, and keeps a link.
func updateState(file, store string, change func(*persistentState)) (err error) {
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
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
	if err != nil {
		return err
	}

	change(&s)
	data, err := campaign.Encode(s)
	if err != nil {
		return err
	}
	return renameio.WriteFile(file, data, 0o644, renameio.IgnoreUmask(), renameio.WithTempDir(dir.Name()))
}

// applyEntry takes the next entry of a hunt's log.
func (s *persistentState) applyEntry(e logEntry, plan result.Plan, now time.Time) {
	today := now.Format(time.DateOnly)
	addCounts(s.Planned, e.Round.Choices)
	for _, l := range e.Leads {
		l.Run, l.Day = "", today // the next hunt does not have this hunt's folders
		s.Leads = append(s.Leads, l)
	}

	for _, g := range e.failures() {
		s.renameFailure(plan.EarlierNames(g))
	}
	if e.Summary != nil {
		s.addRun(e, today)
	}
	if e.Shrunk != nil {
		s.addShrunk(e)
	}

	oldest := now.AddDate(0, 0, -failureRetentionDays).Format(time.DateOnly)
	s.Leads = filter(s.Leads, func(l lead) bool { return l.Day >= oldest })
	maps.DeleteFunc(s.Failures, func(name string, f oldFailure) bool {
		return f.Last < oldest && plan.Known[name] == ""
	})
}

// renameFailure gives a failure the first of its names, if the state has it only under another.
func (s *persistentState) renameFailure(names []string) {
	for _, name := range names {
		if f, seen := s.Failures[name]; seen {
			delete(s.Failures, name)
			s.Failures[names[0]] = f
			return
		}
	}
}

func (s *persistentState) addRun(e logEntry, today string) {
	if !e.Extra && !e.Summary.EndedEarly {
		s.Rounds++
	}

	for _, row := range e.Summary.Tried {
		s.Tried[row]++
	}

	addCounts(s.Points, e.Summary.Points.Calls)
	addCounts(s.Together, e.Summary.Points.Together)
	s.Leads = filter(s.Leads, func(l lead) bool {
		return !slices.Contains(e.Summary.Record.Followed, l.Name)
	})
	if !e.Provisional {
		maps.DeleteFunc(s.Failures, func(_ string, f oldFailure) bool {
			return f.Provisional != "" &&
				slices.ContainsFunc(e.Summary.Failures, func(g result.Group) bool {
					return g.First.Run == f.Provisional
				})
		})
	}

	for _, g := range e.failures() {
		f, seen := s.Failures[g.Name]
		if seen && e.Provisional {
			continue
		}
		if f.Test.Workload == "" { // any run that the state has is at least as small as this one
			f.Run, f.Shrinks = e.Round.asRun(), shrinkingHuntsMax
		}
		f.First, f.Last, f.Size = cmp.Or(f.First, today), today, max(f.Size, g.Size)
		if e.Provisional {
			f.Provisional = g.First.Run
		}
		s.Failures[g.Name] = f
	}
}

func (s *persistentState) addShrunk(e logEntry) {
	f, small := s.Failures[e.Shrunk.Name], e.Shrunk.Samples[0]
	if small.Shrunk != "" && len(e.Round.Faults) <= len(f.Faults) {
		f.Run = e.Round.asRun()
	}
	f.NeedsFault = f.NeedsFault || small.NeedsFault
	f.Shrinks = max(f.Shrinks-1, 0)
	if !small.Unfinished {
		f.Shrinks = 0
	}
	delete(s.Failures, e.Shrunk.Name)
	s.Failures[cmp.Or(small.Rename, e.Shrunk.Name)] = f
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

// loadState reads the hunt's state, and adds its failures to the plan. It refuses a file that it
// cannot read: that file may be the user's own, or may have held a regression.
func (h *Hunt) loadState(p *result.Plan) (persistentState, error) {
	s, err := readState(h.StateFile, h.storeName())
	if err != nil {
		return s, fmt.Errorf("%w: --state %s is not a readable state file of %s (%s); name another file, or "+
			"delete this one, which in CI is in the job's caches",
			program.ErrUsage, h.StateFile, h.storeName(), err.Error())
	}

	p.Image, p.EarlierImage = h.offer.Build, s.Image
	if settings := strings.Join(h.Job.Settings, ","); settings != "" && p.Image != "" { // they may have secrets
		p.Image += fmt.Sprintf(" %04x", uint16(crc32.ChecksumIEEE([]byte(settings))))
	}
	p.Earlier = map[string]result.Seen{}
	for name, f := range s.Failures {
		p.Earlier[name] = f.Seen
	}
	return s, nil
}

// saveState adds an entry to the state. A failure to do so does not change the hunt's result.
func (h *Hunt) saveState(e logEntry) {
	// A hunt that lacks its baseline has run nothing. If a cache was only out of reach, a new state
	// would hide the one in that cache.
	if h.StateFile == "" || h.Baseline != "" && h.baseline == nil {
		return
	}

	err := updateState(h.StateFile, h.storeName(), func(s *persistentState) {
		s.applyEntry(e, h.log.Part.Plan, time.Now().UTC())
		if e.End {
			s.Image = h.log.Part.Plan.Image
		}
		if h.baseline != nil {
			h.saveComparison(&s.baselineState, e)
		}
	})
	if err != nil {
		h.printNoteOnce(fmt.Sprintf("the state was not saved in %s: %v", h.StateFile, err))
	}
}
