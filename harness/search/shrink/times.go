package shrink

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// eventTimes returns all times at which something happens, ascending, from the beginning of the
// load to its end.
func (c Case) eventTimes() []time.Duration {
	all := []time.Duration{0, c.Time}
	for _, s := range c.Steps {
		all = append(all, s.At)
	}
	for _, f := range c.Schedule {
		all = append(all, f.Start, f.Stop)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// mapTimes returns the case with f applied to every time. f must keep their order.
func (c Case) mapTimes(f func(time.Duration) time.Duration) Case {
	c.Time = f(c.Time)
	c.Steps = slices.Clone(c.Steps)
	for i := range c.Steps {
		c.Steps[i].At = f(c.Steps[i].At)
	}
	c.Schedule = slices.Clone(c.Schedule)
	for i := range c.Schedule {
		c.Schedule[i].Start, c.Schedule[i].Stop = f(c.Schedule[i].Start), f(c.Schedule[i].Stop)
	}
	return c
}

// shiftEarlierFrom returns the case with all times from before onwards moved earlier by the given
// amount.
func (c Case) shiftEarlierFrom(before, by time.Duration) Case {
	return c.mapTimes(func(t time.Duration) time.Duration {
		if t >= before {
			return t - by
		}
		return t
	})
}

// prefixTimeMin is the load below which [Case.Prefixes] halves no more. Such runs take little time.
const prefixTimeMin = 30 * time.Second

// Prefixes returns beginnings of a long case whose anomaly was seen at a time, the shortest first: up
// to a second after that time, half of that, a quarter and so on. It leaves out the whole case, and
// a short case has none.
func (c Case) Prefixes(seenAt time.Duration) (prefixes []Case) {
	if c.Time < 2*prefixTimeMin {
		return nil
	}

	last := min(seenAt+time.Second, c.Time)
	if last < c.Time {
		prefixes = append(prefixes, c.endingAt(last))
	}
	for end := last / 2; end >= prefixTimeMin; end /= 2 {
		prefixes = append(prefixes, c.endingAt(end))
	}
	slices.Reverse(prefixes)
	return prefixes
}

// endingAt returns the case without the steps and faults that begin at a time or later. The load
// lasts until the remaining faults have stopped.
func (c Case) endingAt(end time.Duration) Case {
	c.Steps = slices.DeleteFunc(slices.Clone(c.Steps), func(s harness.Step) bool { return s.At >= end })
	c.Schedule = slices.DeleteFunc(slices.Clone(c.Schedule), func(f harness.Fault) bool { return f.Start >= end })

	c.Time = end
	for _, f := range c.Schedule {
		c.Time = max(c.Time, f.Stop)
	}
	return c
}

// Rounded returns the case with all times rounded up, so that people can read them. Each fault
// still has a duration.
func (c Case) Rounded(to time.Duration) Case {
	c = c.mapTimes(func(t time.Duration) time.Duration { return (t + to - 1) / to * to })
	for i, f := range c.Schedule {
		if f.Stop <= f.Start {
			c.Schedule[i].Stop = f.Start + to
			c.Time = max(c.Time, f.Start+to)
		}
	}
	return c
}

// countIndependentTargets counts the nodes of all faults that affect several nodes independently.
func (c Case) countIndependentTargets() int {
	n := 0
	for _, f := range c.Schedule {
		if hasIndependentTargets(f) {
			n += len(f.Nodes)
		}
	}
	return n
}

func hasIndependentTargets(f harness.Fault) bool { return len(f.Links) == 0 && len(f.Nodes) > 1 }

// withoutFaultTargets removes a range of the nodes that countIndependentTargets counts. Each fault
// keeps at least one node.
func (c Case) withoutFaultTargets(from, to int) Case {
	c.Schedule = slices.Clone(c.Schedule)
	at := 0
	for i, f := range c.Schedule {
		if !hasIndependentTargets(f) {
			continue
		}
		var left []harness.NodeID
		for _, n := range f.Nodes {
			if at < from || at >= to {
				left = append(left, n)
			}
			at++
		}
		if len(left) > 0 {
			c.Schedule[i].Nodes = left
		}
	}
	return c
}
