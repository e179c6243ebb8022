package logs

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"cartwheel/internal/text/plaintext"
)

// An excerpt has at most so many lines about its key, so many errors, and so much of each line.
const keyLinesMax, errorsMax, excerptWidth = 12, 8, 240

var (
	errorWord = regexp.MustCompile(`(?i)\b(error|fatal|panic|exception|failed|warn|warning)\b`)
	numbers   = regexp.MustCompile(`[0-9]+`)
)

// An Excerpt collects what the nodes have logged about a key, and their errors, during some time.
type Excerpt struct {
	Key      string // as the store has it
	From, To time.Duration

	lines            []EventMarker
	keyLines, errors int
	seenErrors       map[string]bool // errors, without their numbers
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
	if e.seenErrors == nil {
		e.seenErrors = map[string]bool{}
	}

	line := EventMarker{At: at, Text: s.name + ": " + plaintext.Truncate(s.text, excerptWidth)}
	if e.keyLines < keyLinesMax && mentionsKey(s.text, e.Key) {
		e.keyLines++
		e.lines = append(e.lines, line)
	} else if e.errors < errorsMax && errorWord.MatchString(s.text) {
		gist := numbers.ReplaceAllString(s.text, "")
		if !e.seenErrors[gist] {
			e.seenErrors[gist] = true
			e.errors++
			e.lines = append(e.lines, line)
		}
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
	all := slices.Clone(e.lines)
	for _, m := range marks {
		if e.From <= m.At && m.At <= e.To && len(all) < len(e.lines)+errorsMax {
			all = append(all, m)
		}
	}
	slices.SortStableFunc(all, func(a, b EventMarker) int { return int(a.At - b.At) })
	for _, m := range all {
		lines = append(lines, fmt.Sprintf("%+.3f s  %s", m.At.Seconds(), m.Text))
	}
	return lines
}
