package report

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// Limits of a Lamport diagram.
const (
	messagesMax           = 240 // messages of the evidence, and those that carry the key's versions
	otherMessagesMax      = 60  // additional messages of other operations
	backgroundMessagesMax = 160 // pings and digests, hidden until a checkbox is ticked
	lamportTimeAfterFocus = 30 * time.Millisecond
)

// A lamportDiagram is a Lamport diagram of the messages around the first anomaly. Time runs down,
// each client and node has a lane, and each message is an arrow.
type lamportDiagram struct {
	a            *analysis
	focus        trace.Focus
	evidence     map[int]bool // invocations that are the anomaly's evidence
	linked       map[int]bool // invocations that have a row on the page
	values       map[string]string
	ops          []call
	arrows       []messageArrow
	events       []trace.Line
	bands        []faultWindow
	omitted      int              // messages about the key that are not drawn
	calls        map[string]*call // the operation of each client RPC, by call ID
	evidenceRPCs map[string]bool  // IDs of the RPCs made for an operation of the evidence

	clients []int // threads
	nodes   []harness.NodeID
	stops   []axisPoint
	width   float64
	bottom  float64
	d       svgBuilder
}

// A messageArrow is a message in the diagram.
type messageArrow struct {
	trace.Line
	op    *call // for a client's message: its operation
	label string
	noise bool
}

// A lamportView is the template's data for the diagram.
type lamportView struct {
	Title, Why string
	Head, Body template.HTML
	Legend     []messageKindToggle
	Omitted    string // a note on what was omitted
	Anomaly    bool
}

// A messageKindToggle is a kind of message with its checkbox.
type messageKindToggle struct {
	Class, Label string
	Count        int
	Shown        bool
}

// messageKinds are the kinds of messages as the legend lists them.
var messageKinds = []struct{ what, class, label string }{
	{trace.Client, "client", "client request"},
	{trace.Forward, "client", ""},
	{trace.Replicate, "replicate", "replication"},
	{trace.Hint, "hint", "hint to a fallback node"},
	{trace.HandOff, "handoff", "hand-off"},
	{trace.Read, "read", "replica read"},
	{trace.Repair, "repair", "read repair"},
	{trace.AntiEntropy, "entropy", "anti-entropy"},
	{trace.Ping, "noise", "pings, digests"},
	{trace.Inspect, "noise", ""},
}

// drawLamportDiagram draws the messages around the first anomaly or, in a run without one, around a
// hinted write. It returns nil if there is no trace or nothing to draw.
func (a *analysis) drawLamportDiagram(lines []trace.Line, linked map[int]bool) *lamportView {
	focus, ok := trace.FocusOf(a.res, a.ops, lines)
	if !ok {
		return nil
	}

	l := newLamportDiagram(a, focus, linked)
	l.selectItemsToDraw(lines)
	if len(l.arrows) == 0 {
		return nil
	}

	l.assignLanes()
	l.layOutTimeAxis()
	v := &lamportView{
		Title: "Messages around the first anomaly", Why: focus.Why, Anomaly: len(l.evidence) > 0,
		Legend: l.legend(), Omitted: l.omissionNote(lines),
	}
	if !v.Anomaly {
		v.Title = "Messages between nodes"
	}

	v.Head, v.Body = l.drawLaneHeaders(), l.draw()
	return v
}

func newLamportDiagram(a *analysis, focus trace.Focus, linked map[int]bool) *lamportDiagram {
	return &lamportDiagram{
		a:            a,
		focus:        focus,
		linked:       linked,
		evidence:     map[int]bool{},
		values:       map[string]string{},
		calls:        map[string]*call{},
		evidenceRPCs: map[string]bool{},
	}
}

// selectItemsToDraw selects the operations, messages, events and faults to draw.
func (l *lamportDiagram) selectItemsToDraw(lines []trace.Line) {
	for _, f := range l.a.res.Findings {
		for _, an := range f.Anomalies {
			if f.Verdict == harness.Invalid && len(l.evidence) == 0 {
				for _, i := range l.a.evidenceInvocations(an) {
					l.evidence[i] = true
				}
			}
		}
	}

	for _, op := range l.a.ops {
		for _, s := range op.Siblings {
			if s.Write != "" && s.Value != "" {
				l.values[s.Write] = s.Value
			}
		}
	}

	from, to := l.focus.Start, l.focus.Stop+lamportTimeAfterFocus
	for _, c := range l.a.calls {
		if c.inv.Key == l.focus.Key && c.overlaps(from, l.focus.Stop) {
			l.ops = append(l.ops, c)
		}
	}

	for i := range l.ops {
		to = max(to, min(l.ops[i].end, l.focus.Stop+time.Second))
	}

	var noise, near []messageArrow
	after := map[string]bool{} // RPCs that start after the diagram's end
	for _, m := range lines {
		switch {
		case m.Event == trace.Omitted, m.Time > to:
		case m.Event != trace.Message: // keep earlier events too: a node may already be dead
			l.events = append(l.events, m)
		case m.Ended < from:
		case after[m.Call], m.Kind == trace.Request && m.Time > l.focus.Stop:
			after[m.Call] = true
		case m.Key == l.focus.Key && m.What != trace.Inspect:
			near = append(near, l.newArrow(m))
		case m.Key == "" && len(noise) < backgroundMessagesMax && m.Time >= from && m.Ended <= to:
			noise = append(noise, messageArrow{Line: m, noise: true})
		}
	}

	l.selectArrows(near)
	l.arrows = append(l.arrows, noise...)
	l.dropOpsWithoutArrows()
	for _, w := range l.a.windows {
		if w.Injected && w.Start <= to && w.Stop >= from {
			l.bands = append(l.bands, w)
		}
	}
}

// newArrow builds the arrow for a message, with its label and, for a client's message, its
// operation.
func (l *lamportDiagram) newArrow(m trace.Line) messageArrow {
	r := messageArrow{Line: m, label: l.messageLabel(m)}
	if m.What != trace.Client {
		return r
	}

	if m.Kind == trace.Request && l.calls[m.Call] == nil {
		for i := range l.ops {
			c := &l.ops[i]
			// If several match, take the latest: a client sends its request at once.
			if c.inv.Node == m.To && strings.EqualFold(c.inv.F, m.Method) && c.inv.Time <= m.Time && m.Time <= c.end {
				l.calls[m.Call] = c
			}
		}
	}

	r.op = l.calls[m.Call]
	return r
}

// selectArrows selects as many messages as fit, by priority: those of the evidence, those that
// repair or hand off the key, other writes, and other reads.
func (l *lamportDiagram) selectArrows(near []messageArrow) {
	rank := func(r messageArrow) int {
		switch {
		case len(l.evidence) == 0 || l.isEvidence(r):
			return 0
		case r.Method == "ReplicaMerge" && r.What != trace.Replicate:
			return 1
		case r.What == trace.Replicate, r.What == trace.Forward, r.Method == "Put", r.Method == "Delete":
			return 2
		}
		return 3
	}

	ranks := make(map[string]int, len(near)) // by call ID and kind of message
	name := func(r messageArrow) string { return r.Call + r.Kind }
	for _, r := range near {
		ranks[name(r)] = rank(r)
	}

	slices.SortStableFunc(near, func(x, y messageArrow) int { return ranks[name(x)] - ranks[name(y)] })
	room := [4]int{messagesMax, messagesMax, otherMessagesMax, otherMessagesMax}
	n := map[int]int{}
	for _, r := range near {
		n[ranks[name(r)]]++
	}

	// Draw all of the other writes or reads, or none. A subset would be misleading.
	for i, fits := 0, 0; i < len(room); i++ {
		if fits += n[i]; i >= 2 && fits > max(room[i], n[0]+n[1]+otherMessagesMax) {
			room[i] = 0
		}
	}

	drawn := near[:0]
	for _, r := range near {
		if room[ranks[name(r)]] > 0 && len(drawn) < messagesMax {
			drawn = append(drawn, r)
		} else {
			l.omitted++
		}
	}

	near = drawn
	slices.SortStableFunc(near, func(x, y messageArrow) int { return cmp.Compare(x.Time, y.Time) })
	l.arrows = near
}

// isEvidence reports whether a message belongs to an operation of the evidence: it is the client's
// request, a request that the coordinator made for it, or a response to either. It must be called
// for a request before its response.
func (l *lamportDiagram) isEvidence(r messageArrow) bool {
	if r.op != nil {
		return l.evidence[r.op.inv.Index]
	}
	if r.Kind != trace.Request {
		return l.evidenceRPCs[r.Call]
	}

	for i := range l.ops {
		c := &l.ops[i]
		if !l.evidence[c.inv.Index] || r.Time < c.inv.Time || r.Time > c.end {
			continue
		}
		served := r.From == c.inv.Node || c.done.Meta != nil && r.From == c.done.Meta.Coordinator
		forWrite := r.What == trace.Replicate || r.What == trace.Hint || r.What == trace.Forward
		if served && (c.inv.IsWrite() && forWrite || !c.inv.IsWrite() && r.What == trace.Read) {
			l.evidenceRPCs[r.Call] = true
			return true
		}
	}
	return false
}

// dropOpsWithoutArrows removes the operations that have no drawn message, unless they are evidence.
func (l *lamportDiagram) dropOpsWithoutArrows() {
	drawn := map[int]bool{}
	for _, r := range l.arrows {
		if r.op != nil {
			drawn[r.op.inv.Index] = true
		}
	}
	kept := make([]call, 0, len(l.ops))
	for _, c := range l.ops { // a new slice: arrows point into the old one
		if drawn[c.inv.Index] || l.evidence[c.inv.Index] {
			kept = append(kept, c)
		}
	}
	l.ops = kept
}

// messageLabel names what a message carries, in a few characters.
func (l *lamportDiagram) messageLabel(m trace.Line) string {
	if m.Kind != trace.Request {
		switch {
		case m.Kind == trace.Cancel:
			return "cancel"
		case m.Error != "":
			code, _, _ := strings.Cut(m.Error, ":")
			return strings.ToLower(code)
		case m.Method == "Get", m.Method == "ReplicaGet":
			return l.formatVersions(m.Versions)
		case m.What == trace.Client:
			return "ok"
		}
		return ""
	}

	what := l.formatVersions(m.Versions)
	switch m.What {
	case trace.Hint:
		return what + " for " + string(m.For)
	case trace.Read:
		return "?"
	case trace.Client, trace.Forward:
		return strings.TrimSpace(
			strings.ToLower(m.Method) + " " + map[bool]string{true: what}[m.Method != "Get" && m.Method != "Delete"])
	}

	if m.Method == "ReplicaGet" {
		return "?"
	}
	return what
}

// formatVersions formats versions by their values, and abbreviates a long list.
func (l *lamportDiagram) formatVersions(vs []harness.Sibling) string {
	const shown = 3
	known := slices.Clone(vs)
	for i, v := range known {
		if v.Value == "" && !v.Tombstone {
			known[i].Value = cmp.Or(l.values[v.Write], "…")
		}
	}
	if len(known) > shown {
		return plaintext.Truncate(evidence.FormatSiblings(known[:shown-1]), 20) + fmt.Sprintf(" +%d", len(known)-shown+1)
	}
	return plaintext.Truncate(evidence.FormatSiblings(known), 22)
}

// omissionNote returns a note on the messages that are not drawn, and on a truncated trace file.
func (l *lamportDiagram) omissionNote(lines []trace.Line) string {
	var b strings.Builder
	if l.omitted > 0 {
		more := FormatCount(l.omitted, "more message about this key is", "more messages about this key are")
		fmt.Fprintf(&b, "%s not drawn. ", more)
	}
	for _, m := range lines {
		if m.Event == trace.Omitted {
			fmt.Fprintf(&b, "The file is truncated: %s. ", m.Detail)
		}
	}
	return strings.TrimSpace(b.String())
}

func (l *lamportDiagram) legend() []messageKindToggle {
	var out []messageKindToggle
	add := func(class, label string, n int) {
		for i := range out {
			if out[i].Class == class {
				out[i].Count += n
				return
			}
		}
		out = append(out, messageKindToggle{Class: class, Label: label, Count: n, Shown: class != "noise"})
	}

	for _, f := range messageKinds {
		n := 0
		for _, r := range l.arrows {
			if r.class() == f.class && r.What == f.what {
				n++
			}
		}
		add(f.class, f.label, n)
	}

	for _, r := range l.arrows {
		if r.noise && r.What == trace.AntiEntropy {
			add("noise", "", 1)
		}
	}
	return slices.DeleteFunc(out, func(e messageKindToggle) bool { return e.Count == 0 })
}

func (r messageArrow) class() string {
	if r.noise {
		return "noise"
	}
	for _, f := range messageKinds {
		if f.what == r.What {
			return f.class
		}
	}
	return "noise"
}
