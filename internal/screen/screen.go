package screen

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"cartwheel/internal/plaintext"
)

// A Screen writes to a terminal or a log.
type Screen struct {
	W     io.Writer
	Width func() int // returns the terminal's width; nil for other outputs

	lines []string // the status lines currently shown
}

// New returns a screen for w, and detects whether w is a terminal.
func New(w io.Writer) *Screen {
	s := &Screen{W: w}
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		s.Width = func() int {
			width, _, err := term.GetSize(int(f.Fd()))
			if err != nil || width < 20 {
				return 80
			}
			return width
		}
	}
	return s
}

// Plain wraps w so that it is not recognized as a terminal, if the environment sets NO_COLOR
// (https://no-color.org) or CI. Otherwise it returns w.
func Plain(w io.Writer, lookup func(string) (string, bool)) io.Writer {
	for _, name := range []string{"NO_COLOR", "CI"} {
		if value, _ := lookup(name); value != "" {
			return struct{ io.Writer }{w}
		}
	}
	return w
}

// Above hides the status lines while f writes to the same terminal.
func (s *Screen) Above(f func() error) error {
	old := s.lines
	s.Draw(nil)
	err := f()
	s.Draw(old)
	return err
}

// Print writes text above the status lines. The text must end with a newline.
func (s *Screen) Print(text string) {
	_ = s.Above(func() error {
		_, _ = io.WriteString(s.W, text) // a closed terminal must not end a run
		return nil
	})
}

// Draw replaces the status lines. It does nothing if the output is not a terminal.
func (s *Screen) Draw(lines []string) {
	if s.Width == nil || len(lines) == 0 && len(s.lines) == 0 {
		return
	}
	var b strings.Builder
	if n := len(s.lines); n > 0 {
		// Move to the first status line, and clear everything below.
		fmt.Fprintf(&b, "\x1b[%dA\r\x1b[J", n)
	}
	width := s.Width()
	for _, l := range lines {
		b.WriteString(plaintext.Truncate(l, width-1) + "\n") // a wrapped line would take two rows
	}
	s.lines = lines
	_, _ = io.WriteString(s.W, b.String())
}
