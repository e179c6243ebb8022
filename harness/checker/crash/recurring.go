package crash

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/plaintext"
)

// A replica can die behind a working quorum, and say so only in its log. So a scanner counts the
// lines that look like errors. An error that never occurs without faults, and has not stopped after
// the last heal, is a lead. It is never a verdict, because a correct store may log anything.

const (
	// recurrencesMin is how often an error must occur after the last heal, and also while all is
	// calm.
	recurrencesMin = 3
	// An error has stopped if its last pause is twice its longest earlier one, and at least
	// silenceMin.
	silenceMin = time.Second
	// loadEndSlack is how long after the load its last requests may still cause errors.
	loadEndSlack = 500 * time.Millisecond

	distinctErrorsMax  = 1000 // that a scanner counts
	recurringErrorsMax = 3    // that a finding reports
	errorShapeBytesMax = 200
	errorTextCharsMax  = 200
)

// errorWords are the beginnings of the words that make a line an error.
var errorWords = []string{
	"err", "fail", "fatal", "panic", "exception", "cannot", "unable", "refus", "reject", "denied", "corrupt",
	"invalid", "broken", "unavailable", "unreachable", "dropp",
}

// harmlessLevels make a line no error, if they are among its first levelWordsMax words.
var harmlessLevels = []string{"info", "debug", "trace"}

const levelWordsMax = 4

// errorShape returns the words of a line without those that have digits, such as times and ids. It
// returns "" if the line does not look like an error.
func errorShape(line string) string {
	var shape strings.Builder
	isError, words := false, 0
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for word := range strings.FieldsFuncSeq(strings.ToLower(line), isSeparator) {
		if strings.ContainsFunc(word, unicode.IsDigit) {
			continue
		}
		if words++; !isError && words <= levelWordsMax && slices.Contains(harmlessLevels, word) {
			return ""
		}

		isError = isError || slices.ContainsFunc(errorWords, func(w string) bool { return strings.HasPrefix(word, w) })
		if shape.Len() < errorShapeBytesMax {
			shape.WriteString(word + " ")
		}
	}

	if !isError {
		return ""
	}
	return shape.String()
}

// UsualErrors are those that a store logs without any fault. Runs on the same store can share them.
// They are safe for concurrent use, and the zero value has none.
type UsualErrors struct{ shapes sync.Map }

// FaultTimes tell a scanner when errors are to be expected.
type FaultTimes struct {
	Faults []timeline.Window
	// HadEarlierFaults is set if an earlier run has injected faults into the same nodes.
	HadEarlierFaults bool
	Recovery         time.Duration // how long errors may go on after a heal
	LoadEnd, End     time.Duration
	Usual            *UsualErrors
}

// HasRemoved reports whether a node is no member at the end of the run. It may then log errors for
// good.
func (t FaultTimes) HasRemoved(n harness.NodeID) bool {
	return slices.ContainsFunc(t.Faults, func(w timeline.Window) bool {
		return w.Fault.Stays() && w.Fault.Removes(n) || !w.Fault.Stays() && w.Fault.Spare == n
	})
}

func (t FaultTimes) isBeforeAllFaults(at time.Duration) bool {
	return !t.HadEarlierFaults && (len(t.Faults) == 0 || at < t.Faults[0].Begun)
}

func (t FaultTimes) isAfterLastHeal(at time.Duration) bool {
	return !slices.ContainsFunc(t.Faults, func(w timeline.Window) bool { return at < w.Healed })
}

// isCalm reports whether no fault is active, and the store has had its time to recover.
func (t FaultTimes) isCalm(at time.Duration) bool {
	return !slices.ContainsFunc(t.Faults, func(w timeline.Window) bool {
		return w.Begun <= at && at-t.Recovery < w.Healed
	})
}

// A RecurringError is an error that a node has kept logging after the last heal.
type RecurringError struct {
	ID    string        `json:"id"`    // equal for lines that differ only in their numbers
	Count int           `json:"count"` // after the last heal
	Text  string        `json:"text"`  // of the first of those lines
	Log   string        `json:"log"`
	Line  int           `json:"line"`
	First time.Duration `json:"first"` // its first occurrence in the run
}

// An errorTally counts the lines of one shape.
type errorTally struct {
	RecurringError
	calm               int
	last, longestPause time.Duration // after the last heal
}

func (s *Scanner) countError(atLine Incident, line string) {
	t := s.Times
	if t == nil {
		return
	}
	shape := errorShape(line)
	if shape == "" || s.errors[shape] == nil && (len(s.errors) == distinctErrorsMax || s.ignore.match(line)) {
		return
	}

	if s.errors[shape] == nil {
		s.errors[shape] = &errorTally{ID: fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(shape))), First: atLine.At}
	}
	tally := s.errors[shape]
	if t.isBeforeAllFaults(atLine.At - atLine.Lag) {
		t.Usual.shapes.Store(tally.ID, true)
	}
	if t.isCalm(atLine.At) {
		tally.calm++
	}
	if !t.isAfterLastHeal(atLine.At) {
		return
	}

	if tally.Count++; tally.Count == 1 {
		tally.Text = plaintext.Truncate(s.maskSecrets([]string{line})[0], errorTextCharsMax)
		tally.Log, tally.Line, tally.last = atLine.Log, atLine.Line, atLine.At
	}
	tally.last, tally.longestPause = atLine.At, max(tally.longestPause, atLine.At-tally.last)
}

// hasStopped reports whether an error has ended by itself. One that only requests cause ends with
// the load.
func (e *errorTally) hasStopped(t *FaultTimes) bool {
	silence := max(silenceMin, 2*e.longestPause)
	endedWithLoad := t.LoadEnd-silence <= e.last && e.last <= t.LoadEnd+loadEndSlack
	return !endedWithLoad && e.last < t.End-silence
}

// RecurringErrors returns the errors of a finished scan that have not stopped, the most frequent
// first. The usual errors must be complete, so call it after the logs of all nodes have been
// scanned.
func (s *Scanner) RecurringErrors() (all []RecurringError) {
	for _, shape := range slices.Sorted(maps.Keys(s.errors)) {
		e := s.errors[shape]
		_, isUsual := s.Times.Usual.shapes.Load(e.ID)
		if !isUsual && min(e.Count, e.calm) >= recurrencesMin && !e.hasStopped(s.Times) {
			if s.Renumber != nil {
				e.Line = s.Renumber(e.Line)
			}
			all = append(all, e.RecurringError)
		}
	}

	slices.SortStableFunc(all, func(a, b RecurringError) int { return cmp.Compare(b.Count, a.Count) })
	return all[:min(len(all), recurringErrorsMax)]
}

// recurringErrorLeads returns a lead for each error, with all nodes that have logged it.
func recurringErrorLeads(byNode map[harness.NodeID][]RecurringError) (leads []harness.Lead) {
	var first []RecurringError
	counts := map[string][]string{}
	for _, n := range slices.Sorted(maps.Keys(byNode)) {
		for _, e := range byNode[n] {
			if counts[e.ID] == nil {
				first = append(first, e)
			}
			counts[e.ID] = append(counts[e.ID], fmt.Sprintf("%s on %s", story.Count(e.Count, "time", "times"), n))
		}
	}

	for _, e := range first[:min(len(first), recurringErrorsMax)] {
		text := fmt.Sprintf("an error has not stopped since the last heal, and did not occur before the faults "+
			"(%s; logs/%s:%d): %q", strings.Join(counts[e.ID], ", "), e.Log, e.Line, e.Text)
		leads = append(leads, harness.Lead{
			Kind: harness.LeadRecurringError, Text: text, Site: e.ID, At: max(e.First, 0),
		})
	}
	return leads
}
