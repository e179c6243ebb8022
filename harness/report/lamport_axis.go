package report

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
)

// Dimensions of a Lamport diagram.
const (
	lamportGutter        = 92.0
	lamportClientSpacing = 120.0 // distance between client lanes, with room for labels
	lamportNodeSpacing   = 126.0
	lamportPageWidth     = 1030.0                // width that fits the page
	lamportLabelHeight   = 13.0                  // height of a label
	lamportLabeledGapMin = 40 * time.Millisecond // shortest gap in time that gets a label
	lamportHeadTop       = 34.0
	faultRunes           = 70 // characters for a fault's targets
	opTextRunes          = 15 // characters that fit beside an operation
)

// An axisPoint is an instant with its position on the time axis.
type axisPoint struct {
	at time.Duration
	y  float64
}

// assignLanes determines which clients and nodes get a lane, and the diagram's width.
func (l *lamportDiagram) assignLanes() {
	for _, c := range l.ops {
		if t := l.thread(c.inv.Process); !slices.Contains(l.clients, t) {
			l.clients = append(l.clients, t)
		}
	}

	slices.Sort(l.clients)
	node := func(n harness.NodeID) {
		if slices.Contains(l.a.res.Plan.Nodes, n) && !slices.Contains(l.nodes, n) {
			l.nodes = append(l.nodes, n)
		}
	}

	for _, r := range l.arrows {
		if !r.noise {
			node(r.From)
			node(r.To)
			node(r.For)
		}
	}

	for _, c := range l.ops {
		node(c.inv.Node)
	}

	slices.SortFunc(l.nodes, func(x, y harness.NodeID) int {
		return cmp.Compare(slices.Index(l.a.res.Plan.Nodes, x), slices.Index(l.a.res.Plan.Nodes, y))
	})

	// Drop messages whose sender or receiver has no lane.
	l.arrows = slices.DeleteFunc(l.arrows, func(r messageArrow) bool {
		return l.laneX(r, r.From) == 0 || l.laneX(r, r.To) == 0
	})
	rest := lamportPageWidth - lamportGutter - 20
	wide := lamportClientSpacing*float64(len(l.clients)) + lamportNodeSpacing*float64(len(l.nodes))
	l.width = lamportPageWidth
	if wide > rest {
		l.width += wide - rest
	}
}

// thread returns the thread of a process, which is its lane. After an indeterminate operation a
// thread continues under a new process number.
func (l *lamportDiagram) thread(process int) int {
	if n := l.a.res.Plan.Concurrency; n > 0 {
		return process % n
	}
	return process
}

// clientX returns the x position of a client's lane.
func (l *lamportDiagram) clientX(thread int) float64 {
	return lamportGutter + lamportClientSpacing*(float64(slices.Index(l.clients, thread))+0.85)
}

// nodeX returns the x position of a node's lane. Nodes share the width that the clients leave.
func (l *lamportDiagram) nodeX(i int) float64 {
	left := l.nodeAreaStartX()
	step := (l.width - left - 10) / float64(max(len(l.nodes), 1))
	return left + step*(float64(i)+0.5)
}

// nodeAreaStartX returns the x position where the nodes' area begins.
func (l *lamportDiagram) nodeAreaStartX() float64 {
	return lamportGutter + lamportClientSpacing*(float64(len(l.clients))+0.15)
}

// laneX returns the x position of a message's sender or receiver, or 0 if it has no lane.
func (l *lamportDiagram) laneX(r messageArrow, who harness.NodeID) float64 {
	if i := slices.Index(l.nodes, who); i >= 0 {
		return l.nodeX(i)
	}
	if r.op != nil && isClient(who) {
		if t := l.thread(r.op.inv.Process); slices.Contains(l.clients, t) {
			return l.clientX(t)
		}
	}
	return 0
}

// isClient reports whether a name in a trace denotes a client.
func isClient(who harness.NodeID) bool {
	number, ok := strings.CutPrefix(string(who), "c")
	_, err := strconv.Atoi(number)
	return ok && err == nil
}

// layOutTimeAxis assigns a y position to every instant. It keeps their order and compresses
// distances, but leaves enough room for labels.
func (l *lamportDiagram) layOutTimeAxis() {
	need := map[time.Duration][]string{} // the lanes that have a label at each instant

	// leave has the lanes in which an arrow starts, which must be below their last label.
	leave := map[time.Duration][]string{}
	add := func(t time.Duration, lane string) { need[t] = append(need[t], lane) }
	for _, r := range l.arrows {
		if r.noise {
			continue
		}
		add(r.Time, "")
		leave[r.Time] = append(leave[r.Time], l.facingSide(r.From, r.To, r))
		switch {
		case !r.Arrived():
			add(r.Time, "x"+string(r.From))
		case r.label != "":
			add(r.Ended, l.facingSide(r.To, r.From, r))
		default:
			add(r.Ended, "")
		}
	}

	for _, c := range l.ops {
		add(c.inv.Time, "client"+strconv.Itoa(l.thread(c.inv.Process)))
		if c.outcome() != harness.Info || c.end <= l.endTime() {
			add(c.end, "client"+strconv.Itoa(l.thread(c.inv.Process)))
		}
	}

	first, last := l.focus.Start, l.endTime()
	for _, w := range l.bands {
		for _, t := range []time.Duration{w.Start, w.Stop} {
			if t > first && t < last {
				add(t, "fault")
			}
		}
	}

	for _, e := range l.events {
		if e.Node != "" && e.Time > first && e.Time < last {
			add(e.Time, string(e.Node)+">")
		}
	}

	times := slices.Sorted(maps.Keys(need))
	y, lowest := 18+lamportLabelHeight*float64(max(l.countInitialFaults()-1, 0)), map[string]float64{}
	for i, t := range times {
		if i > 0 {
			y += gapHeight(t - times[i-1])
		}
		for _, lane := range slices.Concat(need[t], leave[t]) {
			if low, ok := lowest[lane]; ok {
				y = max(y, low+labelHeight(lane))
			}
		}
		for _, lane := range need[t] {
			if lane != "" {
				lowest[lane] = y
			}
		}
		l.stops = append(l.stops, axisPoint{t, y})
	}
	l.bottom = y + 26
}

// labelHeight returns the vertical space that a label needs in a lane. Client lanes need more,
// because an operation's name is below its start and its result above its end.
func labelHeight(lane string) float64 {
	if strings.HasPrefix(lane, "client") {
		return 1.6 * lamportLabelHeight
	}
	return lamportLabelHeight
}

// countInitialFaults counts the faults that were active before the picture begins.
func (l *lamportDiagram) countInitialFaults() int {
	n := 0
	for _, w := range l.bands {
		if w.Start <= l.focus.Start {
			n++
		}
	}
	return n
}

// gapHeight returns the height of a time interval, on a logarithmic scale.
func gapHeight(d time.Duration) float64 {
	h := 3 + 4.5*math.Log10(1+float64(d)/float64(100*time.Microsecond))
	if d >= lamportLabeledGapMin {
		h += 18 // room for the gap's label
	}
	return h
}

// facingSide identifies the side of a lane that faces another lane.
func (l *lamportDiagram) facingSide(lane, other harness.NodeID, r messageArrow) string {
	if l.laneX(r, other) < l.laneX(r, lane) {
		return string(lane) + "<"
	}
	return string(lane) + ">"
}

// endTime returns the time at which the diagram ends.
func (l *lamportDiagram) endTime() time.Duration {
	last := l.focus.Stop
	for _, r := range l.arrows {
		if !r.noise && r.Arrived() {
			last = max(last, r.Ended)
		}
	}
	return last
}

// timeY returns the position of an instant, interpolated between stops.
func (l *lamportDiagram) timeY(t time.Duration) float64 {
	i, exact := slices.BinarySearchFunc(l.stops, t, func(p axisPoint, t time.Duration) int {
		return cmp.Compare(p.at, t)
	})
	switch {
	case exact:
		return l.stops[i].y
	case i == 0:
		return 4
	case i == len(l.stops):
		return l.bottom - 8
	}
	a, b := l.stops[i-1], l.stops[i]
	return a.y + (b.y-a.y)*float64(t-a.at)/float64(b.at-a.at)
}

// eventsOfNode returns the events of one node, in order.
func (l *lamportDiagram) eventsOfNode(n harness.NodeID) []trace.Line {
	var out []trace.Line
	for _, e := range l.events {
		if e.Node == n {
			out = append(out, e)
		}
	}
	return out
}
