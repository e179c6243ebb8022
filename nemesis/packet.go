package nemesis

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/grudge"
	"cartwheel/nemesis/schedule"
)

// PacketKind is the kind of a [Packet]'s faults.
const PacketKind = "packet"

// A Packet degrades links without blocking them. A flaky fault affects one pair of nodes, or all
// links of one node if a given pair might never communicate. The other faults affect the links of
// one node, of a minority, or of all nodes. The zero value injects those that the cluster supports
// and that are not opt-in.
type Packet struct {
	Names  []string        // the faults to inject; default all that are not opt-in
	Timing schedule.Timing // fault durations and gaps

	faultSupport   // the faults that the cluster supports; set by Check
	lock           contextLock
	allowIdleLinks bool // some pairs of nodes may never talk to each other
}

const flakyName, resetName = "flaky", "reset"

var packetFaults = Kind{
	Name: PacketKind,
	Faults: []schedule.Maker{
		packetFaultMaker("slow", randomLinks, func(r *rand.Rand) harness.Shape {
			return harness.Shape{Delay: randomDuration(r, 20*time.Millisecond, 200*time.Millisecond)}
		}),
		packetFaultMaker("jittery", randomLinks, func(r *rand.Rand) harness.Shape {
			return harness.Shape{Jitter: randomDuration(r, 50*time.Millisecond, 400*time.Millisecond)}
		}),
		packetFaultMaker("lossy", randomLinks, func(r *rand.Rand) harness.Shape {
			return harness.Shape{Loss: randomFloat(r, 0.15, 0.4)}
		}),
		packetFaultMaker("duplicate", randomLinks, func(r *rand.Rand) harness.Shape {
			return harness.Shape{Duplicate: randomFloat(r, 0.2, 0.8)}
		}),
		packetFaultMaker("reorder", randomLinks, func(r *rand.Rand) harness.Shape {
			// a packet can be overtaken only if it is delayed
			return harness.Shape{Delay: 10 * time.Millisecond, Reorder: randomFloat(r, 0.2, 0.6)}
		}),
		packetFaultMaker("corrupt", randomLinks, func(r *rand.Rand) harness.Shape {
			return harness.Shape{Corrupt: randomFloat(r, 0.15, 0.4)}
		}),
		withDescription("low bandwidth", packetFaultMaker("narrow", randomLinks,
			func(r *rand.Rand) harness.Shape { return harness.Shape{Rate: 4_000 + r.Int64N(28_000)} })),
		withDescription("heavy loss between two nodes", packetFaultMaker(flakyName, linksOfRandomPair,
			func(r *rand.Rand) harness.Shape { return harness.Shape{Loss: randomFloat(r, 0.5, 0.7)} })),
		asOptIn("every third packet is lost",
			packetFaultMaker("nth", randomLinks, func(*rand.Rand) harness.Shape { return harness.Shape{Nth: 3} })),
		asOptIn("Docker only: a node's TCP connections to its peers are reset every 0.2 to 1 s",
			packetFaultMaker(resetName, linksOfRandomNode, func(r *rand.Rand) harness.Shape {
				return harness.Shape{Reset: randomDuration(r, 200*time.Millisecond, time.Second)}
			})),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Packet{Names: names, Timing: t}
	},
	Containers:    "iptables, and a packet queue",
	Simulated:     "delayed and lost messages",
	Verification:  "packets changed or delayed; sockets closed",
	IsSupportedBy: hasCapability[harness.Shaper],
	capability:    "shape links",
}

// packetFaultMaker returns a named fault that degrades links.
func packetFaultMaker(
	name string, links func(*rand.Rand, []harness.NodeID) []harness.Link, draw func(*rand.Rand) harness.Shape,
) schedule.Maker {
	return schedule.Maker{
		Name:  name,
		Nodes: 2,
		Make: func(r *rand.Rand, nodes []harness.NodeID) harness.Fault {
			shape := draw(r)
			return harness.Fault{Links: links(r, nodes), Shape: &shape}
		},
	}
}

// Name returns "packet", followed by the selected fault names, if any.
func (p *Packet) Name() string { return packetFaults.flagValue(p.Names) }

func (p *Packet) kinds() []string { return []string{PacketKind} }

// SetTarget asks the store whether all of its nodes talk to each other.
func (p *Packet) SetTarget(t harness.Target) {
	p.allowIdleLinks = optional.TraitsOf(t).HasIdleLinks
}

// Check requires a cluster of at least two nodes that can shape links. It must support all named
// faults or, without names, at least one. Check records which.
func (p *Packet) Check(c harness.Cluster) (err error) {
	if err = packetFaults.checkSupported(c, p.Names); err == nil {
		p.faultSupport, err = packetFaults.supportOn(c, p.Names, c.(harness.Shaper).Shapes(),
			func(f harness.Fault) []string { return f.Shape.Does() })
	}
	return err
}

// Plan schedules faults, one at a time.
func (p *Packet) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	plan := packetFaults.planFaults(r, nodes, span, p.Timing, p.requestedOrSupported(p.Names))
	for i, f := range plan {
		if p.allowIdleLinks && f.Name == flakyName {
			plan[i].Links = linksOf(nodes, f.Links[0].From)
		}
	}
	return plan
}

// randomLinks draws the links of one node, of a minority, or all.
func randomLinks(r *rand.Rand, nodes []harness.NodeID) []harness.Link {
	order := shuffledCopy(r, nodes)
	affected := order
	switch r.IntN(3) {
	case 0:
		affected = order[:1]
	case 1:
		affected = order[:max(1, (len(order)-1)/2)]
	}
	return linksOf(nodes, affected...)
}

func linksOfRandomNode(r *rand.Rand, nodes []harness.NodeID) []harness.Link {
	return linksOf(nodes, nodes[r.IntN(len(nodes))])
}

// linksOf returns the links from and to some of the nodes.
func linksOf(nodes []harness.NodeID, affected ...harness.NodeID) []harness.Link {
	return slices.DeleteFunc(grudge.All(nodes), func(l harness.Link) bool {
		return !slices.Contains(affected, l.From) && !slices.Contains(affected, l.To)
	})
}

func linksOfRandomPair(r *rand.Rand, nodes []harness.NodeID) []harness.Link {
	order := shuffledCopy(r, nodes)
	_ = r.IntN(3) // keeps the random sequence of stored seeds
	return []harness.Link{{From: order[0], To: order[1]}, {From: order[1], To: order[0]}}
}

func shuffledCopy(r *rand.Rand, nodes []harness.NodeID) []harness.NodeID {
	order := slices.Clone(nodes)
	r.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	return order
}

// Inject shapes the fault's links. It verifies that the fault had no packet counters before, and
// afterwards has one for exactly its links. The effect on packets is verified by Heal.
func (p *Packet) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e := evidenceRecorder{&harness.Evidence{}, now}
	cl, ok := c.(harness.Shaper)
	if !ok || len(f.Links) == 0 || f.Shape == nil {
		e.addProblem("the cluster cannot shape links, or the fault names none, or no shape")
		return *e.Evidence, fmt.Errorf("inject %s: nothing to shape", f.ID)
	}
	if err := p.lock.acquireForStep(ctx, e, injectStep, f); err != nil {
		return *e.Evidence, err
	}
	defer p.lock.release()

	p.expectNoShaping(ctx, e, cl, phaseBefore, f)
	if err := cl.Shape(ctx, f.ID, f.Links, *f.Shape); err != nil {
		e.addProblem("links were not shaped: %v", err)
		return *e.Evidence, fmt.Errorf("shape links of %s: %w", f.ID, err)
	}

	e.Injected = now()
	p.verifyShapedPackets(ctx, e, cl, f)
	return *e.Evidence, nil
}

// Heal verifies that the shaping is still active and has changed or delayed packets, removes it,
// and verifies that its counters are gone.
func (p *Packet) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr := evidenceRecorder{e, now}
	cl, ok := c.(harness.Shaper)
	if !ok {
		return fmt.Errorf("heal %s: the cluster cannot shape links", f.ID)
	}
	if err := p.lock.acquireForStep(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer p.lock.release()

	if e.Injected > 0 {
		awaitEffect(ctx, func() bool {
			hit, err := cl.Shaped(ctx, f.ID)
			return err != nil ||
				slices.ContainsFunc(slices.Collect(maps.Values(hit)), func(n uint64) bool { return n > 0 })
		})
	}

	if e.Injected > 0 && p.verifyShapedPackets(ctx, pr, cl, f) && e.Hit == 0 {
		switch {
		case f.On != nil: // its node may just have left; the runner requires a hit of some fault
			pr.addProbe(phaseDuring, "its links were idle", true, true)
		case f.Shape.Reset > 0:
			pr.markNothingAffected("no connection was reset: the nodes had no TCP connection over the links")
		default:
			pr.markNothingAffected("no packet was changed or held up: nothing was sent over the links")
		}
	}

	if err := retry(ctx, func() error { return cl.Unshape(ctx, f.ID) }); err != nil {
		pr.addProblem("it was not healed: %v", err)
		return fmt.Errorf("undo the shaping of %s: %w", f.ID, err)
	}

	e.Healed = now()
	p.expectNoShaping(ctx, pr, cl, phaseAfter, f)
	return nil
}

// verifyShapedPackets records how many packets the fault has changed or delayed, and verifies that
// exactly its links are shaped. It returns false if the counters could not be read.
func (p *Packet) verifyShapedPackets(ctx context.Context, e evidenceRecorder, cl harness.Shaper, f harness.Fault) bool {
	hit, err := cl.Shaped(ctx, f.ID)
	if err != nil {
		e.addProblem("during: the shaped packets could not be counted: %v", err)
		return false
	}

	affected := 0
	e.Hit = 0
	for _, n := range hit {
		e.Hit += n
		if n > 0 {
			affected++
		}
	}

	same := len(hit) == len(f.Links) && !slices.ContainsFunc(f.Links, func(l harness.Link) bool {
		_, ok := hit[l]
		return !ok
	})
	e.addProbe(phaseDuring, fmt.Sprintf("%d links shaped (%d met packets)", len(f.Links), affected), true, same)
	if !same {
		e.addProblem("during: %d links are shaped, not the fault's %d", len(hit), len(f.Links))
	}
	return true
}

// expectNoShaping verifies that the cluster has no shaping for the fault.
func (p *Packet) expectNoShaping(
	ctx context.Context, e evidenceRecorder, cl harness.Shaper, when string, f harness.Fault,
) {
	_, err := cl.Shaped(ctx, f.ID)
	e.addProbe(when, "links shaped", false, err == nil)
	if err == nil {
		e.addProblem("%s: its links are shaped", when)
	}
}
