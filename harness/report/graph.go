package report

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// Limits and dimensions of a causal graph.
const (
	graphNodesMax = 12 // with more writes, only those near the evidence are drawn
	nodeWidth     = 140.0
	nodeHeight    = 38.0
	columnWidth   = 184.0
	rowHeight     = 54.0
)

// A causalGraphNode is one write of the key.
type causalGraphNode struct {
	c            *call
	predecessors []*causalGraphNode // direct predecessors: the writes that its context covers
	successors   []*causalGraphNode
	indirect     []*causalGraphNode // drawn predecessors that are reached only through omitted writes
	depth, row   int
	final        bool // it is in some replica's final state
	isEvidence   bool
}

// A finalStateGroup is a final state of the key, with the nodes that have it.
type finalStateGroup struct {
	nodes []harness.NodeID
	sibs  []harness.Sibling
}

// causalGraph draws the causal graph of one key. Writes are boxes, with arrows to the writes that
// superseded them. Final siblings have a thick frame, and a lost write is dashed.
type causalGraph struct {
	a      *analysis
	an     harness.Anomaly
	lost   *causalGraphNode
	nodes  []*causalGraphNode // the writes that are drawn, in invocation order
	total  int
	copies []finalStateGroup
	d      svgBuilder
}

// drawCausalGraph returns the causal graph of an anomaly's key and its caption, or nothing if the
// anomaly is about neither the key's writes nor its final state.
func (a *analysis) drawCausalGraph(an harness.Anomaly) (template.HTML, string) {
	g := &causalGraph{a: a, an: an}
	all := g.buildNodes()
	g.total = len(all)
	isInGraph := func(index int) bool {
		c := a.callByLine[index]
		return c != nil && c.inv.Key == an.Key && (c.inv.IsWrite() || isFinalRead(c.inv))
	}
	if g.total == 0 || !slices.ContainsFunc(an.Ops, isInGraph) {
		return "", ""
	}

	g.selectWrites(all)
	g.layout()
	width, height := g.draw()
	caption := fmt.Sprintf("All %s of the key.", FormatCount(g.total, "write", "writes"))
	if len(g.nodes) < g.total {
		caption = fmt.Sprintf("%d of %s of the key: those of the evidence and their nearest neighbours. A dotted "+
			"arrow skips some.", len(g.nodes), FormatCount(g.total, "write", "writes"))
	}
	return g.d.finish(width, height, "graph", "causal graph of key "+an.Key), caption
}

// buildNodes creates a node for each write that may have taken effect. Its predecessors are the
// writes whose values were returned together with its context.
func (g *causalGraph) buildNodes() []*causalGraphNode {
	var all []*causalGraphNode
	byValue := make(map[string]*causalGraphNode)
	tokens := make(map[string][]harness.Sibling)
	lost := g.a.lostWrite(g.an)
	for i := range g.a.calls {
		c := &g.a.calls[i]
		if c.inv.Key != g.an.Key {
			continue
		}
		if len(c.done.Token) > 0 {
			tokens[string(c.done.Token)] = c.done.Siblings
		}
		if !c.inv.IsWrite() || c.outcome() == harness.Fail {
			continue
		}

		n := &causalGraphNode{c: c}
		if lost == c {
			g.lost = n
		}

		all = append(all, n)
		if c.inv.Value != "" {
			byValue[c.inv.Value] = n
		}
	}

	for _, n := range all {
		for _, s := range tokens[string(n.c.inv.Context)] {
			if p := byValue[s.Value]; p != nil && p != n && p.c.inv.Index < n.c.inv.Index {
				n.predecessors = append(n.predecessors, p)
				p.successors = append(p.successors, n)
			}
		}
	}

	g.collectFinalStates(byValue)
	for _, i := range g.an.Ops {
		if c := g.a.callByLine[i]; c != nil && byValue[c.inv.Value] != nil {
			byValue[c.inv.Value].isEvidence = true
		}
	}
	return all
}

// collectFinalStates groups the replicas by the result of their last final read of the key.
func (g *causalGraph) collectFinalStates(byValue map[string]*causalGraphNode) {
	last := make(map[harness.NodeID]call)
	for _, c := range g.a.finalReads {
		if c.inv.Key == g.an.Key && c.outcome() == harness.OK {
			last[c.inv.Node] = c
		}
	}

	groups := make(map[string]*finalStateGroup)
	var order []string
	for _, n := range slices.Sorted(maps.Keys(last)) {
		c := last[n]
		id := cmp.Or(c.done.State, evidence.FormatResponse(*c.done))
		if groups[id] == nil {
			groups[id] = &finalStateGroup{sibs: c.done.Siblings}
			order = append(order, id)
		}
		groups[id].nodes = append(groups[id].nodes, n)
		for _, s := range c.done.Siblings {
			if w := byValue[s.Value]; w != nil && !s.Tombstone {
				w.final = true
			}
		}
	}

	for _, id := range order {
		g.copies = append(g.copies, *groups[id])
	}
}

// selectWrites selects the writes to draw: the anomaly's evidence, the final values, and their
// nearest neighbors.
func (g *causalGraph) selectWrites(all []*causalGraphNode) {
	kept := make(map[*causalGraphNode]bool)
	var near []*causalGraphNode // the selected writes, most important first
	keep := func(n *causalGraphNode) {
		if n != nil && !kept[n] && len(kept) < graphNodesMax {
			kept[n] = true
			near = append(near, n)
		}
	}

	keep(g.lost)
	if g.lost != nil {
		for _, n := range slices.Concat(g.lost.predecessors, g.lost.successors) {
			keep(n)
		}
	}

	for _, n := range all {
		if n.isEvidence {
			keep(n)
		}
	}

	for _, n := range all {
		if n.final {
			keep(n)
		}
	}

	for _, n := range slices.Clone(near) {
		for _, o := range n.predecessors {
			keep(o)
		}
	}

	if len(all) <= graphNodesMax {
		for _, n := range all {
			kept[n] = true
		}
	}

	for _, n := range all {
		if kept[n] {
			g.nodes = append(g.nodes, n)
		}
	}
}

// layout places each write one column to the right of its last drawn predecessor.
func (g *causalGraph) layout() {
	shown := make(map[*causalGraphNode]bool, len(g.nodes))
	rows := make(map[int]int)
	for _, n := range g.nodes { // in invocation order, so predecessors come first
		shown[n] = true
		n.indirect = indirectPredecessors(n, shown)
		n.predecessors = slices.DeleteFunc(n.predecessors, func(p *causalGraphNode) bool { return !shown[p] })
		for _, p := range slices.Concat(n.predecessors, n.indirect) {
			n.depth = max(n.depth, p.depth+1)
		}
		n.row = rows[n.depth]
		rows[n.depth]++
	}
}

// indirectPredecessors returns the drawn predecessors that n reaches only through omitted writes.
// Without edges from them, n would look concurrent with writes that it superseded.
func indirectPredecessors(n *causalGraphNode, shown map[*causalGraphNode]bool) []*causalGraphNode {
	var indirect []*causalGraphNode
	seen := make(map[*causalGraphNode]bool)
	var walk func(*causalGraphNode)
	walk = func(o *causalGraphNode) {
		for _, p := range o.predecessors {
			switch {
			case seen[p]:
			case !shown[p]:
				seen[p] = true
				walk(p)
			case o != n && !slices.Contains(n.predecessors, p):
				seen[p] = true
				indirect = append(indirect, p)
			}
		}
	}
	walk(n)
	return indirect
}

func (n *causalGraphNode) xy() (x, y float64) {
	return 8 + columnWidth*float64(n.depth), 26 + rowHeight*float64(n.row)
}

func (g *causalGraph) draw() (width, height float64) {
	depth, rows := 0, 0
	for _, n := range g.nodes {
		depth, rows = max(depth, n.depth), max(rows, n.row+1)
	}

	right := 8 + columnWidth*float64(depth+1)
	for _, n := range g.nodes {
		x, y := n.xy()
		for _, p := range n.predecessors {
			g.drawEdge(p, x, y+nodeHeight/2, `class="edge" marker-end="url(#arrow)"`)
		}
		for _, p := range n.indirect {
			g.drawEdge(p, x, y+nodeHeight/2, `class="edge far" marker-end="url(#arrow)"`)
		}
	}

	bottom := g.drawFinalStates(right)
	for _, n := range g.nodes {
		g.drawNode(n)
	}
	return right + 226, max(26+rowHeight*float64(rows), bottom) + 8
}

// drawEdge draws a line from a write to a point in a later column. It must not pass behind another
// write, or it would seem to start there. So it follows its own row, or the gap below it, and
// turns just before the target's column.
func (g *causalGraph) drawEdge(from *causalGraphNode, x, y float64, attrs string) {
	const gap = columnWidth - nodeWidth
	left, top := from.xy()
	x1, y1 := left+nodeWidth, top+nodeHeight/2
	if x-x1 < columnWidth { // to the next column
		g.d.path(fmt.Sprintf("M%.1f,%.1f %s", x1, y1, curvePath(x1, y1, x, y)), attrs)
		return
	}

	lane := y1
	if slices.ContainsFunc(g.nodes, func(n *causalGraphNode) bool {
		at, _ := n.xy()
		return n.row == from.row && at > left && at < x
	}) {
		lane = top + (nodeHeight+rowHeight)/2
	}

	g.d.path(fmt.Sprintf("M%.1f,%.1f %s L%.1f,%.1f %s",
		x1, y1, curvePath(x1, y1, x1+gap, lane), x-gap, lane, curvePath(x-gap, lane, x, y)), attrs)
}

// curvePath returns an S-shaped path segment that is horizontal at both ends.
func curvePath(x1, y1, x2, y2 float64) string {
	mid := (x1 + x2) / 2
	return fmt.Sprintf("C%.1f,%.1f %.1f,%.1f %.1f,%.1f", mid, y1, mid, y2, x2, y2)
}

// finalStateTitle names what final reads show. Those of a third-party store may ask a quorum.
func finalStateTitle(p harness.Plan) string {
	if p.ThirdParty() {
		return "final reads through each node"
	}
	return "final state of the replicas"
}

// drawFinalStates draws the last column: the final reads, and the lost write.
func (g *causalGraph) drawFinalStates(x float64) (bottom float64) {
	y := 26.0
	heading := "writes, in causal order"
	if x < 280 { // with one column, the long heading would overlap the next
		heading = "writes"
	}

	g.d.text(8, 14, `class="small soft"`, heading)
	g.d.text(x, 14, `class="small soft"`, finalStateTitle(g.a.res.Plan))
	if len(g.copies) == 0 {
		g.d.text(x, y+16, `class="small"`, "(no final reads)")
	}

	for _, s := range g.copies {
		h := 26 + 17*float64(max(len(s.sibs), 1))
		for _, n := range g.nodes {
			if slices.ContainsFunc(s.sibs, func(b harness.Sibling) bool {
				return !b.Tombstone && b.Value == n.c.inv.Value
			}) {
				g.drawEdge(n, x, y+h/2, `class="edge end" marker-end="url(#arrow)"`)
			}
		}

		g.d.rect(x, y, 210, h, 5, `class="copies"`)
		g.d.text(x+10, y+17, `class="small bold"`, nodeList(s.nodes))
		if len(s.sibs) == 0 {
			g.d.text(x+10, y+34, `class="small"`, "nothing")
		}

		for i, b := range s.sibs {
			g.d.text(x+10, y+34+17*float64(i),
				`class="small"`, plaintext.Truncate(siblingText(b.Tombstone, b.Value), 30))
		}
		y += h + 12
	}

	if g.lost != nil {
		g.drawEdge(g.lost, x, y+20, `class="edge lost"`)
		g.d.rect(x, y, 210, 40, 5, `class="copies lost"`)
		g.d.text(x+10, y+17, `class="small bold"`, "missing")
		g.d.text(x+10, y+33,
			`class="small"`, plaintext.Truncate(siblingText(g.lost.c.inv.F == harness.Delete, g.lost.c.inv.Value), 30))
		y += 52
	}
	return y
}

// siblingText formats a sibling for the column of final states.
func siblingText(tombstone bool, value string) string {
	if tombstone {
		return "deleted"
	}
	return valueText(value)
}

// writeNodeTitle labels a write with its action and its value. The final states list only values.
func writeNodeTitle(op harness.Op) string {
	if op.Action == "" || op.Value == "" {
		return story.Title(op)
	}
	return story.Title(op) + ": " + evidence.ValueLabel(op.Value)
}

func (g *causalGraph) drawNode(n *causalGraphNode) {
	x, y := n.xy()
	class := []string{"node", string(n.c.outcome())}
	if n.final {
		class = append(class, "final")
	}
	if n.isEvidence {
		class = append(class, "proof")
	}
	if n == g.lost {
		class = append(class, "lost")
	}

	g.d.openGroup(strings.Join(class, " "), callTooltip(*n.c), fmt.Sprintf("#op-%d", n.c.inv.Index))
	g.d.rect(x, y, nodeWidth, nodeHeight, 5, `class="box"`)
	g.d.text(x+9, y+16, `class="small bold"`, plaintext.Truncate(writeNodeTitle(*n.c.inv), 19))
	by := fmt.Sprintf("#%d client %d, %s", n.c.inv.Index, n.c.inv.Process, n.c.inv.Node)
	g.d.text(x+9, y+31, `class="small soft"`, plaintext.Truncate(by, 20))
	g.d.closeGroup(true)
}
