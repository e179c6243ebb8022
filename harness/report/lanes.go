package report

import (
	"bytes"
	"fmt"
	"html/template"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// Limits and dimensions of a lane diagram.
const (
	laneCallsMax        = 14 // of larger evidence, only the first operations are drawn
	laneGutter          = 92.0
	laneHeight          = 40.0
	laneGapMin          = 50.0
	laneGapMax          = 150.0
	lanePageWidth       = 980.0 // width that fits the page
	laneFinalReadsWidth = 190.0 // width of the column for the final reads

	laneFinalRunes = 24 // characters that fit there
)

// laneDiagram is a timeline of one anomaly's evidence. Clients are above and nodes below. Faults
// are bands, acknowledgements are dots on the nodes, and a colored line follows each context. Time
// is compressed, but its order is kept.
type laneDiagram struct {
	a         *analysis
	anomaly   harness.Anomaly
	lost      *call // the lost write, if the anomaly is about one
	calls     []call
	omitted   int // further calls, which are not drawn
	finals    []call
	clients   []int
	nodes     []harness.NodeID
	bands     []faultWindow
	rows      []int
	depth     int
	axisTimes []time.Duration // the instants that have a position on the axis, ascending
	x         map[time.Duration]float64
	width     float64
	top       float64
	d         svgBuilder
}

// drawLaneDiagram draws an anomaly, or nothing if its operations are not in the history.
func (a *analysis) drawLaneDiagram(an harness.Anomaly) template.HTML {
	l := &laneDiagram{a: a, anomaly: an, lost: a.lostWrite(an), x: make(map[time.Duration]float64)}
	l.selectItemsToDraw()

	// A single operation needs no picture.
	if len(l.calls) == 0 || len(l.calls)+len(l.finals) == 1 {
		return ""
	}

	l.layOutTimeAxis()
	l.top = 20 + 19*float64(max(l.depth, 1))
	l.drawFaultBands()
	l.drawLanes()
	l.drawContextLines()
	for _, c := range l.calls {
		l.drawCall(c)
	}

	l.drawFinalReads()
	l.drawTicks()
	height := l.nodeY(len(l.nodes)) + 34
	if l.omitted > 0 {
		l.d.text(laneGutter, height,
			`class="small soft"`, fmt.Sprintf("%d more calls are not drawn; see the list of evidence", l.omitted))
		height += 12
	}

	label := fmt.Sprintf("time lanes of %s on key %s", an.Kind, an.Key)
	return l.d.finish(l.width, height, "lanes", label)
}

// lostWrite returns the write that an anomaly about a loss has lost, or nil. The evidence may also
// have the writes that took its place.
func (a *analysis) lostWrite(an harness.Anomaly) *call {
	if !strings.Contains(an.Kind, "lost") {
		return nil
	}

	for _, i := range an.Ops {
		c := a.callByLine[i]
		if c != nil && c.inv.Process >= 0 && c.inv.IsWrite() && c.outcome() == harness.OK &&
			(story.Element(*c.inv) == an.Element || c.inv.Value == an.Element) {
			return c
		}
	}
	return nil
}

// selectItemsToDraw selects what is drawn: the operations of the evidence, the nodes that they
// touch, and the faults that overlap them.
func (l *laneDiagram) selectItemsToDraw() {
	seen := make(map[int]bool)
	nodes := make(map[harness.NodeID]bool)
	for _, i := range l.anomaly.Ops {
		c := l.a.callByLine[i]
		if c == nil || seen[c.inv.Index] || c.inv.Process < 0 && !isFinalRead(c.inv) {
			continue
		}
		seen[c.inv.Index] = true
		if c.inv.Process == harness.FinalProcess {
			nodes[c.inv.Node] = true
			l.finals = append(l.finals, *c)
			continue
		}
		if len(l.calls) == laneCallsMax {
			l.omitted++
			continue
		}
		l.calls = append(l.calls, *c)
	}

	slices.SortFunc(l.calls, func(x, y call) int { return x.inv.Index - y.inv.Index })
	if len(l.calls) == 0 {
		return
	}

	first, last := l.calls[0].inv.Time, time.Duration(0)
	for _, c := range l.calls {
		last = max(last, c.end)
		if !slices.Contains(l.clients, c.inv.Process) {
			l.clients = append(l.clients, c.inv.Process)
		}
		for _, r := range writeAckReplies(c) {
			nodes[r.Node] = true
		}
	}

	for _, w := range l.a.windows {
		// Always draw partitions, and other faults only if one of their nodes has a lane.
		near := w.Fault.Does(harness.BlocksLinks) ||
			slices.ContainsFunc(w.Fault.Nodes, func(n harness.NodeID) bool { return nodes[n] })
		// The anomaly's own faults may lie between its last call and the final reads.
		own := slices.Contains(l.anomaly.Faults, w.Fault.ID)
		if w.Injected && near && (w.Start <= last || own) && w.Stop >= first {
			l.bands = append(l.bands, w)
		}
	}

	l.rows, l.depth = assignRows(l.bands)
	delete(nodes, "")
	l.nodes = slices.Sorted(maps.Keys(nodes))
}

func replies(c call) []harness.Reply {
	if c.done.Meta == nil {
		return nil
	}
	return c.done.Meta.Replies
}

// writeAckReplies returns the replies of the replicas that stored a write.
func writeAckReplies(c call) []harness.Reply {
	if !c.inv.IsWrite() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(replies(c)), func(r harness.Reply) bool {
		return r.State == "failed" || r.State == "timeout" || r.State == "skipped"
	})
}

// layOutTimeAxis assigns an x position to each instant.
func (l *laneDiagram) layOutTimeAxis() {
	first, last := l.calls[0].inv.Time, time.Duration(0)
	for _, c := range l.calls {
		l.axisTimes = append(l.axisTimes, c.inv.Time, c.end)
		last = max(last, c.end)
	}

	for _, w := range l.bands {
		last = max(last, w.Start)
	}

	for _, w := range l.bands {
		for _, t := range []time.Duration{w.Start, w.Stop} {
			if t > first && t <= last {
				l.axisTimes = append(l.axisTimes, t)
			}
		}
	}

	slices.Sort(l.axisTimes)
	l.axisTimes = slices.Compact(l.axisTimes)
	gaps, sum := make([]float64, len(l.axisTimes)), 0.0
	for i := 1; i < len(l.axisTimes); i++ {
		gap := l.axisTimes[i] - l.axisTimes[i-1]
		gaps[i] = min(laneGapMin*(1+0.3*math.Log10(1+float64(gap)/float64(time.Millisecond))), laneGapMax)
		sum += gaps[i]
	}

	rest := laneGutter + 26 + 70
	if len(l.finals) > 0 {
		rest += laneFinalReadsWidth
	}

	// Shrink the gaps to avoid scrolling, as long as the labels stay legible.
	scale := max(min(1, (lanePageWidth-rest)/max(sum, 1)), 0.6)
	x := laneGutter + 26
	for i, t := range l.axisTimes {
		x += gaps[i] * scale
		l.x[t] = x
	}
	l.width = max(rest+sum*scale, 640)
}

// timeX returns the x position of a fault's start or end, clamped to the diagram.
func (l *laneDiagram) timeX(t time.Duration) float64 {
	if x, ok := l.x[t]; ok {
		return x
	}
	if t < l.axisTimes[0] {
		return laneGutter
	}
	return l.x[l.axisTimes[len(l.axisTimes)-1]] + 40
}

func (l *laneDiagram) clientY(process int) float64 {
	return l.top + laneHeight*float64(slices.Index(l.clients, process)) + 22
}

func (l *laneDiagram) nodeY(i int) float64 {
	return l.top + laneHeight*float64(len(l.clients)) + 34 + 32*float64(i)
}

func (l *laneDiagram) drawFaultBands() {
	bottom := l.nodeY(len(l.nodes)-1) + 16
	for i, w := range l.bands {
		left, right := l.timeX(w.Start), l.timeX(w.Stop)
		y := 14 + 19*float64(l.rows[i])
		tip := fmt.Sprintf("%s %s, %s, %s",
			w.Fault.ID, story.Fault(w.Fault), faultTarget(w.Fault), formatSpan(w.Start, w.Stop))
		l.d.openGroup("band "+faultColorRole(w.Fault).name, tip, l.a.link+"#fault-"+w.Fault.ID)
		l.d.rect(left, y+4, right-left, 3, 1.5, `class="cap"`)
		if coversAllNodes(w.Fault) {
			l.d.rect(left, y+7, right-left, bottom-y-7, 0, `class="fill"`)
		}

		for j, n := range l.nodes {
			if !coversAllNodes(w.Fault) && slices.Contains(w.Fault.Nodes, n) {
				l.d.rect(left, l.nodeY(j)-13, right-left, 26, 3, `class="fill strong"`)
			}
		}

		name := w.Fault.ID + " " + story.Fault(w.Fault)
		if len(w.Fault.Nodes) > 0 {
			name += " " + nodeList(w.Fault.Nodes)
		}
		l.d.text(left+2, y, `class="small"`, plaintext.Truncate(name, max(int((l.width-left)/glyphWidth), 4)))
		l.d.closeGroup(true)
	}
}

func (l *laneDiagram) drawLanes() {
	for _, p := range l.clients {
		y := l.clientY(p)
		l.d.text(laneGutter-12, y+4, `class="lane end"`, fmt.Sprintf("process %d", p))
		l.d.line(laneGutter, y, l.width-10, y, `class="rail"`)
	}
	for i, n := range l.nodes {
		y := l.nodeY(i)
		l.d.text(laneGutter-12, y+4, `class="lane end"`, string(n))
		l.d.line(laneGutter, y, l.width-10, y, `class="rail node"`)
	}
	y := l.nodeY(0) - 20
	l.d.line(8, y, l.width-10, y, `class="divide"`)
}

// drawContextLines draws a line for each context, from the read that returned it to the write that
// sent it.
func (l *laneDiagram) drawContextLines() {
	for _, to := range l.calls {
		if len(to.inv.Context) == 0 {
			continue
		}
		if from := l.contextSource(to); from != nil {
			x1, y1, x2, y2 := l.x[from.end], l.clientY(from.inv.Process), l.x[to.inv.Time], l.clientY(to.inv.Process)
			sag := 16.0
			if y1 != y2 {
				sag = 0
			}
			l.d.path(fmt.Sprintf("M%.1f,%.1f C%.1f,%.1f %.1f,%.1f %.1f,%.1f", x1, y1+6, x1+24,
				y1+6+sag, x2-24, y2+6+sag, x2, y2+6), `class="token" marker-end="url(#arrow)"`)
		}
	}
}

// contextSource finds the latest earlier call that returned a write's context. Several calls may
// have returned the same context, so it prefers those of the write's own client.
func (l *laneDiagram) contextSource(to call) *call {
	var best *call
	for i := range l.calls {
		from := &l.calls[i]
		if from.end > to.inv.Time || from.inv.Key != to.inv.Key || !bytes.Equal(from.done.Token, to.inv.Context) {
			continue
		}
		if best == nil || best.inv.Process != to.inv.Process || from.inv.Process == to.inv.Process {
			best = from
		}
	}
	return best
}

func (l *laneDiagram) drawCall(c call) {
	x1, x2, y := l.x[c.inv.Time], l.x[c.end], l.clientY(c.inv.Process)
	class := "call " + string(c.outcome())
	if l.lost != nil && l.lost.inv.Index == c.inv.Index {
		class += " lost"
	}

	l.drawReplies(c, x2, y, strings.Contains(class, "lost"))
	l.d.openGroup(class, callTooltip(c), fmt.Sprintf("%s#op-%d", l.a.link, c.inv.Index))
	l.d.rect(x1, y-7, x2-x1, 14, 4, `class="bar"`)
	label := fmt.Sprintf("#%d %s %s", c.inv.Index, c.inv.Node, story.Title(*c.inv))
	if (c.inv.F == harness.Get || len(c.done.Result) > 0) && c.outcome() == harness.OK {
		label += " → " + evidence.FormatResponse(*c.done)
	}
	if c.outcome() != harness.OK {
		label += " (" + outcomeName(c.outcome()) + ")"
	}

	l.d.text(x1, y-11, `class="small"`, plaintext.Truncate(label, l.labelRoom(c)))
	l.d.closeGroup(true)
}

// drawReplies draws the acknowledgements of a write: a dot for an owner, and a ring for a fallback
// node.
func (l *laneDiagram) drawReplies(c call, x, y float64, lost bool) {
	stoodInFor := map[int][]string{}
	for _, r := range writeAckReplies(c) {
		i := slices.Index(l.nodes, r.Node)
		class := "ack"
		if lost {
			class += " lost"
		}
		l.d.line(x, y+7, x, l.nodeY(i), fmt.Sprintf(`class="%s"`, class))
		tip := fmt.Sprintf("%s acknowledged #%d", r.Node, c.inv.Index)
		if r.For != "" {
			class += " hint"
			tip += " in place of " + string(r.For)
			stoodInFor[i] = append(stoodInFor[i], string(r.For))
		}
		l.d.openGroup(class, tip, "")
		l.d.circle(x, l.nodeY(i), 5, "")
		l.d.closeGroup(false)
	}

	class := "ack hint"
	if lost {
		class += " lost"
	}

	for i := range l.nodes {
		if owners := stoodInFor[i]; len(owners) > 0 { // one node can be the fallback for several
			l.d.openGroup(class, "", "")
			l.d.text(x+8, l.nodeY(i)-4, `class="small"`, "for "+strings.Join(owners, ", "))
			l.d.closeGroup(false)
		}
	}
}

// labelRoom returns how many characters fit between the start of a call and the next one in its
// lane.
func (l *laneDiagram) labelRoom(c call) int {
	end := l.width - 10
	if len(l.finals) > 0 {
		end -= laneFinalReadsWidth
	}
	for _, o := range l.calls {
		if o.inv.Process == c.inv.Process && o.inv.Time > c.inv.Time {
			end = min(end, l.x[o.inv.Time])
		}
	}
	return int((end - l.x[c.inv.Time] - 4) / glyphWidth)
}

func (l *laneDiagram) drawFinalReads() {
	if len(l.finals) == 0 {
		return
	}

	x := l.width - laneFinalReadsWidth
	l.d.line(x-14, l.top, x-14, l.nodeY(len(l.nodes)-1)+16, `class="divide"`)
	l.d.text(x, l.nodeY(0)-26, `class="small"`, "final reads")
	drawn := make(map[harness.NodeID]bool)
	for _, c := range slices.Backward(l.finals) { // show only the last round
		i := slices.Index(l.nodes, c.inv.Node)
		if i < 0 || drawn[c.inv.Node] {
			continue
		}
		drawn[c.inv.Node] = true
		l.d.openGroup("call final "+string(c.outcome()), callTooltip(c), fmt.Sprintf("%s#op-%d", l.a.link, c.inv.Index))
		l.d.rect(x, l.nodeY(i)-11, laneFinalReadsWidth-16, 22, 4, `class="bar"`)
		l.d.text(x+8, l.nodeY(i)+4, `class="small"`,
			plaintext.Truncate(fmt.Sprintf("#%d %s", c.inv.Index, evidence.FormatResponse(*c.done)), laneFinalRunes))
		l.d.closeGroup(true)
	}
}

func (l *laneDiagram) drawTicks() {
	y := l.nodeY(len(l.nodes)-1) + 30
	last := -1e9
	for _, t := range l.axisTimes {
		x := l.x[t]
		l.d.line(x, y-14, x, y-9, `class="rail"`)
		if x-last < 62 {
			continue
		}
		last = x
		l.d.text(x, y+2, `class="small soft mid"`, story.Time(t))
	}
}

func callTooltip(c call) string {
	s := fmt.Sprintf("#%d %s %s at %s by client %d: %s after %s", c.inv.Index, story.Title(*c.inv),
		evidence.KeysLabel(*c.inv), c.inv.Node, c.inv.Process, outcomeName(c.outcome()),
		story.Duration(c.latency()))
	if c.outcome() == harness.OK && len(c.done.Siblings)+len(c.done.Result) > 0 {
		s += ", saw " + evidence.FormatResponse(*c.done)
	}
	if c.done.Error != "" {
		s += ", " + c.done.Error
	}
	return s
}
