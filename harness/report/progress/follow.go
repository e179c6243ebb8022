package progress

import (
	"fmt"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/runner"
)

// NewCallback returns a callback for the snapshots of one run. It passes each new note to event,
// and the state of the run to status: as one line for a log, and as a block for a terminal. status
// is called once a second of the run's time, and after each note with an empty line. describe
// returns the name of a fault with its targets.
func NewCallback(
	describe func(harness.Fault) string, event func(string), status func(line string, block ...string),
) func(runner.Progress) {
	var phase harness.Phase
	var next time.Duration
	var noted string
	return func(p runner.Progress) {
		if p.Phase != phase {
			phase, next = p.Phase, time.Second
		}

		note := p.Note
		var faults []string
		for _, f := range p.Active {
			faults = append(faults, describe(f))
			if start, ok := strings.CutSuffix(note, story.Fault(f)); ok && strings.HasPrefix(note, f.ID+" ") {
				note = start + describe(f)
			}
		}

		line, block := formatProgress(p, faults)
		switch {
		case note != "" && note != noted:
			noted = note
			event(note)
			status("", block...)
		case note == "" && p.Elapsed >= next:
			next = p.Elapsed.Truncate(time.Second) + time.Second
			status(line, block...)
		}
	}
}

func formatProgress(p runner.Progress, faults []string) (line string, block []string) {
	const cells = 30
	total, clock := p.Elapsed+p.Remaining, p.Elapsed.Round(time.Second).String()
	if p.Phase == harness.Load {
		clock += " of " + total.Round(time.Second).String()
	} else if p.Remaining > 0 { // slow reads can outlast the limit of their phase
		clock += " (limit " + total.Round(time.Second).String() + ")"
	}

	full := min(cells, int(cells*p.Elapsed/max(total, 1)))
	bar := strings.Repeat("█", full) + strings.Repeat("░", cells-full)
	line, block = fmt.Sprintf("%s %s", p.Phase, clock), []string{fmt.Sprintf(" %-7s %s %s", p.Phase, bar, clock)}
	if p.Activity != "" {
		line, block = line+", "+p.Activity, append(block, " now     "+p.Activity)
	}
	if p.Phase != harness.Load { // the other figures are about the load
		return line, block
	}

	ops := fmt.Sprintf("%d ok, %d failed, %d indeterminate", p.OK, p.Fail, p.Info)
	if p.Activity == "" {
		ops = fmt.Sprintf("%.0f operations/s, %s", p.OpsPerSecond, ops)
	}
	line, block = line+", "+ops, append(block, " ops     "+ops)

	active := "none"
	if len(faults) > 0 {
		active = strings.Join(faults, "; ")
		line += "; " + active
	}

	block = append(block, " faults  "+active)
	if p.SoFar != "" {
		line, block = line+"; "+p.SoFar, append(block, " checks  "+p.SoFar)
	}
	return line, block
}
