package report

import (
	"fmt"
	"html/template"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// drawLaneHeaders draws the names of the lanes, which stay visible while the diagram scrolls.
func (l *lamportDiagram) drawLaneHeaders() template.HTML {
	var d svgBuilder
	for _, t := range l.clients {
		d.text(l.clientX(t), 22, `class="mid bold"`, fmt.Sprintf("client %d", t))
	}
	for i, n := range l.nodes {
		d.rect(l.nodeX(i)-24, 5, 48, 24, 6, `class="lane-box"`)
		d.text(l.nodeX(i), 22, `class="mid bold"`, string(n))
	}
	return d.finish(l.width, lamportHeadTop, "lamport", "lanes: clients, then nodes")
}

func (l *lamportDiagram) draw() template.HTML {
	l.drawRails()
	l.drawFaults()
	l.drawTimeLabels()
	for _, c := range l.ops {
		l.drawOp(c)
	}

	for _, r := range l.arrows {
		l.drawArrow(r)
	}

	for _, c := range l.ops { // drawn after the arrows, so that they stay legible
		l.drawOpText(c)
	}

	for i, n := range l.nodes {
		l.drawEvents(l.nodeX(i), n)
	}

	label := fmt.Sprintf("messages about key %s from %s to %s",
		l.focus.Key, story.Time(l.focus.Start), story.Time(l.endTime()))
	return l.d.finish(l.width, l.bottom, "lamport", label)
}

func (l *lamportDiagram) drawRails() {
	for _, t := range l.clients {
		l.d.line(l.clientX(t), 0, l.clientX(t), l.bottom, `class="rail"`)
	}
	for i, n := range l.nodes {
		x, from, alive := l.nodeX(i), 0.0, true
		for _, e := range l.eventsOfNode(n) {
			switch e.Event {
			case trace.Kill, trace.End:
				if alive {
					l.d.line(x, from, x, l.timeY(e.Time), `class="rail node"`)
				}
				alive = false
			case trace.Start:
				from, alive = l.timeY(e.Time), true
				if e.Time < l.focus.Start {
					from = 0
				}
			}
		}

		if alive {
			l.d.line(x, from, x, l.bottom, `class="rail node"`)
		}
	}
}

// drawTimeLabels writes instants into the gutter, where there is room, and labels long gaps.
func (l *lamportDiagram) drawTimeLabels() {
	free := 0.0
	for i, p := range l.stops {
		if i > 0 && p.at-l.stops[i-1].at >= lamportLabeledGapMin {
			mid := (p.y + l.stops[i-1].y) / 2
			l.d.line(lamportGutter-8, mid, l.width-8, mid, `class="divide"`)
			l.d.text(8, mid+4, `class="small soft"`, story.Duration(p.at-l.stops[i-1].at)+" later")
			free = mid + lamportLabelHeight
		}
		if p.y >= free && p.y+4 < l.bottom {
			if i+1 < len(l.stops) && l.stops[i+1].at-p.at >= lamportLabeledGapMin &&
				l.stops[i+1].y-p.y < 2*lamportLabelHeight+8 {
				continue
			}
			l.d.text(lamportGutter-14, p.y+4, `class="small soft end"`, story.Time(p.at))
			free = p.y + 2.4*lamportLabelHeight
		}
	}
}

// drawFaults shades the nodes that faults affect, and labels the start and end of each fault.
func (l *lamportDiagram) drawFaults() {
	left := l.nodeAreaStartX()
	opening := 0
	for _, w := range l.bands {
		top, bottom := l.timeY(w.Start), l.timeY(w.Stop)
		if w.Start <= l.focus.Start {
			top = 0
		}
		if w.Stop >= l.endTime() {
			bottom = l.bottom
		}

		name := w.Fault.ID + " " + story.Fault(w.Fault)
		tip := fmt.Sprintf("%s, %s, %s", name, faultTarget(w.Fault), formatSpan(w.Start, w.Stop))
		l.d.openGroup("band "+faultColorRole(w.Fault).name, tip, "#fault-"+w.Fault.ID)
		if coversAllNodes(w.Fault) {
			l.d.rect(left, top, l.width-left-4, bottom-top, 4, `class="fill"`)
		}

		for i, n := range l.nodes {
			if !coversAllNodes(w.Fault) && slices.Contains(w.Fault.Nodes, n) {
				l.d.rect(l.nodeX(i)-22, top, 44, bottom-top, 4, `class="fill strong"`)
			}
		}

		whom := nodeList(w.Fault.Nodes)
		if len(w.Fault.Links) > 0 {
			whom = formatLinks(w.Fault.Links)
		}

		whom = plaintext.Truncate(whom, faultRunes)
		mark := func(y float64, text string) {
			l.d.line(left, y, l.width-4, y, `class="edge-line"`)
			l.d.text(l.width-10, y-4, `class="small end halo"`, text)
		}
		if top > 0 {
			mark(top, name+" begins: "+whom)
		} else {
			l.d.text(l.width-10, 12+lamportLabelHeight*float64(opening), `class="small end halo"`, name+": "+whom)
			opening++
		}

		if bottom < l.bottom {
			mark(bottom, name+" ends")
		}
		l.d.closeGroup(true)
	}
}

func (l *lamportDiagram) drawOp(c call) {
	x := l.clientX(l.thread(c.inv.Process))
	top, bottom := l.timeY(c.inv.Time), l.opBottom(c)
	l.d.openGroup("call "+string(c.outcome())+l.opClass(c), callTooltip(c), l.href(c))
	l.d.rect(x-6, top, 12, max(bottom-top, 4), 4, `class="bar"`)
	l.d.closeGroup(l.href(c) != "")
}

// opBottom returns the y position of an operation's end, or the bottom edge if it ends later.
func (l *lamportDiagram) opBottom(c call) float64 {
	if c.end > l.endTime() {
		return l.bottom
	}
	return l.timeY(c.end)
}

func (l *lamportDiagram) opClass(c call) string {
	if len(l.evidence) > 0 && !l.evidence[c.inv.Index] {
		return " aside"
	}
	return ""
}

func (l *lamportDiagram) href(c call) string {
	if !l.linked[c.inv.Index] {
		return ""
	}
	return fmt.Sprintf("#op-%d", c.inv.Index)
}

// drawOpText writes an operation's request and result beside its bar.
func (l *lamportDiagram) drawOpText(c call) {
	x, room := l.clientX(l.thread(c.inv.Process))-11, opTextRunes
	l.d.openGroup("optext"+l.opClass(c), callTooltip(c), l.href(c))
	l.d.text(x, l.timeY(c.inv.Time)+10,
		`class="small end halo bold"`, plaintext.Truncate(fmt.Sprintf("#%d %s", c.inv.Index, story.Title(*c.inv)), room))
	result := outcomeName(c.outcome())
	if c.inv.F == harness.Get && c.outcome() == harness.OK {
		result = "→ " + evidence.FormatSiblings(c.done.Siblings)
	}
	if c.end <= l.endTime() {
		l.d.text(x, l.timeY(c.end)-2, `class="small end halo"`, plaintext.Truncate(result, room))
	}
	l.d.closeGroup(l.href(c) != "")
}

func (l *lamportDiagram) drawArrow(r messageArrow) {
	x1, x2 := l.laneX(r, r.From), l.laneX(r, r.To)
	y1 := l.timeY(r.Time)
	classes := []string{"m", r.class(), r.Kind}
	if r.Outcome == trace.Ignored {
		classes = append(classes, "late")
	}
	if !r.Arrived() {
		classes = append(classes, "lost")
	}

	l.d.openGroup(strings.Join(classes, " "), l.arrowTooltip(r), "")
	defer l.d.closeGroup(false)

	// Leave a gap between an arrow and the lane or the operation's bar.
	side := 1.0
	if x2 < x1 {
		side = -1
	}

	reach := func(who harness.NodeID) float64 {
		if isClient(who) {
			return 7
		}
		return 2
	}

	x1 += side * reach(r.From)
	x2 -= side * reach(r.To)
	if !r.Arrived() {
		xm, ym := x1+(x2-x1)*0.55, y1+9
		l.d.line(x1, y1, xm, ym, "")
		l.d.path(crossPath(xm, ym), `class="cross"`)
		l.d.text(xm+side*8, ym+4, fmt.Sprintf(`class="small halo%s"`, anchorClass(side)), r.label)
		return
	}

	y2 := l.timeY(r.Ended)
	l.d.line(x1, y1, x2, y2, `marker-end="url(#arrow)"`)
	if r.label != "" && !isClient(r.To) {
		l.d.text(x2-side*9, y2+10, fmt.Sprintf(`class="small halo%s"`, anchorClass(-side)), r.label)
	}

	if r.Tries > 1 { // mark the lost transmissions near the sender
		xm, ym := x1+(x2-x1)*0.12, y1+(y2-y1)*0.12
		l.d.path(crossPath(xm, ym), `class="cross"`)
		l.d.text(xm+side*9, ym+4, fmt.Sprintf(`class="small halo tries%s"`, anchorClass(side)),
			fmt.Sprintf("sent %d times", r.Tries))
	}
}

// crossPath returns the SVG path of an X mark.
func crossPath(x, y float64) string { return fmt.Sprintf("M%.1f,%.1f l8,8 m0,-8 l-8,8", x-4, y-4) }

// anchorClass returns the CSS class that right-aligns a text if side is negative.
func anchorClass(side float64) string {
	if side < 0 {
		return " end"
	}
	return ""
}

// arrowTooltip returns a message's tooltip.
func (l *lamportDiagram) arrowTooltip(r messageArrow) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s → %s: %s %s", r.From, r.To, r.Method, r.Kind)
	if r.What != "" && r.What != trace.Client {
		fmt.Fprintf(&b, " (%s)", r.What)
	}
	if r.For != "" {
		fmt.Fprintf(&b, " for %s", r.For)
	}
	if len(r.Versions) > 0 {
		fmt.Fprintf(&b, ", carries %s", l.formatVersions(r.Versions))
	}
	if r.Error != "" {
		fmt.Fprintf(&b, ", %s", r.Error)
	}

	fmt.Fprintf(&b, "; sent %s, %s after %s",
		story.Time(r.Time), describeDelivery(r.Outcome), story.Duration(r.Ended-r.Time))
	if r.Tries > 1 {
		fmt.Fprintf(&b, " and %d transmissions", r.Tries)
	}
	if r.op != nil {
		fmt.Fprintf(&b, "; part of #%d", r.op.inv.Index)
	}
	return b.String()
}

func describeDelivery(fate string) string {
	switch fate {
	case trace.Ignored:
		return "arrived too late"
	case trace.Refused:
		return "refused"
	case trace.Lost:
		return "lost"
	case trace.Orphaned:
		return "lost with its sender"
	}
	return "arrived"
}

// drawEvents marks what happened to a node on its lane.
func (l *lamportDiagram) drawEvents(x float64, n harness.NodeID) {
	words := map[string]string{
		trace.Kill: "killed", trace.Start: "started", trace.End: "stopped",
		trace.Pause: "paused", trace.Resume: "resumed",
	}
	for _, e := range l.eventsOfNode(n) {
		if e.Time <= l.focus.Start || e.Time >= l.endTime() {
			continue
		}
		y, word := l.timeY(e.Time), words[e.Event]
		if word == "" {
			word = e.Detail
		}
		l.d.openGroup("event "+e.Event, fmt.Sprintf("%s %s at %s", n, word, story.Time(e.Time)), "")
		l.d.circle(x, y, 5, "")
		l.d.text(x+9, y+4, `class="small halo bold"`, plaintext.Truncate(word, 26))
		l.d.closeGroup(false)
	}
}
