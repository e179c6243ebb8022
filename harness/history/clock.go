package history

import (
	"fmt"
	"math"
	"time"

	"cartwheel/harness"
)

// A Clock makes the times of a history from another tool fit its lines: the order of lines is the
// order in which things happened, and times are for plots. Clocks that tick in milliseconds give
// many lines one time, and clocks that are set give earlier ones. The zero value is ready.
type Clock struct {
	lines      int
	zero, last time.Duration
	first      time.Duration // as the file has it
	unit       time.Duration // of the file; 0: nanoseconds
	notes      []string

	latest, back time.Duration // the greatest time so far, and the greatest step back from it
	backLine     int
}

// since1970 are the units of times since 1970, by the size of today's.
var since1970 = []struct {
	from time.Duration // in the year 2008; twice that is in 2046
	unit time.Duration
	name string
}{
	{1.2e12, time.Millisecond, "milliseconds"},
	{1.2e15, time.Microsecond, "microseconds"},
	{1.2e18, time.Nanosecond, "nanoseconds"},
}

// Set changes the time of the next line: it is later than that of the line before. Times since 1970
// become times since the first line.
func (c *Clock) Set(op *harness.Op) {
	if c.lines++; c.lines == 1 {
		c.first, c.unit, c.last = op.Time, 1, -1
		for _, s := range since1970 {
			if op.Time >= s.from && op.Time < 2*s.from {
				c.zero, c.unit = op.Time, s.unit
				c.notes = append(c.notes, fmt.Sprintf(
					"times are %s since 1970: the first line is the beginning", s.name))
			}
		}
	}
	limit := math.MaxInt64 / 2 / c.unit
	t := min(max(op.Time-c.zero, -limit), limit) * c.unit
	if c.lines == 1 || t > c.latest {
		c.latest = t
	} else if c.latest-t > c.back {
		c.back, c.backLine = c.latest-t, op.Line
	}
	c.last = max(t, c.last+1)
	op.Time = c.last
}

// StepBack returns the most by which a line was earlier than one above it, and that line's number.
// by is 0 if the times agree with the order of the lines.
func (c *Clock) StepBack() (by time.Duration, line int) { return c.back, c.backLine }

// Notes are sentences on what was noticed, once all lines were set.
func (c *Clock) Notes() []string {
	took := c.last - max(c.first, 0)
	if n := time.Duration(c.lines); c.unit == 1 && c.zero == 0 && n >= 100 && took > n &&
		took < 100*n {
		return append(c.notes, fmt.Sprintf("%d lines within %v: times are taken for nanoseconds, "+
			"and look like another unit; the verdict does not depend on the unit", c.lines, took))
	}
	return c.notes
}
