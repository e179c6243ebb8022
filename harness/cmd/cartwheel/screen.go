package main

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	below "cartwheel/harness/screen"
	"cartwheel/internal/plaintext"
)

// lineEvery is the time between lines of progress if the output is not a terminal.
const lineEvery = 5 * time.Second

// A screen shows the progress of a run. On a terminal it redraws a block of lines; notes and log
// lines appear above the block. Elsewhere it prints a line every few seconds. It is safe for
// concurrent use.
type screen struct {
	now func() time.Time

	mu     sync.Mutex
	below  *below.Screen
	last   time.Time
	phase  harness.Phase
	noted  string // the last note, to skip repetitions
	closed bool
}

func newScreen(w io.Writer) *screen { return &screen{below: below.New(w), now: time.Now} }

// progress shows a snapshot.
func (s *screen) progress(p runner.Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Note != "" && p.Note != s.noted {
		s.noted = p.Note
		s.print("  " + p.Note)
	}
	if s.below.Width != nil {
		if !s.closed {
			s.below.Draw(block(p))
		}
		return
	}
	if p.Note == "" && (s.now().Sub(s.last) >= lineEvery || p.Phase != s.phase) {
		s.last, s.phase = s.now(), p.Phase
		s.print(line(p))
	}
}

func (s *screen) note(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.print("  " + text)
}

// print prints a message above the block. The caller holds mu.
func (s *screen) print(text string) { s.below.Print(plaintext.Indent(text, "    ") + "\n") }

// Write prints log lines above the block. It expects whole lines.
func (s *screen) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.below.Print(plaintext.Lines(string(b)))
	return len(b), nil
}

// above removes the block while f writes to the same terminal.
func (s *screen) above(f func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.below.Above(f)
}

// close removes the block. Later snapshots are not shown.
func (s *screen) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.below.Draw(nil)
	s.closed = true
}

// block formats a snapshot as a few lines for a terminal.
func block(p runner.Progress) []string {
	const cells = 30
	total := p.Elapsed + p.Remaining
	full := 0
	if total > 0 {
		full = min(cells, int(cells*p.Elapsed/total))
	}
	bar := strings.Repeat("█", full) + strings.Repeat("░", cells-full)
	faults := "none"
	if len(p.Active) > 0 {
		faults = active(p.Active)
	}
	lines := []string{
		fmt.Sprintf(" %-7s %s %s, at most %s to go", p.Phase, bar, round(p.Elapsed),
			round(p.Remaining)),
		fmt.Sprintf(" ops     %s", counts(p)),
		fmt.Sprintf(" faults  %s", faults),
	}
	if p.SoFar != "" {
		lines = append(lines, " checks  "+p.SoFar)
	}
	for i, l := range lines {
		lines[i] = plaintext.Line(l)
	}
	return lines
}

// line formats a snapshot as one line for a log.
func line(p runner.Progress) string {
	s := fmt.Sprintf("%s %s, at most %s to go: %s", p.Phase, round(p.Elapsed), round(p.Remaining),
		counts(p))
	if len(p.Active) > 0 {
		s += "; in force: " + active(p.Active)
	}
	if p.SoFar != "" {
		s += "; " + p.SoFar
	}
	return s
}

func counts(p runner.Progress) string {
	total := p.OK + p.Fail + p.Info
	if total == 0 {
		return "none yet"
	}
	return fmt.Sprintf("%d (%.0f/s), %.1f%% ok, %d fail, %d info", total, p.OpsPerSecond,
		100*float64(p.OK)/float64(total), p.Fail, p.Info)
}

func active(faults []harness.Fault) string {
	words := make([]string, len(faults))
	for i, f := range faults {
		words[i] = strings.TrimSpace(f.ID + " " + f.Kind + " " + f.Name)
		for _, n := range f.Nodes {
			words[i] += " " + string(n)
		}
	}
	return strings.Join(words, "; ")
}

func round(d time.Duration) time.Duration { return d.Round(time.Second) }
