package history

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestClockMakesTimesIncreaseWithTheLines(t *testing.T) {
	const ms = 1_797_749_440_000
	for _, c := range []struct {
		name     string
		in, want []time.Duration
		note     string
	}{
		{"good times", []time.Duration{5, 7, 90}, []time.Duration{5, 7, 90}, ""},
		{"equal times", []time.Duration{5, 5, 5, 9}, []time.Duration{5, 6, 7, 9}, ""},
		{"a clock that was set", []time.Duration{100, 19, 200}, []time.Duration{100, 101, 200}, ""},
		{"before the beginning", []time.Duration{-7, 0, 3}, []time.Duration{0, 1, 3}, ""},
		{
			"milliseconds since 1970",
			[]time.Duration{ms, ms, ms + 3},
			[]time.Duration{0, 1, 3 * time.Millisecond},
			"milliseconds since 1970",
		},
		{
			"nanoseconds since 1970",
			[]time.Duration{ms * 1_000_000, ms*1_000_000 + 8},
			[]time.Duration{0, 8},
			"nanoseconds since 1970",
		},
		{
			"a time that is no time",
			[]time.Duration{ms, math.MaxInt64, 5},
			[]time.Duration{0, math.MaxInt64 / 2 / 1_000_000 * 1_000_000, math.MaxInt64/2/1_000_000*1_000_000 + 1},
			"",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			var clock Clock
			var got []time.Duration
			for _, at := range c.in {
				op := harness.Op{Time: at}
				clock.Set(&op)
				got = append(got, op.Time)
			}
			if !slices.Equal(got, c.want) || !strings.Contains(strings.Join(clock.Notes(), "\n"), c.note) {
				t.Errorf("got %v, %q; want %v, %q", got, clock.Notes(), c.want, c.note)
			}
		})
	}

	var clock Clock
	for i := range 1000 {
		clock.Set(&harness.Op{Time: time.Duration(5 * i)}) // a run of 5 s with times in milliseconds
	}
	if notes := clock.Notes(); len(notes) != 1 || !strings.Contains(notes[0], "another unit") {
		t.Errorf("notes %q for times that are not nanoseconds", notes)
	}
}
