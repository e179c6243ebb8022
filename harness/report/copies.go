package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// Limits and dimensions of the picture of a key's copies.
const (
	copyColumnsMax     = 8
	copyGutter         = 104.0
	copyColumnWidth    = 108.0
	copyRowHeight      = 34.0
	copyRunes          = 13                     // characters that fit into a cell
	copyColumnTimeSpan = 250 * time.Millisecond // between the reads of one column, during the load
)

// A copyReadColumn is one column of the picture: reads of different nodes at about the same time.
type copyReadColumn struct {
	at       time.Duration // when the first began
	final    bool
	reads    map[harness.NodeID]call
	evidence bool // the anomaly names one of the reads, or a write just before them
}

// copiesPicture shows each node's own copy of an anomaly's key over time.
type copiesPicture struct {
	anomaly harness.Anomaly
	writes  []call
	columns []copyReadColumn
	nodes   []harness.NodeID
	owners  []harness.NodeID // the nodes that any answer named
	top     float64          // of the row of writes
	d       svgBuilder
}

// drawCopies draws the copies of an anomaly's key, or nothing if none was read.
func (a *analysis) drawCopies(an harness.Anomaly) template.HTML {
	p := &copiesPicture{anomaly: an}
	for _, c := range a.calls {
		if c.inv.Key == an.Key && c.inv.Changes() && c.outcome() != harness.Fail {
			p.writes = append(p.writes, c)
		}
	}

	reads := a.localCopyReads
	if !a.res.Plan.ThirdParty() && len(reads) > 0 { // the final reads are local, too
		reads = slices.Concat(reads, a.finalReads)
	}

	for _, c := range reads {
		if c.inv.Key == an.Key && c.outcome() == harness.OK {
			p.addRead(c)
		}
	}
	if len(p.columns) == 0 {
		return ""
	}

	slices.Sort(p.nodes)
	all := len(p.columns)
	p.selectColumns()
	p.drawFaults(a.windows)
	p.drawRows()
	p.drawColumns()

	height := p.rowY(len(p.nodes)) + 22
	if all > len(p.columns) {
		p.d.text(copyGutter, height+8,
			`class="small soft"`, fmt.Sprintf("%d of %d samples are drawn", len(p.columns), all))
		height += 16
	}
	return p.d.finish(max(p.columnX(len(p.columns))+10, 480), height, "lanes replicas",
		"each node's copy of key "+an.Key+" over time")
}

func (p *copiesPicture) isEvidence(c call) bool {
	return slices.Contains(p.anomaly.Ops, c.inv.Index) ||
		c.done.Index > 0 && slices.Contains(p.anomaly.Ops, c.done.Index)
}

// addRead puts a read into the last column, or begins a new one.
func (p *copiesPicture) addRead(c call) {
	p.owners = append(p.owners, c.done.Owners...)
	if c.inv.F == harness.Owners {
		return
	}

	n, final, last := c.inv.Node, c.inv.Phase == harness.Final, copyReadColumn{at: -1}
	if len(p.columns) > 0 {
		last = p.columns[len(p.columns)-1]
	}

	written := slices.ContainsFunc(p.writesBetween(last.at, c.inv.Time), p.isEvidence)
	if _, again := last.reads[n]; again || last.reads == nil || written || final != last.final ||
		!final && c.inv.Time > last.at+copyColumnTimeSpan {
		p.columns = append(p.columns, copyReadColumn{c.inv.Time, final, map[harness.NodeID]call{}, written})
	}

	column := &p.columns[len(p.columns)-1]
	column.reads[n], column.evidence = c, column.evidence || p.isEvidence(c)
	if !slices.Contains(p.nodes, n) {
		p.nodes = append(p.nodes, n)
	}
}

// writesBetween returns the writes that ended after from, and until to.
func (p *copiesPicture) writesBetween(from, to time.Duration) (writes []call) {
	for _, w := range p.writes {
		if from < w.end && w.end <= to {
			writes = append(writes, w)
		}
	}
	return writes
}

// selectColumns keeps the columns with evidence, the last one, and the changes that are nearest to
// them.
func (p *copiesPicture) selectColumns() {
	var changes []copyReadColumn
	var evidence []int
	held := make(map[harness.NodeID]string)
	for i, column := range p.columns {
		before := maps.Clone(held)
		for n, c := range column.reads {
			held[n] = replicaContents(c)
		}
		if column.evidence {
			evidence = append(evidence, len(changes))
		}
		if column.evidence || i == len(p.columns)-1 || !maps.Equal(before, held) {
			changes = append(changes, column)
		}
	}

	last, order := len(changes)-1, make([]int, len(changes))
	distance := func(i int) int {
		least := 4 * (last - i) // the end matters less than the evidence
		for _, e := range evidence {
			least = min(least, max(i-e, e-i))
		}
		return least
	}

	for i := range order {
		order[i] = i
	}

	slices.SortStableFunc(order, func(i, j int) int { return distance(i) - distance(j) })
	p.columns = nil
	for _, i := range slices.Sorted(slices.Values(order[:min(len(order), copyColumnsMax)])) {
		p.columns = append(p.columns, changes[i])
	}
}

// sortedElements returns the sorted elements of a copy, if it is one set or list.
func sortedElements(c call) []string {
	var v struct{ Items []string }
	if s := c.done.Siblings; len(s) != 1 || !strings.HasPrefix(s[0].Value, `{"items"`) ||
		json.Unmarshal([]byte(s[0].Value), &v) != nil {
		return nil
	}
	return slices.Sorted(slices.Values(v.Items))
}

func replicaContents(c call) string {
	return cmp.Or(strings.Join(sortedElements(c), "\n"), harness.SiblingSet(c.done.Siblings))
}

func replicaStateLabel(c call) string {
	text := evidence.FormatSiblings(c.done.Siblings)
	switch {
	case len(text) <= copyRunes:
	case len(c.done.Siblings) > 1:
		return FormatCount(len(c.done.Siblings), "sibling", "siblings")
	case sortedElements(c) != nil:
		return FormatCount(len(sortedElements(c)), "element", "elements")
	}
	return plaintext.Truncate(text, copyRunes)
}

func (p *copiesPicture) columnX(i int) float64 { return copyGutter + copyColumnWidth*float64(i) }

// rowY returns the middle of a node's row. Row -1 has the writes.
func (p *copiesPicture) rowY(i int) float64 { return p.top + copyRowHeight*float64(i+1) + 20 }

// timeX returns the boundary between the columns before a time and those after it.
func (p *copiesPicture) timeX(t time.Duration) float64 {
	i, _ := slices.BinarySearchFunc(p.columns, t, func(c copyReadColumn, t time.Duration) int {
		return cmp.Compare(c.at, t)
	})
	return p.columnX(i)
}

// drawFaults draws the faults that the anomaly names, and the first others between the columns.
func (p *copiesPicture) drawFaults(windows []faultWindow) {
	const most = 4
	var drawn []faultWindow
	for _, w := range windows {
		between := w.Start <= p.columns[len(p.columns)-1].at && w.Stop >= p.columns[0].at
		named := slices.Contains(p.anomaly.Faults, w.Fault.ID)
		if w.Injected && (between && len(drawn) < most || named) {
			drawn = append(drawn, w)
		}
	}

	p.top = 4 + 19*float64(len(drawn))
	for i, w := range drawn {
		left, right, y := p.timeX(w.Start)-3, p.timeX(w.Stop)+3, 14+19*float64(i)
		name := w.Fault.ID + " " + story.Fault(w.Fault) + " " + nodeList(w.Fault.Nodes)
		p.d.openGroup("band "+faultColorRole(w.Fault).name, name+", "+formatSpan(w.Start, w.Stop), "#fault-"+w.Fault.ID)
		p.d.rect(left, y+3, right-left, 3, 1.5, `class="cap"`)
		for j, n := range p.nodes {
			if len(w.Fault.Nodes) == 0 || slices.Contains(w.Fault.Nodes, n) {
				p.d.rect(left, p.rowY(j)-copyRowHeight/2, right-left, copyRowHeight, 0, `class="fill"`)
			}
		}
		room := max(p.columnX(len(p.columns)), 470) - glyphWidth*float64(len(name))
		p.d.text(max(0, min(left, room)), y, `class="small"`, name)
		p.d.closeGroup(true)
	}
}

func (p *copiesPicture) drawRows() {
	p.d.text(copyGutter-12, p.rowY(-1), `class="small soft end"`, "writes")
	for i, n := range p.nodes {
		name := plaintext.Truncate(string(n), copyRunes-1)
		class := `class="lane end"`
		if slices.Contains(p.owners, n) {
			class = `class="lane end bold"`
		} else if len(p.owners) > 0 {
			class = `class="lane end soft"`
		}
		p.d.text(copyGutter-12, p.rowY(i)+4, class, name)
		p.d.line(copyGutter, p.rowY(i), p.columnX(len(p.columns)), p.rowY(i), `class="rail"`)
	}
}

func (p *copiesPicture) drawColumns() {
	var states []string
	since := time.Duration(-1)
	for i, column := range p.columns {
		x := p.columnX(i) + copyColumnWidth/2
		p.drawWrites(x, p.writesBetween(since, column.at))
		since = column.at
		for j, n := range p.nodes {
			c, read := column.reads[n]
			if !read {
				continue
			}

			class := "copy none"
			if state := replicaContents(c); state != "" {
				if !slices.Contains(states, state) {
					states = append(states, state)
				}
				class = fmt.Sprint("copy c", slices.Index(states, state)%4)
			}
			if p.isEvidence(c) {
				class += " evidence"
			}

			p.d.openGroup(class, fmt.Sprintf("#%d: %s held %s at %s",
				c.inv.Index, n, evidence.FormatSiblings(c.done.Siblings), story.Time(c.end)), "")
			p.d.rect(x-copyColumnWidth/2+7, p.rowY(j)-12, copyColumnWidth-14, 24, 4, "")
			p.d.text(x, p.rowY(j)+4, `class="small mid"`, replicaStateLabel(c))
			p.d.closeGroup(false)
		}

		p.d.text(x, p.rowY(len(p.nodes))-2, `class="small soft mid"`, story.Time(column.at))
		if column.final {
			p.d.text(x, p.rowY(len(p.nodes))+12, `class="small soft mid"`, "after the load")
		}
	}
}

// drawWrites names the write that is evidence, or else the last, and counts the others.
func (p *copiesPicture) drawWrites(x float64, writes []call) {
	if len(writes) == 0 {
		return
	}

	w, class := writes[len(writes)-1], "write"
	if i := slices.IndexFunc(writes, p.isEvidence); i >= 0 {
		w, class = writes[i], "write lost"
	}

	label := strings.TrimSpace(w.inv.F + " " + w.inv.Element)
	if w.inv.Value != "" {
		label = w.inv.F + " " + evidence.ValueLabel(w.inv.Value)
	}
	if w.outcome() != harness.OK {
		label += "?"
	}

	p.d.openGroup(class, callTooltip(w), "")
	p.d.text(x, p.rowY(-1), `class="small mid"`, plaintext.Truncate(label, copyRunes+2))
	p.d.closeGroup(false)
	if len(writes) > 1 {
		p.d.text(x, p.rowY(-1)+13, `class="small soft mid"`, fmt.Sprintf("and %d more", len(writes)-1))
	}
}
