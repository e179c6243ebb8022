package spec

import (
	"fmt"
	"io"
	"strings"

	"cartwheel/harness/report"
	"cartwheel/harness/report/progress"
	"cartwheel/harness/runner"
	"cartwheel/workloads/spec/mark"
)

// A runEventPrinter prints the events of a run while it happens, one line each.
type runEventPrinter struct {
	w   io.Writer
	run string
}

func (s runEventPrinter) eventf(format string, args ...any) { s.printLine(mark.Event, format, args...) }

func (s runEventPrinter) printLine(marker, format string, args ...any) {
	_, _ = fmt.Fprintf(s.w, "%-18s %s %s\n", s.run, marker, fmt.Sprintf(format, args...))
}

// progressPrinter returns a callback that prints the progress of a run. Only the injection of a
// fault is marked as an event; other notes are marked as progress, which logs mostly omit.
func (s runEventPrinter) progressPrinter() func(runner.Progress) {
	status := func(line string, _ ...string) {
		if line != "" {
			s.printLine(mark.Progress, "%s", line)
		}
	}
	return progress.NewCallback(report.DescribeFault, func(note string) {
		if strings.Contains(note, " injected: ") {
			s.eventf("%s", note)
		} else {
			status(note)
		}
	}, status)
}
