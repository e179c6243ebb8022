package result

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"cartwheel/harness/search/campaign"
)

// An Entry is one line of the log of a hunt on real nodes. The log is the hunt's only record of its
// progress: the [Part] is derived from it. Most entries describe a run that has been evaluated.
type Entry struct {
	After time.Duration `json:"after"` // the time that the hunt had used
	// Only the first entry has Start: the plan, and any results from before the log began.
	Start *Part `json:"start,omitempty"`

	Summary *RunSummary `json:"finding,omitempty"`
	Seed    uint64      `json:"seed,string"`
	// The run does not use up its seed, and only its failures count. See Tally.Extra.
	Extra bool `json:"extra,omitempty"`
	// The run has announced a violation and is still going on. The entry counts only if the hunt is
	// killed before the run ends.
	Provisional bool `json:"provisional,omitempty"`
	// The indices of earlier entries whose verdict this entry replaces. Those are the provisional
	// entries of the same run and, if this run repeats another, the entry of the repeated run.
	Replaces []int `json:"replaces,omitempty"`
	// The index of the entry of an unknown run that must not make the hunt's verdict unknown, or 0
	// if there is no such run.
	Excuses int `json:"excuses,omitempty"`
	// The names of the claims that a run of the baseline should have checked, but could not.
	BaselineMissed []string `json:"baseline_missed,omitempty"`

	// Shrunk is set when a failure has been shrunk. The group has the failure's name, and its only
	// sample is the result of shrinking.
	Shrunk *Group `json:"shrunk,omitempty"`
	// Compared has every failure with its present comparison. Nil means that nothing has changed.
	Compared []Group `json:"compared,omitzero"`
	Problem  string  `json:"problem,omitempty"` // see Result.Problems
	End      bool    `json:"end,omitempty"`     // the hunt has finished

	BaselineUnusable bool `json:"baseline_unusable,omitempty"` // see Part
}

func (e Entry) entry() Entry { return e }

// An AnyEntry is a type that embeds [Entry], and may add fields that only the planner needs.
type AnyEntry interface{ entry() Entry }

// A Log is the log of a part that this process has claimed.
type Log[E AnyEntry] struct {
	Entries []E
	Part    Part // derived from the entries

	lock *Lock
	file *os.File
}

// logPathFor returns the name of the log that belongs to the file of a part.
func logPathFor(partFile string) string { return strings.TrimSuffix(partFile, ".json") + ".log" }

// OpenLog opens the log of a part for appending. start.Start must be the part that [Lock.Resume]
// returned. If there is no log, or that part cannot be derived from the log, OpenLog begins a new
// log whose first entry is start.
func OpenLog[E AnyEntry](lock *Lock, start E) (l *Log[E], err error) {
	l = &Log[E]{lock: lock}
	name, saved := logPathFor(lock.checkpoint.File), *start.entry().Start
	entries, size, err := readLog[E](name)
	if err != nil {
		return nil, err
	}
	if p, ok := replayLog(entries, saved); ok && p.Took == saved.Took {
		l.Entries, l.Part = entries, p
	} else {
		size = 0
	}

	if l.file, err = os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
		return nil, err
	}
	if err = l.file.Truncate(size); err == nil && size == 0 {
		err = l.Append(start)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// readLog returns the entries of a log, and their size in bytes. It stops at a damaged line, such
// as one that a kill has cut short. A missing log is empty.
func readLog[E AnyEntry](name string) (entries []E, size int64, err error) {
	data, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, nil
	}
	for line := range bytes.Lines(data) {
		var e E
		if !bytes.HasSuffix(line, []byte("\n")) || campaign.Decode(line, &e) != nil {
			break
		}
		any(&e).(interface{ upgrade() }).upgrade() // that of the embedded Entry
		entries, size = append(entries, e), size+int64(len(line))
	}
	return entries, size, err
}

// Append adds an entry to the log, and returns once the entry is on disk. Append also saves the
// derived part, because the part's file is what users copy to the machine that merges the parts.
func (l *Log[E]) Append(e E) error {
	l.Entries = append(l.Entries, e)
	if added := e.entry(); added.Start != nil || len(added.Replaces) > 0 || added.Excuses > 0 {
		// replayLog cannot fail here, because a log always belongs to the part in its first entry.
		l.Part, _ = replayLog(l.Entries, *l.Entries[0].entry().Start)
	} else {
		l.Part.applyEntry(added)
	}

	line, err := campaign.Encode(e)
	if err == nil {
		_, err = l.file.Write(line)
	}
	if err := errors.Join(err, l.file.Sync()); err != nil {
		return fmt.Errorf("append to the log of the hunt: %w", err)
	}
	return l.lock.Save(l.Part)
}

// Close closes the file. It does not release the lock.
func (l *Log[E]) Close() error { return l.file.Close() }
