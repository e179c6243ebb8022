package availability

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
	"cartwheel/harness/history"
)

// A request is one operation of a client.
type request struct {
	inv, done harness.Op // without a completion, done is indeterminate and never ended
}

func newRequest(h []harness.Op, p history.Pair) request {
	r := request{inv: h[p.Invoke], done: harness.Op{
		Kind: harness.Info, Time: timeline.Forever,
		GivenUp: true,
	}}
	if p.Completion >= 0 {
		r.done = h[p.Completion]
	}
	return r
}

// A model is what a store owes to the clients of one run.
type model struct {
	plan     harness.Plan
	timeline *timeline.Timeline
	owners   map[string][]harness.NodeID // by key; nil if members have changed
	// by context: the last answer so far that gave it
	issued map[string]issuedContext
	// by fault of a disk: when the first write failed that may have discovered it
	firstFailures map[string]time.Duration
	whileHealthy  map[harness.NodeID]*healthyOutcomes
	opened        map[int]time.Duration // by process: when its first request began

	seen, owed, unserved int
}

// An issuedContext is the answer that gave a client a context.
type issuedContext struct {
	key  string
	node harness.NodeID
	from time.Duration // when its request was called
	till time.Duration // when it came
}

// healthyOutcomes count how requests to a node ended while there was no fault.
type healthyOutcomes struct{ outcomes }

func newModel(p harness.Plan, h []harness.Op) *model {
	nodes := p.Nodes
	if len(nodes) == 0 {
		nodes = timeline.InitialNodes(h)
	}
	m := &model{
		plan: p, timeline: timeline.New(nodes, h), owners: map[string][]harness.NodeID{},
		issued:        map[string]issuedContext{},
		firstFailures: map[string]time.Duration{},
		whileHealthy:  map[harness.NodeID]*healthyOutcomes{},
		opened:        map[int]time.Duration{},
	}
	for _, op := range h {
		switch {
		case op.Kind == harness.Invoke:
		case op.F == harness.ReplicaRead && !slices.Contains(m.owners[op.Key], op.Node):
			m.owners[op.Key] = append(m.owners[op.Key], op.Node)
		}
		m.noteFirstFailure(op)
	}
	if slices.ContainsFunc(m.timeline.Windows, func(w timeline.Window) bool {
		return w.Fault.Kind == "membership"
	}) {
		m.owners = nil // those of the end need not be those of the time
	}
	return m
}

// noteFirstFailure notes the first write that failed while a disk took no writes. Before it, no
// node can know of the fault.
func (m *model) noteFirstFailure(op harness.Op) {
	if !op.IsWrite() || op.Process < 0 || op.Kind == harness.Invoke || op.Kind == harness.OK {
		return
	}
	for _, w := range m.timeline.Windows {
		if w.Fault.Disk == nil || op.Time < w.From {
			continue
		}
		if at, ok := m.firstFailures[w.Fault.ID]; !ok || op.Time < at {
			m.firstFailures[w.Fault.ID] = op.Time
		}
	}
}

// asked returns the options of a request.
func (m *model) asked(op harness.Op) harness.Request {
	if op.Request != nil {
		return *op.Request
	}
	return harness.Request{Read: m.plan.Read, Write: m.plan.Write}
}

// need returns how many nodes a request asks for, and whether only owners count. It is 0 if the
// store decides that, or if the request has further conditions.
func (m *model) need(op harness.Op) (need int, strict bool) {
	r, w := m.asked(op).Read, m.asked(op).Write
	if op.IsWrite() {
		if w.N != 0 || w.PW != 0 || w.DW != 0 || w.NodeConfirms != 0 ||
			m.plan.Store.HintBytes != 0 {
			return 0, w.Strict
		}
		return w.W, w.Strict
	}
	if r.N != 0 || r.PR != 0 || r.NodeConfirms != 0 || r.NotFound != "" ||
		r.Repair == "blocking" && !r.Strict {
		return 0, r.Strict
	}
	return r.R, r.Strict
}

// mustServe reports whether a request reaches all the nodes that it needs.
func (m *model) mustServe(op harness.Op, at *timeline.Reach) bool {
	need, strict := m.need(op)
	if need == 0 || !strict {
		return need > 0 && at.MustServe(op.Node, need, op.IsWrite())
	}
	owners := m.owners[op.Key]
	if !op.IsWrite() && m.asked(op).Read.Repair == "blocking" {
		need = max(need, len(owners)-need+1) // every later read must meet one that has the result
	}
	return at.OwnersMustServe(op.Node, owners, need, op.IsWrite())
}

// judge looks at one request.
func (m *model) judge(r request, c *finding.Collector) {
	m.seen++
	if _, known := m.opened[r.inv.Process]; !known {
		m.opened[r.inv.Process] = r.inv.Time
	}
	if r.done.GivenUp {
		return
	}
	defer m.noteContext(r)
	if r.done.Blamed && m.blameless(r) {
		c.Add(Blamed, r.inv.Index, func() harness.Anomaly { return m.tellBlamed(r) })
	}
	if m.plan.Store.RequestsMax > 0 {
		return // any node may have refused it, and the history does not tell how busy they were
	}
	need, strict := m.need(r.inv)
	at := m.timeline.During(r.inv.Time, r.done.Time)
	if m.misrouted(r) {
		c.Add(Misrouted, r.inv.Index, func() harness.Anomaly { return m.tellMisrouted(r) })
	}
	if how := m.detour(r, at); how != "" {
		c.Add(Detour, r.inv.Index, func() harness.Anomaly { return m.tellDetour(r, how) })
	}
	if m.plan.Store.Routed && at != m.timeline.Healthy {
		return // it need not have asked the node that it names
	}
	owners := m.owners[r.inv.Key]
	if strict && r.done.Kind == harness.OK && need > 0 && len(owners) > 0 {
		if most := at.MostOwners(r.inv.Node, owners); most < need {
			c.Add(AckedShort, most-need, func() harness.Anomaly {
				return m.tellShort(r, owners, most, need)
			})
		}
	}
	if at.Uncertain || m.asked(r.inv).MayBeFull || !m.decidable(r, at) {
		return
	}
	if at == m.timeline.Healthy {
		m.noteOutcome(r)
	} else if !m.mustServe(r.inv, at) {
		return
	}
	m.owed++
	if r.done.Kind == harness.OK || m.excused(r, at) {
		return
	}
	m.unserved++
	if harness.Simulated(m.plan.World) {
		c.Add(Unavailable, r.inv.Index, func() harness.Anomaly { return m.tellUnserved(r, at) })
	}
}

// blameless reports whether neither the client nor a disk can be the cause of an error that calls
// something wrong. Some workloads mix contexts up on purpose.
func (m *model) blameless(r request) bool {
	if of, known := m.issued[string(r.inv.Context)]; len(r.inv.Context) > 0 &&
		(!known || of.key != r.inv.Key) {
		return false
	}
	return !slices.ContainsFunc(m.timeline.Windows, func(w timeline.Window) bool {
		return w.Fault.Disk != nil && w.From <= r.done.Time
	})
}

// learnsLayout is how long a client that routes may use an old layout. It fetches the layout every
// ten seconds (section 6.4 of the paper).
const learnsLayout = 12 * time.Second

// misrouted reports whether a client that routes sent its write to a wrong node, although it had
// the time to learn the layout and no fault kept it from the right node.
func (m *model) misrouted(r request) bool {
	knows := learnsLayout
	if harness.Simulated(m.plan.World) { // it asks for the layout beside its first request
		knows = m.opened[r.inv.Process] + calmTakes
	}
	return m.plan.Store.Routed && r.done.Meta != nil && r.done.Meta.Forwarded &&
		r.inv.Time >= knows && m.asked(r.inv).Write.N == 0 && // a client routes to any owner
		m.timeline.FaultFree(r.inv.Time-learnsLayout, r.done.Time)
}

// decidable reports whether the outcome of a request says something of the store: the nodes had the
// time to notice the last change, and the store had no reason to refuse the request's context.
func (m *model) decidable(r request, at *timeline.Reach) bool {
	if len(r.inv.Context) == 0 {
		return m.timeline.Stable(r.inv.Time, r.done.Time)
	}
	of, known := m.issued[string(r.inv.Context)]
	switch {
	case !known || of.key != r.inv.Key:
		return false
	case r.inv.IsWrite():
		return m.timeline.Stable(r.inv.Time, r.done.Time)
	}
	return m.mustSatisfy(r, of, at)
}

// mustSatisfy reports whether the nodes that a session's read reaches must be able to show what
// the session has seen. That is so if the session's last answer came from one of them, and they
// have heard only each other since before that answer's request: then all that the answer showed
// is still among them. Such a read asks every node that may answer, so it need not wait until the
// nodes have noticed who is silent.
func (m *model) mustSatisfy(r request, of issuedContext, at *timeline.Reach) bool {
	return m.owners != nil && len(at.ReadOnly) == 0 && of.till <= r.inv.Time &&
		m.timeline.Unchanged(
			of.from,
			r.done.Time,
			0,
		) && at.Isolated(r.inv.Node) && at.Hears(r.inv.Node,
		of.node)
}

// noteContext notes the context that an answer gave.
func (m *model) noteContext(r request) {
	if r.done.Kind == harness.OK && len(r.done.Token) > 0 {
		m.issued[string(r.done.Token)] = issuedContext{
			r.inv.Key,
			r.inv.Node,
			r.inv.Time,
			r.done.Time,
		}
	}
}

// excused reports whether a write may have been the one that discovered that a disk takes no
// writes.
func (m *model) excused(r request, at *timeline.Reach) bool {
	return r.inv.IsWrite() && len(at.ReadOnly) > 0 && slices.ContainsFunc(m.timeline.Windows,
		func(w timeline.Window) bool {
			first, ok := m.firstFailures[w.Fault.ID]
			return ok && w.Fault.Disk != nil && w.From <= r.inv.Time && r.inv.Time <= first
		})
}

// noteOutcome counts how a request ended while there was no fault.
func (m *model) noteOutcome(r request) {
	it := m.whileHealthy[r.inv.Node]
	if it == nil {
		it = new(healthyOutcomes)
		m.whileHealthy[r.inv.Node] = it
	}
	it.add(r.done.Kind)
}

// A node is out of service if at least requestsMin requests to it all failed, while the other nodes
// served at least the share servesMin of theirs.
const (
	requestsMin = 20
	servesMin   = 0.5
)

// findOutOfService looks for nodes that serve nothing while there is no fault and the others serve.
func (m *model) findOutOfService(c *finding.Collector) {
	for _, n := range slices.Sorted(maps.Keys(m.whileHealthy)) {
		var others outcomes
		for other, it := range m.whileHealthy {
			if other != n {
				others.ok, others.fail, others.info = others.ok+it.ok, others.fail+it.fail,
					others.info+it.info
			}
		}
		it := m.whileHealthy[n]
		if it.ok > 0 || it.total() < requestsMin || others.total() < requestsMin ||
			others.share() < servesMin {
			continue
		}
		c.Add(OutOfService, -it.total(), func() harness.Anomaly {
			return harness.Anomaly{Element: string(n), Ops: []int{}, Story: []string{fmt.Sprintf(
				"While all was well %s failed each of %d requests, of which the other nodes served %d of %d.",
				n,
				it.total(),
				others.ok,
				others.total(),
			)}}
		})
	}
}

func (m *model) tellUnserved(r request, at *timeline.Reach) harness.Anomaly {
	why := "All was well"
	if in := m.timeline.InForce(r.inv.Time); at != m.timeline.Healthy {
		why = fmt.Sprintf("The active faults were %s, which left %s in reach", strings.Join(in, ", "),
			story.Nodes(at.HeardBy(r.inv.Node)))
	}
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s was called at %s and ended at %s: %s.", story.Subject(r.inv),
			r.inv.Key, story.Time(r.inv.Time), ended(r.done.Time), cmp.Or(r.done.Error,
				string(r.done.Kind))),
		why + ", and nothing had changed for some seconds: it had to be served.",
	}
	if s := story.Replies(r.done.Meta); s != "" {
		out.Story = append(out.Story, "The store reported: "+s+".")
	}
	return out
}

func (m *model) tellBlamed(r request) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, was refused at %s as wrong: %s.",
			story.Subject(r.inv), r.inv.Key, story.Time(r.inv.Time), ended(r.done.Time),
			r.done.Error),
		"Nothing was wrong with it, and no disk had a fault before.",
	}
	return out
}

func (m *model) tellMisrouted(r request) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, was sent to a node that forwarded it to %s.",
			story.Subject(r.inv), r.inv.Key, story.Time(r.inv.Time), r.done.Meta.Coordinator),
		fmt.Sprintf(
			"Its client routes by itself, and in the last %v there was no fault and no change: "+
				"it goes by an outdated layout.",
			learnsLayout,
		),
	}
	return out
}

func (m *model) tellShort(r request, owners []harness.NodeID, most, need int) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, was acknowledged at %s as a strict quorum of %d.",
			story.Subject(r.inv), r.inv.Key, story.Time(r.inv.Time), story.Time(r.done.Time), need),
		fmt.Sprintf("Owners are %s, of which %d at most could be reached; the active faults were %s.",
			story.Nodes(owners), most, strings.Join(m.timeline.InForce(r.inv.Time), ", ")),
	}
	return out
}

func (m *model) anomaly(r request) harness.Anomaly {
	a := harness.Anomaly{Key: r.inv.Key, Element: story.Element(r.inv), Ops: []int{r.inv.Index}}
	if r.done.Time < timeline.Forever {
		a.Ops = append(a.Ops, r.done.Index)
	}
	return a
}

// ended tells when something ended.
func ended(at time.Duration) string {
	if at == timeline.Forever {
		return "no time"
	}
	return story.Time(at)
}
