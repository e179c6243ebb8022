package spec

import (
	"fmt"
	"io"

	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/internal/progress"
	"cartwheel/workloads/spec/mark"
)

// A story tells a run while it happens, a line for each event.
type story struct {
	w   io.Writer
	run string
}

func (s story) say(format string, args ...any) { s.line(mark.Event, format, args...) }

func (s story) line(sign, format string, args ...any) {
	_, _ = fmt.Fprintf(s.w, "%-18s %s %s\n", s.run, sign, fmt.Sprintf(format, args...))
}

// follow returns a callback that prints the progress of a run.
func (s story) follow() func(runner.Progress) {
	return progress.Follow(report.Fault, func(note string) { s.say("%s", note) },
		func(line string, _ ...string) {
			if line != "" {
				s.line(mark.Progress, "%s", line)
			}
		})
}
