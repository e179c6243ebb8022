package history

import (
	"fmt"
	"math"
	"time"

	"cartwheel/harness"
)

// A Clock rewrites the times of another tool's history so that they increase from line to line. The
// order of the lines is the order of events, but a coarse clock gives many lines the same time, and
// a clock that is adjusted steps back. The zero value is ready to use.
type Clock struct {
	lines      int
	zero, last time.Duration
	first      time.Duration // the time of the first line in the file
	unit       time.Duration // the unit of the file's times
	limit      time.Duration // the greatest time in that unit that does not overflow
	notes      []string

	latest, maxStepBack time.Duration // the greatest time so far, and the greatest step back from it
	maxStepBackLine     int
}

// unixTimeUnits identifies the unit of a Unix timestamp by its magnitude.
var unixTimeUnits = []struct {
	from time.Duration // a timestamp of the year 2008; twice this value is in 2046
	unit time.Duration
	name string
}{
	{1.2e12, time.Millisecond, "milliseconds"},
	{1.2e15, time.Microsecond, "microseconds"},
	{1.2e18, time.Nanosecond, "nanoseconds"},
}

// Set rewrites the time of the next line to be later than that of the previous line. Unix
// timestamps become times since the first line.
func (c *Clock) Set(op *harness.Op) {
	if c.lines++; c.lines == 1 {
		c.first, c.unit, c.last = op.Time, 1, -1
		for _, s := range unixTimeUnits {
			if op.Time >= s.from && op.Time < 2*s.from {
				c.zero, c.unit = op.Time, s.unit
				c.notes = append(c.notes,
					fmt.Sprintf("times are %s since 1970: they are counted from the first line", s.name))
			}
		}
		c.limit = math.MaxInt64 / 2 / c.unit
	}

	t := min(max(op.Time-c.zero, -c.limit), c.limit) * c.unit
	if c.lines == 1 || t > c.latest {
		c.latest = t
	} else if c.latest-t > c.maxStepBack {
		c.maxStepBack, c.maxStepBackLine = c.latest-t, op.Line
	}

	c.last = max(t, c.last+1)
	op.Time = c.last
}

// StepBack returns the largest step back in time, and the number of the line at which it occurs.
// by is 0 if the times agree with the order of the lines.
func (c *Clock) StepBack() (by time.Duration, line int) { return c.maxStepBack, c.maxStepBackLine }

// Notes returns remarks on the unit of the times. Call it after the last line.
func (c *Clock) Notes() []string {
	took := c.last - max(c.first, 0)
	if n := time.Duration(c.lines); c.unit == 1 && c.zero == 0 && n >= 100 && took > n && took < 100*n {
		return append(c.notes, fmt.Sprintf("%d lines within %v: times are read as nanoseconds, "+
			"but look like another unit; the verdict does not depend on the unit", c.lines, took))
	}
	return c.notes
}
