package failure

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/internal/plaintext"
)

const (
	// ErrorOddsMin is the smallest size of [FrequentErrors] that counts: about a tenth of the
	// calls.
	ErrorOddsMin = 10
	// FarMoreErrorsFactor is how many times larger a size of [FrequentErrors] must be than another
	// to be far larger. Sizes are odds, so 31 % of the calls are far more than 10 %, and 80 % than
	// 50 %.
	FarMoreErrorsFactor = 4
	// errorOddsMax limits the size, because 95 % of the calls are as bad as all of them.
	errorOddsMax = 2000

	callsMin     = 8               // for a measurement, and as many errors for a severe one
	recoveryTime = 3 * time.Second // after a fault, in which no call is counted
	// crashNoticeTime is the longest time from a node's own crash until the history records it.
	crashNoticeTime = 10 * time.Second
	// A call that fails after slowCallTime has kept its client from making other calls. So it
	// counts slowCallWeight times towards callsMin.
	slowCallTime, slowCallWeight = time.Second, 4
	messageMax                   = 200 // characters that are quoted of an error
)

// A loadPeriod is a part of the load whose calls are counted together.
type loadPeriod struct {
	siteSuffix string // of the site
	severeSize int    // larger where correct stores have errors too
}

var (
	beforeFaults = loadPeriod{"", ErrorOddsMin}
	duringFault  = loadPeriod{" during a fault", 60}
	afterFault   = loadPeriod{" after a fault", 20}
)

// A callGroup identifies the calls that are counted together.
type callGroup struct {
	workload, function string
	period             loadPeriod
	faultKind          string // of the latest fault
}

type callCount struct {
	succeeded, failed int
	mismatched        int    // conditional writes that found another value
	slow              int    // of the failed calls
	firstError        string // of a failed call
}

// A call is an operation of a client.
type call struct {
	invoked, ended  time.Duration
	inTransition    bool // it began while a fault was being injected or healed
	group           callGroup
	node            harness.NodeID
	succeeded, slow bool
	errorText       string
}

func (c *callCount) add(completed call) {
	switch {
	case completed.succeeded:
		c.succeeded++
	case completed.errorText == "":
		c.mismatched++
	default:
		c.failed++
		if completed.slow {
			c.slow++
		}
		c.firstError = cmp.Or(c.firstError, completed.errorText)
	}
}

func (c callCount) calls() int { return c.succeeded + c.failed + c.mismatched }

// hasEnoughCalls reports whether so many calls, which include the slow ones, are enough to go by.
func (c callCount) hasEnoughCalls(calls int) bool { return calls+(slowCallWeight-1)*c.slow >= callsMin }

// errors counts the failed calls. A mismatch is a proper answer, unless no condition ever matches.
func (c callCount) errors() int {
	if c.succeeded == 0 {
		return c.calls()
	}
	return c.failed
}

// errorOddsPerHundred returns the errors for every 100 other calls. It assumes one more success, so
// that a few calls cannot give a large size.
func (c callCount) errorOddsPerHundred() int {
	return min(errorOddsMax, 100*c.errors()/(c.calls()-c.errors()+1))
}

// ErrorPercent converts a size of [FrequentErrors] to a percentage of all calls.
func ErrorPercent(size int) int { return 100 * size / (100 + size) }

// allNodes takes the place of a node for the sum over all nodes.
const allNodes harness.NodeID = ""

// A nodeOpClass is the reads or the writes of one node.
type nodeOpClass struct {
	node   harness.NodeID
	writes bool
}

// A callCounter counts the outcomes of the calls of a history that should have succeeded.
type callCounter struct {
	res             harness.Result
	counts          map[callGroup]map[harness.NodeID]callCount
	groups          []callGroup  // in the order of their first calls
	pending         map[int]call // by process
	active          map[string]harness.Fault
	removed         []harness.NodeID // nodes that need not serve again
	lastFault       *harness.Fault
	lastFaultChange time.Duration // when a fault last began or ended
	inTransition    bool          // a fault is being injected or healed

	// A hang is a failure of its own. If the run may have one, slow failures are held back until
	// their node serves again.
	mayHang  bool
	heldBack map[nodeOpClass][]call

	// So is a crash. Calls are counted only once no crash can turn out to have come before them.
	recent     []call
	lastServed map[harness.NodeID]time.Duration
}

// measureFrequentErrors returns the measurements of [FrequentErrors].
func measureFrequentErrors(res harness.Result) (all []Measurement, err error) {
	if res.Dir == "" {
		return nil, nil
	}
	file, err := os.Open(filepath.Join(res.Dir, "history.jsonl"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()

	counter, reader := newCallCounter(res), history.NewReader(file)
	for {
		op, err := reader.Next()
		if errors.Is(err, io.EOF) || op.Phase == harness.Settle {
			return counter.measurements(), nil
		}
		if err != nil {
			return nil, err
		}
		counter.add(op)
	}
}

func newCallCounter(res harness.Result) *callCounter {
	return &callCounter{
		res:        res,
		lastServed: map[harness.NodeID]time.Duration{},
		heldBack:   map[nodeOpClass][]call{},
		mayHang: slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
			return f.Checker == "liveness" && f.Verdict != harness.Valid
		}),
		counts:  map[callGroup]map[harness.NodeID]callCount{},
		pending: map[int]call{},
		active:  map[string]harness.Fault{},
	}
}

func (c *callCounter) add(op harness.Op) {
	c.countCallsUntil(op.Time - crashNoticeTime)

	switch {
	case op.Fault != nil:
		c.addFaultEvent(op)
	case op.Process < 0, op.GivenUp:
	case op.Kind == harness.Invoke:
		c.addInvocation(op)
	default:
		c.addCompletion(op)
		delete(c.pending, op.Process)
	}
}

func (c *callCounter) addFaultEvent(op harness.Op) {
	c.lastFaultChange, c.lastFault, c.inTransition = op.Time, op.Fault, op.Kind == harness.Invoke

	before := len(c.active)
	c.active[op.Fault.ID] = *op.Fault
	if op.Action == "heal" && op.Kind == harness.OK {
		delete(c.active, op.Fault.ID)
	}
	if len(c.active) != before { // a call belongs to the last period only if it was already slow
		maps.DeleteFunc(c.pending, func(_ int, pending call) bool { return op.Time-pending.invoked < slowCallTime })
	}

	if !IsInjected(*op.Fault) && len(c.active) > before {
		c.dropCallsSinceCrash(op.Fault.Nodes)
	}
	if op.Fault.Does(harness.ChangesMembers) || op.Fault.LeavesDamage() {
		c.removed = append(c.removed, op.Fault.Nodes...)
	}
}

// dropCallsSinceCrash forgets the recent calls that ended after a crashed node had last served.
func (c *callCounter) dropCallsSinceCrash(crashed []harness.NodeID) {
	for _, node := range crashed {
		c.recent = slices.DeleteFunc(c.recent, func(recent call) bool { return recent.ended > c.lastServed[node] })
	}
}

func (c *callCounter) addInvocation(op harness.Op) {
	if !c.shouldServe(op.Node) {
		return
	}

	workload := workloadOf(c.res.Plan, harness.Finding{}, op.KeyOrPrefix())
	group := callGroup{workload: workload, function: clientFunction(op), period: beforeFaults}
	switch {
	case c.lastFault == nil:
	case !IsInjected(*c.lastFault): // the crash is a failure of its own
		return
	case len(c.active) > 0:
		group.period, group.faultKind = duringFault, FaultKinds(slices.Collect(maps.Values(c.active)))[0]
	case op.Time < c.lastFaultChange+recoveryTime:
		return
	default:
		group.period, group.faultKind = afterFault, FaultKind(*c.lastFault)
	}

	c.pending[op.Process] = call{invoked: op.Time, inTransition: c.inTransition, group: group, node: op.Node}
}

func (c *callCounter) addCompletion(op harness.Op) {
	service := nodeOpClass{op.Node, op.Changes()}
	if op.Kind == harness.OK {
		c.lastServed[op.Node] = op.Time
		c.recent = append(c.recent, c.heldBack[service]...)
		delete(c.heldBack, service)
	}

	completed, counts := c.pending[op.Process]
	completed.succeeded, completed.errorText = op.Kind == harness.OK, op.Error
	completed.ended, completed.slow = op.Time, op.Time-completed.invoked >= slowCallTime
	if !counts || completed.inTransition && !completed.slow {
		return
	}

	if c.mayHang && completed.slow && !completed.succeeded {
		c.heldBack[service] = append(c.heldBack[service], completed)
	} else {
		c.recent = append(c.recent, completed)
	}
}

// countCallsUntil counts the recent calls that had ended by a time.
func (c *callCounter) countCallsUntil(end time.Duration) {
	for len(c.recent) > 0 && c.recent[0].ended <= end {
		c.countCall(c.recent[0])
		c.recent = c.recent[1:]
	}
}

func (c *callCounter) countCall(completed call) {
	group := completed.group
	if c.counts[group] == nil {
		c.counts[group] = map[harness.NodeID]callCount{}
		c.groups = append(c.groups, group)
	}
	for _, node := range slices.Compact([]harness.NodeID{allNodes, completed.node}) {
		count := c.counts[group][node]
		count.add(completed)
		c.counts[group][node] = count
	}
}

// shouldServe reports whether the active faults spare a node, and a majority of all nodes.
func (c *callCounter) shouldServe(node harness.NodeID) bool {
	spared := c.res.Plan.Nodes
	for _, f := range c.active {
		hit := c.nodesHitBy(f)
		spared = slices.DeleteFunc(slices.Clone(spared), func(n harness.NodeID) bool { return slices.Contains(hit, n) })
	}
	return 2*len(spared) > len(c.res.Plan.Nodes) && slices.Contains(spared, node) && !slices.Contains(c.removed, node)
}

// nodesHitBy returns the nodes that a fault may keep from serving.
func (c *callCounter) nodesHitBy(f harness.Fault) []harness.NodeID {
	all := c.res.Plan.Nodes
	switch {
	case f.Does(harness.SkewsClocks | harness.RunsTask):
		return nil
	case len(f.Nodes) == 0 && !f.Does(harness.ChangesMembers):
		return all
	case f.Does(harness.BlocksLinks) && len(f.Nodes) < len(all) && 2*len(f.Nodes) > len(all): // the larger side
		return slices.DeleteFunc(slices.Clone(all), func(n harness.NodeID) bool { return slices.Contains(f.Nodes, n) })
	}
	return f.Nodes
}

// clientFunction returns the function of the client that has performed an operation.
func clientFunction(op harness.Op) string {
	switch {
	case op.Action == harness.PutIfAbsent:
		return harness.PutIfAbsent
	case op.TTL > 0:
		return harness.PutTTL
	}
	return op.F
}

// measurements returns two measurements for each group of calls: of all nodes together, and of the
// node with most errors. Which node that is may be chance, so the site does not name it.
func (c *callCounter) measurements() (all []Measurement) {
	c.countCallsUntil(math.MaxInt64)

	for _, group := range c.groups {
		byNode := c.counts[group]
		if total := byNode[allNodes]; !total.hasEnoughCalls(total.calls()) {
			continue
		}

		total := group.measure(allNodes, byNode[allNodes])
		if group.period != beforeFaults { // errors that were there before need no second comparison
			before := c.counts[callGroup{group.workload, group.function, beforeFaults, ""}][allNodes]
			total.Severe = total.Severe &&
				(before.errors() < callsMin || total.Size >= FarMoreErrorsFactor*before.errorOddsPerHundred())
		}
		all = append(all, total)

		if node := worstNode(byNode); node != allNodes && group.period != duringFault {
			worst := group.measure(node, byNode[node])
			worst.Severe = worst.Severe && byNode[node].failed >= callsMin &&
				worst.Size >= FarMoreErrorsFactor*max(total.Size, group.period.severeSize)
			all = append(all, worst)
		}
	}
	return all
}

// worstNode returns the node with most errors, or allNodes if no node had enough calls.
func worstNode(byNode map[harness.NodeID]callCount) (worst harness.NodeID) {
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		count := byNode[node]
		if count.calls() >= callsMin &&
			(worst == allNodes || count.errorOddsPerHundred() > byNode[worst].errorOddsPerHundred()) {
			worst = node
		}
	}
	return worst
}

func (g callGroup) measure(node harness.NodeID, count callCount) Measurement {
	site, calls := g.function, g.function
	if node != allNodes {
		site, calls = site+" on one node", calls+" on "+string(node)
	}

	explanation := fmt.Sprintf("%d of %d calls of %s failed%s", count.errors(), count.calls(), calls,
		g.period.siteSuffix)
	if g.period == duringFault {
		explanation += " on other nodes"
	}
	explanation += ": " +
		plaintext.Truncate(plaintext.Line(cmp.Or(count.firstError, "no condition matched")), messageMax)

	severe := count.hasEnoughCalls(count.errors()) && count.errorOddsPerHundred() >= g.period.severeSize
	m := newBooleanMeasurement(FrequentErrors, site+g.period.siteSuffix, severe, explanation)
	m.Workload, m.Size = g.workload, count.errorOddsPerHundred()
	if g.faultKind != "" {
		m.Possible = []string{g.faultKind}
	}
	return m
}
