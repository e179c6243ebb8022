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
	// If the request never completed, done is a synthetic indeterminate completion.
	inv, done harness.Op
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

// A model decides which requests of a run the store must serve.
type model struct {
	plan     harness.Plan
	timeline *timeline.Timeline
	owners   map[string][]harness.NodeID // by key; nil if the membership changed
	// For each context, the latest response so far that returned it.
	issued map[string]issuedContext
	// For each disk fault, the time of the first failed write, which may have revealed the fault.
	firstFailures map[string]time.Duration
	whileHealthy  map[harness.NodeID]*healthyOutcomes
	opened        map[int]time.Duration // by process: when its first request began

	seen, owed, unserved int
}

// An issuedContext describes the response that returned a context.
type issuedContext struct {
	key  string
	node harness.NodeID
	from time.Duration // when the request was invoked
	till time.Duration // when the response arrived
}

// healthyOutcomes counts the outcomes of the requests to a node while no fault was active.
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
		return w.Fault.Does(harness.ChangesMembers)
	}) {
		m.owners = nil // the final owners may differ from those during the run
	}
	return m
}

// noteFirstFailure records the first failed write after each disk fault began. Until that write,
// no node can have detected the fault.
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

// optionsOf returns a request's own options, or else those of the plan.
func (m *model) optionsOf(op harness.Op) harness.Request {
	if op.Request != nil {
		return *op.Request
	}
	return harness.Request{Read: m.plan.Read, Write: m.plan.Write}
}

// need returns a request's quorum size, and whether only owners count. The size is 0 if it is left
// to the store's default, or if the request has further conditions.
func (m *model) need(op harness.Op) (need int, strict bool) {
	r, w := m.optionsOf(op).Read, m.optionsOf(op).Write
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

// mustServe reports whether a request can reach its quorum, and so must succeed.
func (m *model) mustServe(op harness.Op, at *timeline.Reach) bool {
	need, strict := m.need(op)
	if need == 0 || !strict {
		return need > 0 && at.MustServe(op.Node, need, op.IsWrite())
	}
	owners := m.owners[op.Key]
	if !op.IsWrite() && m.optionsOf(op).Read.Repair == "blocking" {
		// The repaired replicas must intersect every later read quorum.
		need = max(need, len(owners)-need+1)
	}
	return at.OwnersMustServe(op.Node, owners, need, op.IsWrite())
}

// check applies all rules to one request.
func (m *model) check(r request, c *finding.Collector) {
	m.seen++
	if _, known := m.opened[r.inv.Process]; !known {
		m.opened[r.inv.Process] = r.inv.Time
	}
	if r.done.GivenUp {
		return
	}
	defer m.noteContext(r)
	if r.done.Blamed && m.blameless(r) {
		c.Add(Blamed, r.inv.Index, func() harness.Anomaly { return m.explainBlamed(r) })
	}
	if m.plan.Store.RequestsMax > 0 {
		return // any node may have shed the request, and the history does not record load
	}
	need, strict := m.need(r.inv)
	at := m.timeline.During(r.inv.Time, r.done.Time)
	if m.misrouted(r) {
		c.Add(Misrouted, r.inv.Index, func() harness.Anomaly { return m.explainMisrouted(r) })
	}
	if how := m.detour(r, at); how != "" {
		c.Add(Detour, r.inv.Index, func() harness.Anomaly { return m.explainDetour(r, how) })
	}
	if m.plan.Store.Routed && at != m.timeline.Healthy {
		return // the client may have contacted a node other than the recorded one
	}
	owners := m.owners[r.inv.Key]
	if strict && r.done.Kind == harness.OK && need > 0 && len(owners) > 0 {
		if most := at.MostOwners(r.inv.Node, owners); most < need {
			c.Add(AckedShort, most-need, func() harness.Anomaly {
				return m.explainShort(r, owners, most, need)
			})
		}
	}
	if at.Uncertain || m.optionsOf(r.inv).MayBeFull || !m.decidable(r, at) {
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
		c.Add(Unavailable, r.inv.Index, func() harness.Anomaly { return m.explainUnserved(r, at) })
	}
}

// blameless reports whether the store had no valid reason to reject the request as invalid or to
// report corruption: the context belongs to the key, and no disk fault has begun. Some workloads
// mix up contexts on purpose.
func (m *model) blameless(r request) bool {
	if of, known := m.issued[string(r.inv.Context)]; len(r.inv.Context) > 0 &&
		(!known || of.key != r.inv.Key) {
		return false
	}
	return !slices.ContainsFunc(m.timeline.Windows, func(w timeline.Window) bool {
		return w.Fault.Disk != nil && w.From <= r.done.Time
	})
}

// learnsLayout is how long a client with client-side routing may use an old layout. It fetches the
// layout every ten seconds (section 6.4 of the paper).
const learnsLayout = 12 * time.Second

// misrouted reports whether a client with client-side routing sent a write to the wrong node,
// although it had time to learn the layout and no fault was active.
func (m *model) misrouted(r request) bool {
	knows := learnsLayout
	if harness.Simulated(m.plan.World) { // it fetches the layout during its first request
		knows = m.opened[r.inv.Process] + calmTakes
	}
	return m.plan.Store.Routed && r.done.Meta != nil && r.done.Meta.Forwarded &&
		// With a smaller N, the client may pick a non-owner.
		r.inv.Time >= knows && m.optionsOf(r.inv).Write.N == 0 &&
		m.timeline.FaultFree(r.inv.Time-learnsLayout, r.done.Time)
}

// decidable reports whether the store can be held responsible for a request's outcome: the nodes
// had time to detect the last change, and there was no reason to reject the request's context.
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

// mustSatisfy reports whether the nodes that a session's read can reach must have all that the
// session has seen. They must if the session's last response came from one of them, and they have
// been an isolated group since before that request. Such a read asks every node that may respond,
// so it needs no time for failure detection.
func (m *model) mustSatisfy(r request, of issuedContext, at *timeline.Reach) bool {
	return m.owners != nil && len(at.ReadOnly) == 0 && of.till <= r.inv.Time &&
		m.timeline.Unchanged(
			of.from,
			r.done.Time,
			0,
		) && at.Isolated(r.inv.Node) && at.Hears(r.inv.Node,
		of.node)
}

// noteContext records the context that a response returned.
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

// excused reports whether a failed write may have been the one that revealed an unwritable disk.
func (m *model) excused(r request, at *timeline.Reach) bool {
	return r.inv.IsWrite() && len(at.ReadOnly) > 0 && slices.ContainsFunc(m.timeline.Windows,
		func(w timeline.Window) bool {
			first, ok := m.firstFailures[w.Fault.ID]
			return ok && w.Fault.Disk != nil && w.From <= r.inv.Time && r.inv.Time <= first
		})
}

// noteOutcome counts the outcome of a request made while no fault was active.
func (m *model) noteOutcome(r request) {
	it := m.whileHealthy[r.inv.Node]
	if it == nil {
		it = new(healthyOutcomes)
		m.whileHealthy[r.inv.Node] = it
	}
	it.add(r.done.Kind)
}

// A node is out of service if it got at least requestsMin requests and failed them all, while the
// other nodes served at least the fraction servesMin of theirs.
const (
	requestsMin = 20
	servesMin   = 0.5
)

// findOutOfService reports nodes that served no request while no fault was active and the other
// nodes worked.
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
				"Without any fault, %s failed all %d of its requests, "+
					"while the other nodes served %d of %d.",
				n,
				it.total(),
				others.ok,
				others.total(),
			)}}
		})
	}
}

func (m *model) explainUnserved(r request, at *timeline.Reach) harness.Anomaly {
	why := "No fault was active"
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

func (m *model) explainBlamed(r request) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, was rejected at %s as invalid: %s.",
			story.Subject(r.inv), r.inv.Key, story.Time(r.inv.Time), ended(r.done.Time),
			r.done.Error),
		"Nothing was wrong with it, and no disk had a fault before.",
	}
	return out
}

func (m *model) explainMisrouted(r request) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, was sent to a node that forwarded it to %s.",
			story.Subject(r.inv), r.inv.Key, story.Time(r.inv.Time), r.done.Meta.Coordinator),
		fmt.Sprintf(
			"Its client uses client-side routing, and in the last %v there was no fault "+
				"and no change: it uses an outdated layout.",
			learnsLayout,
		),
	}
	return out
}

func (m *model) explainShort(r request, owners []harness.NodeID, most, need int) harness.Anomaly {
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

// ended formats the completion time of a request.
func ended(at time.Duration) string {
	if at == timeline.Forever {
		return "no time"
	}
	return story.Time(at)
}
