package availability

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// An availabilityModel decides which requests of a run the store must serve.
type availabilityModel struct {
	plan     harness.Plan
	timeline *timeline.Timeline
	owners   map[string][]harness.NodeID // by key of the batch; nil if the membership changed
	// For each context of the batch, the latest response so far that returned it.
	issuedContexts map[keyContext]issuedContext
	// For each disk fault, the time of the first failed write, which may have revealed the fault.
	firstFailedWriteAt map[string]time.Duration
	faultFreeOutcomes  map[harness.NodeID]outcomeCounts // of the requests while no fault was active
	firstRequestAt     map[int]time.Duration            // by process: when its first request began

	keys              map[string]*index.Key // of the batch, if the run has interventions
	revealedFullDisks map[string]int        // by intervention: failed writes that its full disks excuse

	seen, required, unserved                          int
	sloppyAfterInterventions, requiredInInterventions int
}

// A keyContext is a context with the key for which it is valid.
type keyContext struct{ key, context string }

// An issuedContext describes the response that returned a context.
type issuedContext struct {
	node harness.NodeID
	from time.Duration // when the request was invoked
	till time.Duration // when the response arrived
}

func newModel(p harness.Plan, h *batch.History) *availabilityModel {
	nodes := p.Nodes
	if len(nodes) == 0 {
		nodes = timeline.InitialNodes(h.Outline())
	}

	m := &availabilityModel{
		plan:               p,
		timeline:           timeline.New(nodes, h.Shared()),
		firstFailedWriteAt: map[string]time.Duration{},
		faultFreeOutcomes:  map[harness.NodeID]outcomeCounts{},
		firstRequestAt:     map[int]time.Duration{},
		revealedFullDisks:  map[string]int{},
	}

	for op := range h.Lines() {
		if first, known := m.firstRequestAt[op.Process]; !known || op.Time < first {
			m.firstRequestAt[op.Process] = op.Time
		}
		m.recordFirstFailedWrite(*op)
	}
	return m
}

// beginBatch forgets the keys of the last batch, and finds the owners of those in lines.
func (m *availabilityModel) beginBatch(lines []harness.Op) {
	m.issuedContexts = map[keyContext]issuedContext{}
	if slices.ContainsFunc(m.timeline.Windows, func(w timeline.Window) bool {
		return w.Fault.Does(harness.ChangesMembers)
	}) {
		return // the final owners may differ from those during the run
	}

	m.owners = map[string][]harness.NodeID{}
	for i := range lines {
		op := &lines[i]
		if op.F == harness.ReplicaRead && op.Kind != harness.Invoke && !slices.Contains(m.owners[op.Key], op.Node) {
			m.owners[op.Key] = append(m.owners[op.Key], op.Node)
		}
	}
}

// recordFirstFailedWrite records the first failed write after each disk fault began. Until that
// write, no node can have detected the fault.
func (m *availabilityModel) recordFirstFailedWrite(op harness.Op) {
	if !op.IsWrite() || op.Process < 0 || op.Kind == harness.Invoke || op.Kind == harness.OK {
		return
	}
	for _, w := range m.timeline.Windows {
		if w.Fault.Disk == nil || op.Time < w.From {
			continue
		}
		if at, ok := m.firstFailedWriteAt[w.Fault.ID]; !ok || op.Time < at {
			m.firstFailedWriteAt[w.Fault.ID] = op.Time
		}
	}
}

// requiredQuorum returns a request's quorum size, and whether only owners count. The size is 0 if
// it is left to the store's default, or if the request has further conditions.
func (m *availabilityModel) requiredQuorum(op harness.Op) (need int, strict bool) {
	options := op.Options(m.plan)
	r, w := options.Read, options.Write
	if op.IsWrite() {
		if w.N != 0 || w.PW != 0 || w.DW != 0 || w.NodeConfirms != 0 || m.plan.Store.HintBytes != 0 {
			return 0, w.Strict
		}
		return w.W, w.Strict
	}
	if r.N != 0 || r.PR != 0 || r.NodeConfirms != 0 || r.NotFound != "" || r.Repair == "blocking" && !r.Strict {
		return 0, r.Strict
	}
	return r.R, r.Strict
}

// mustServe reports whether a request can reach its quorum, and so must succeed.
func (m *availabilityModel) mustServe(op harness.Op, at *timeline.Reach) bool {
	need, strict := m.requiredQuorum(op)
	if need == 0 || !strict {
		return need > 0 && at.MustServe(op.Node, need, op.IsWrite())
	}
	owners := m.owners[op.Key]
	if !op.IsWrite() && op.Options(m.plan).Read.Repair == "blocking" {
		// The repaired replicas must intersect every later read quorum.
		need = max(need, len(owners)-need+1)
	}
	return at.OwnersMustServe(op.Node, owners, need, op.IsWrite())
}

// checkRequest applies all rules to one request.
func (m *availabilityModel) checkRequest(r calls.Call, c *finding.Collector) {
	m.seen++
	if r.Done.GivenUp {
		return
	}
	defer m.recordIssuedContext(r)

	if r.Done.Blamed && m.mustAcceptAsValid(r) {
		c.Add(WronglyRejected, r.Inv.Index, func() harness.Anomaly { return explainWrongRejection(r) })
	}
	if m.plan.Store.RequestsMax > 0 {
		return // any node may have shed the request, and the history does not record load
	}
	if m.followsIntervention(r) {
		m.checkDuringIntervention(r, c)
		return
	}

	need, strict := m.requiredQuorum(*r.Inv)
	at := m.timeline.During(r.Inv.Time, r.Done.Time)
	if m.isMisrouted(r) {
		c.Add(Misrouted, r.Inv.Index, func() harness.Anomaly { return explainMisrouted(r) })
	}
	if detour := m.describeDelayOrFallback(r, at); detour != "" {
		c.Add(Detour, r.Inv.Index, func() harness.Anomaly { return explainDelayOrFallback(r, detour) })
	}
	if m.plan.Store.Routed && at != m.timeline.Healthy {
		return // the client may have contacted a node other than the recorded one
	}

	owners := m.owners[r.Inv.Key]
	if strict && r.Done.Kind == harness.OK && need > 0 && len(owners) > 0 {
		if most := at.MostOwners(r.Inv.Node, owners); most < need {
			c.Add(AckedWithoutQuorum, most-need, func() harness.Anomaly {
				return m.explainImpossibleQuorum(r, owners, most, need)
			})
		}
	}

	if at.Uncertain || r.Inv.Options(m.plan).MayBeFull || !m.isStoreAccountable(r, at) {
		return
	}
	if at == m.timeline.Healthy {
		m.faultFreeOutcomes[r.Inv.Node] = m.faultFreeOutcomes[r.Inv.Node].plus(countOutcome(r.Done.Kind))
	} else if !m.mustServe(*r.Inv, at) {
		return
	}

	m.required++
	if r.Done.Kind == harness.OK || m.isExcusedByDiskFault(r, at) {
		return
	}

	m.unserved++
	if harness.Simulated(m.plan.Backend) {
		c.Add(Unavailable, r.Inv.Index, func() harness.Anomaly { return m.explainUnserved(r, at) })
	}
}

// mustAcceptAsValid reports whether the store had no valid reason to reject the request as invalid
// or to report corruption: the context belongs to the key, and no disk fault has begun. Some
// workloads mix up contexts on purpose.
func (m *availabilityModel) mustAcceptAsValid(r calls.Call) bool {
	if _, known := m.issuedContexts[keyContext{r.Inv.Key, string(r.Inv.Context)}]; len(r.Inv.Context) > 0 && !known {
		return false
	}
	return !slices.ContainsFunc(m.timeline.Windows, func(w timeline.Window) bool {
		return w.Fault.Disk != nil && w.From <= r.Done.Time || isIntervention(w) && w.Begun <= r.Done.Time
	})
}

// layoutLearningTime is how long a client with client-side routing may use an old layout. It
// fetches the layout every ten seconds (section 6.4 of the paper).
const layoutLearningTime = 12 * time.Second

// isMisrouted reports whether a client with client-side routing sent a write to the wrong node,
// although it had time to learn the layout and no fault was active.
func (m *availabilityModel) isMisrouted(r calls.Call) bool {
	knows := layoutLearningTime
	if harness.Simulated(m.plan.Backend) { // it fetches the layout during its first request
		knows = m.firstRequestAt[r.Inv.Process] + healthyLatencyMax
	}
	return m.plan.Store.Routed && r.Done.Meta != nil && r.Done.Meta.Forwarded &&
		// With a smaller N, the client may pick a non-owner.
		r.Inv.Time >= knows && r.Inv.Options(m.plan).Write.N == 0 &&
		m.timeline.FaultFree(r.Inv.Time-layoutLearningTime, r.Done.Time)
}

// isStoreAccountable reports whether the store can be held responsible for a request's outcome: the
// nodes had time to detect the last change, and there was no reason to reject the request's
// context.
func (m *availabilityModel) isStoreAccountable(r calls.Call, at *timeline.Reach) bool {
	if len(r.Inv.Context) == 0 {
		return m.knowsReach(r)
	}
	issued, known := m.issuedContexts[keyContext{r.Inv.Key, string(r.Inv.Context)}]
	switch {
	case !known:
		return false
	case r.Inv.IsWrite():
		return m.knowsReach(r)
	}
	return m.mustSatisfySession(r, issued, at)
}

// knowsReach reports whether the coordinator of a request had time to detect the last change. A node
// that resumes from a pause needs none, because its peers were never away. But they may still believe
// that it is down, so it must coordinate the request itself.
func (m *availabilityModel) knowsReach(r calls.Call) bool {
	coordinates := !r.Inv.IsWrite() || slices.Contains(m.owners[r.Inv.Key], r.Inv.Node)
	return m.timeline.Stable(r.Inv.Time, r.Done.Time) ||
		coordinates && m.timeline.FollowsOnlyOwnPause(r.Inv.Node, r.Inv.Time, r.Done.Time)
}

// mustSatisfySession reports whether the nodes that a session's read can reach must have all that
// the session has seen. They must if the session's last response came from one of them, and they
// have been an isolated group since before that request. Such a read asks every node that may
// respond, so it needs no time for failure detection.
func (m *availabilityModel) mustSatisfySession(r calls.Call, issued issuedContext, at *timeline.Reach) bool {
	return m.owners != nil && len(at.ReadOnly) == 0 && issued.till <= r.Inv.Time && m.timeline.Unchanged(issued.from,
		r.Done.Time, 0) && at.Isolated(r.Inv.Node) && at.CanReach(r.Inv.Node, issued.node)
}

// recordIssuedContext records the context that a response returned.
func (m *availabilityModel) recordIssuedContext(r calls.Call) {
	if r.Done.Kind == harness.OK && len(r.Done.Token) > 0 {
		m.issuedContexts[keyContext{r.Inv.Key, string(r.Done.Token)}] = issuedContext{
			node: r.Inv.Node, from: r.Inv.Time, till: r.Done.Time,
		}
	}
}

// isExcusedByDiskFault reports whether a failed write may have been the one that revealed an
// unwritable disk.
func (m *availabilityModel) isExcusedByDiskFault(r calls.Call, at *timeline.Reach) bool {
	return r.Inv.IsWrite() && len(at.ReadOnly) > 0 &&
		slices.ContainsFunc(m.timeline.Windows, func(w timeline.Window) bool {
			first, ok := m.firstFailedWriteAt[w.Fault.ID]
			return ok && w.Fault.Disk != nil && w.From <= r.Inv.Time && r.Inv.Time <= first
		})
}

// A node is out of service if it got at least outOfServiceRequestsMin requests and failed them all,
// while the other nodes served at least the fraction peerSuccessShareMin of theirs.
const (
	outOfServiceRequestsMin = 20
	peerSuccessShareMin     = 0.5
)

// reportOutOfServiceNodes reports nodes that served no request while no fault was active and the
// other nodes worked.
func (m *availabilityModel) reportOutOfServiceNodes(c *finding.Collector) {
	for _, n := range slices.Sorted(maps.Keys(m.faultFreeOutcomes)) {
		var others outcomeCounts
		for other, it := range m.faultFreeOutcomes {
			if other != n {
				others = others.plus(it)
			}
		}

		it := m.faultFreeOutcomes[n]
		if it.ok > 0 || it.total() < outOfServiceRequestsMin || others.total() < outOfServiceRequestsMin ||
			others.successShare() < peerSuccessShareMin {
			continue
		}

		c.Add(OutOfService, -it.total(), func() harness.Anomaly {
			return harness.Anomaly{
				Element: string(n),
				Ops:     []int{},
				Story: []string{fmt.Sprintf(
					"Without any fault, %s failed all %d of its requests, "+
						"while the other nodes served %d of %d.",
					n,
					it.total(),
					others.ok,
					others.total(),
				)},
			}
		})
	}
}

func (m *availabilityModel) explainUnserved(r calls.Call, at *timeline.Reach) harness.Anomaly {
	why := "No fault was active"
	if in := m.timeline.DescribeActiveFaults(r.Inv.Time); at != m.timeline.Healthy {
		why = fmt.Sprintf("The active faults were %s, which left %s in reach",
			strings.Join(in, ", "), story.Nodes(at.ReachableFrom(r.Inv.Node)))
	}

	since := ", and nothing had changed for some seconds"
	if !m.timeline.Stable(r.Inv.Time, r.Done.Time) && m.knowsReach(r) {
		since = ", and nothing had changed during the node's own pause"
	}

	out := anomalyOf(r,
		fmt.Sprintf("%s of key %s was called at %s and ended at %s: %s.", story.Subject(*r.Inv), r.Inv.Key,
			story.Time(r.Inv.Time), formatEndTime(r.Done.Time), cmp.Or(r.Done.Error, string(r.Done.Kind))),
		why+since+": it had to be served.",
	)
	if s := story.Replies(r.Done.Meta); s != "" {
		out.Story = append(out.Story, "The store reported: "+s+".")
	}
	return out
}

func explainWrongRejection(r calls.Call) harness.Anomaly {
	return anomalyOf(r,
		fmt.Sprintf("%s of key %s, called at %s, was rejected at %s as invalid: %s.",
			story.Subject(*r.Inv), r.Inv.Key, story.Time(r.Inv.Time), formatEndTime(r.Done.Time), r.Done.Error),
		"Nothing was wrong with it, and no disk had a fault before.",
	)
}

func explainMisrouted(r calls.Call) harness.Anomaly {
	return anomalyOf(r,
		fmt.Sprintf("%s of key %s, called at %s, was sent to a node that forwarded it to %s.",
			story.Subject(*r.Inv), r.Inv.Key, story.Time(r.Inv.Time), r.Done.Meta.Coordinator),
		fmt.Sprintf(
			"Its client uses client-side routing, and in the last %v there was no fault "+
				"and no change: it uses an outdated layout.",
			layoutLearningTime,
		),
	)
}

func (m *availabilityModel) explainImpossibleQuorum(
	r calls.Call, owners []harness.NodeID, most, need int,
) harness.Anomaly {
	return anomalyOf(r,
		fmt.Sprintf("%s of key %s, called at %s, was acknowledged at %s as a strict quorum of %d.",
			story.Subject(*r.Inv), r.Inv.Key, story.Time(r.Inv.Time), story.Time(r.Done.Time), need),
		fmt.Sprintf("Owners are %s, of which %d at most could be reached; the active faults were %s.",
			story.Nodes(owners), most, strings.Join(m.timeline.DescribeActiveFaults(r.Inv.Time), ", ")),
	)
}

func anomalyOf(r calls.Call, sentences ...string) harness.Anomaly {
	a := harness.Anomaly{Key: r.Inv.Key, Element: story.Element(*r.Inv), Ops: []int{r.Inv.Index}, Story: sentences}
	if r.Completed() {
		a.Ops = append(a.Ops, r.Done.Index)
	}
	return a
}

// formatEndTime formats the completion time of a request.
func formatEndTime(at time.Duration) string {
	if at == timeline.Forever {
		return "no time"
	}
	return story.Time(at)
}
