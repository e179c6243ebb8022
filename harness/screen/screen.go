package screen

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"cartwheel/internal/text/plaintext"
)

// A Screen is a terminal, or a log.
type Screen struct {
	W     io.Writer
	Width func() int // of the terminal; nil if the output is not one

	lines []string // in place now
}

// New finds out whether the output is a terminal.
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

// Plain hides from programs that write to w that it is a terminal, if the environment asks for
// that: NO_COLOR as on https://no-color.org, or CI, which systems that run builds set.
func Plain(w io.Writer, lookup func(string) (string, bool)) io.Writer {
	for _, name := range []string{"NO_COLOR", "CI"} {
		if value, _ := lookup(name); value != "" {
			return struct{ io.Writer }{w}
		}
	}
	return w
}

// Above removes the lines while f writes to the same terminal.
func (s *Screen) Above(f func() error) error {
	old := s.lines
	s.Draw(nil)
	err := f()
	s.Draw(old)
	return err
}

// Print writes text, which ends with a newline, above the lines.
func (s *Screen) Print(text string) {
	_ = s.Above(func() error {
		_, _ = io.WriteString(s.W, text) // a closed terminal must not end a run
		return nil
	})
}

// Draw replaces the lines. A log has none.
func (s *Screen) Draw(lines []string) {
	if s.Width == nil || len(lines) == 0 && len(s.lines) == 0 {
		return
	}
	var b strings.Builder
	if n := len(s.lines); n > 0 {
		// go to the first of the lines and clear everything below
		fmt.Fprintf(&b, "\x1b[%dA\r\x1b[J", n)
	}
	width := s.Width()
	for _, l := range lines {
		b.WriteString(plaintext.Clip(l, width-1) + "\n") // a wrapped line would take two
	}
	s.lines = lines
	_, _ = io.WriteString(s.W, b.String())
}
