package batch

import (
	"cmp"
	"slices"
	"time"
)

// Intervals is a set of closed time intervals, such as those of faults. A query takes logarithmic
// time, so that a pass over all requests does not grow with the number of faults.
type Intervals struct {
	disjoint []interval // sorted
}

type interval struct{ from, to time.Duration }

// Add adds an interval.
func (s *Intervals) Add(from, to time.Duration) {
	first := s.firstEndingFrom(from)
	last := first
	for ; last < len(s.disjoint) && s.disjoint[last].from <= to; last++ {
		from, to = min(from, s.disjoint[last].from), max(to, s.disjoint[last].to)
	}
	s.disjoint = slices.Replace(s.disjoint, first, last, interval{from, to})
}

// Overlap reports whether a request was under way at some time of an interval.
func (s *Intervals) Overlap(r Request) bool {
	i := s.firstEndingFrom(r.Inv.Time)
	return i < len(s.disjoint) && s.disjoint[i].from <= r.Done.Time
}

// Contain reports whether the intervals cover the whole time of a request.
func (s *Intervals) Contain(r Request) bool {
	i := s.firstEndingFrom(r.Done.Time)
	return i < len(s.disjoint) && s.disjoint[i].from <= r.Inv.Time
}

func (s *Intervals) firstEndingFrom(t time.Duration) int {
	i, _ := slices.BinarySearchFunc(s.disjoint, t, func(v interval, t time.Duration) int {
		return cmp.Compare(v.to, t)
	})
	return i
}
