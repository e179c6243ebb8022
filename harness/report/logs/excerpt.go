package logs

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"cartwheel/internal/plaintext"
)

// An excerpt has at most so many lines about its key, so many errors, and so much of each line.
const keyLinesMax, errorsMax, excerptWidth = 12, 8, 240

// linesBeforeFocusMax is how many of those lines, and how many of those errors, may precede the focus.
const linesBeforeFocusMax = 2

var (
	errorWord = regexp.MustCompile(`(?i)\b(error|fatal|panic|exception|failed|warn|warning)\b`)
	numbers   = regexp.MustCompile(`\w*[0-9]\w*`) // also hexadecimal ones, such as request ids
)

// An Excerpt collects what the nodes have logged about a key, and their errors, during some time.
type Excerpt struct {
	Key      string // as the store has it
	From, To time.Duration
	Focus    time.Duration // when the operation of most interest began

	keyLines, errors lineSelection
}

// A lineSelection keeps the last lines before the focus, and the first ones from then on.
type lineSelection struct{ before, after []selectedLine }

type selectedLine struct {
	EventMarker
	gist string // of lines with the same gist, one is kept; "" differs from all
}

// add takes the lines of several logs in any order.
func (s *lineSelection) add(line selectedLine, focus time.Duration, limit int) {
	if line.At < focus {
		s.before = withNearest(s.before, line, focus, linesBeforeFocusMax)
	} else {
		s.after = withNearest(s.after, line, focus, limit)
	}
}

// withNearest inserts a line into a list that is sorted by the distance from the focus.
func withNearest(lines []selectedLine, line selectedLine, focus time.Duration, limit int) []selectedLine {
	isFarther := func(other selectedLine) bool {
		if line.At < focus {
			return other.At <= line.At // of two lines of one instant, the first one read is the earlier
		}
		return other.At > line.At
	}

	if i := slices.IndexFunc(lines, line.repeats); i >= 0 {
		if !isFarther(lines[i]) {
			return lines
		}
		lines = slices.Delete(lines, i, i+1)
	}

	at := slices.IndexFunc(lines, isFarther)
	if at < 0 {
		at = len(lines)
	}
	lines = slices.Insert(lines, at, line)
	return lines[:min(len(lines), limit)]
}

func (l selectedLine) repeats(other selectedLine) bool { return l.gist != "" && l.gist == other.gist }

// lines returns at most limit lines.
func (s *lineSelection) lines(limit int) (all []EventMarker) {
	for _, line := range slices.Backward(s.before) {
		if !slices.ContainsFunc(s.after, line.repeats) {
			all = append(all, line.EventMarker)
		}
	}
	for _, line := range s.after {
		all = append(all, line.EventMarker)
	}
	return all[:min(len(all), limit)]
}

// FillExcerpts fills excerpts from the logs in a run's folder, which it reads once.
func FillExcerpts(dir string, excerpts []*Excerpt) error {
	sources, err := openSources(filepath.Join(dir, logsDir))
	for _, s := range sources {
		defer s.close()
	}
	for _, s := range sources {
		for err == nil && !s.ended {
			for _, e := range excerpts {
				e.addLineIfRelevant(s)
			}
			err = s.advance()
		}
	}
	return err
}

// addLineIfRelevant adds the current line of a log if it belongs to the excerpt.
func (e *Excerpt) addLineIfRelevant(s *logSource) {
	at := time.Duration(s.at) * time.Millisecond
	if at < e.From || at > e.To {
		return
	}

	line := EventMarker{At: at, Text: s.name + ": " + plaintext.Truncate(s.text, excerptWidth)}
	if mentionsKey(s.text, e.Key) {
		e.keyLines.add(selectedLine{EventMarker: line}, e.Focus, keyLinesMax)
	} else if errorWord.MatchString(s.text) {
		e.errors.add(selectedLine{line, numbers.ReplaceAllString(s.text, "")}, e.Focus, errorsMax)
	}
}

// mentionsKey reports whether a text has a key, and not only a longer one that begins with it.
func mentionsKey(text, key string) bool {
	for {
		_, rest, found := strings.Cut(text, key)
		if !found || key == "" {
			return false
		}
		if rest == "" || !unicode.IsDigit(rune(rest[0])) && !unicode.IsLetter(rune(rest[0])) {
			return true
		}
		text = rest
	}
}

// Lines returns the lines of the excerpt in the order of time, among the marks of its time.
func (e *Excerpt) Lines(marks []EventMarker) (lines []string) {
	all := slices.Concat(e.keyLines.lines(keyLinesMax), e.errors.lines(errorsMax))
	limit := len(all) + errorsMax
	for _, m := range marks {
		if e.From <= m.At && m.At <= e.To && len(all) < limit {
			all = append(all, m)
		}
	}
	slices.SortStableFunc(all, func(a, b EventMarker) int { return int(a.At - b.At) })
	for _, m := range all {
		lines = append(lines, fmt.Sprintf("%+.3f s  %s", m.At.Seconds(), m.Text))
	}
	return lines
}
