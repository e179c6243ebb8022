package nemesis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/grudge"
	"cartwheel/nemesis/schedule"
)

// PartitionKind is the kind of a [Partition]'s faults.
const PartitionKind = "partition"

// A Partition blocks links between nodes; clients still reach every node. The zero value injects
// halves, isolate, minority, majorities-ring, bridge and one-way.
//
// Other faults must be named: deaf (a minority can send to the rest but not receive from it),
// minority-third, flapping (a link that goes down and up), the nodes of a role (see
// [harness.Role]), and explicit groups: "n1_n2-n3" separates n1 from n2 and n3. Names that begin
// with "client" partition clients from nodes that still reach each other; so does "clients_n1-n2".
type Partition struct {
	Names  []string        // shapes to use; default all
	Timing schedule.Timing // fault durations and gaps

	allowZeroDrops bool // nodes may be idle, so a partition may drop no packet
	zonePlanner

	lock   contextLock // serializes probes and changes, so that no probe sees a half-applied partition
	links  map[string][]harness.Link
	layout harness.Layout // set by Check
}

var partitionFaults = Kind{
	Name: PartitionKind,
	Faults: append(roleFaultMakers(),
		partitionMaker(halvesName, 2, grudge.Halves),
		withDescription("one node", partitionMaker("isolate", 2, grudge.Isolate)),
		partitionMaker("minority", 3, grudge.MinorityMajority),
		withDescription("each node reaches a different majority",
			partitionMaker("majorities-ring", 3, grudge.MajoritiesRing)),
		withDescription("one node reaches both halves", partitionMaker("bridge", 3, grudge.Bridge)),
		partitionMaker("one-way", 2, grudge.OneWay),
		asOptIn("a minority can send to the rest, but not receive", partitionMaker("deaf", 3, grudge.Deaf)),
		asOptIn("", partitionMaker("minority-third", 4, grudge.MinorityThird)),
		asOptIn("a link goes down and up", partitionMaker(flappingName, 2, grudge.Flapping)),
		asOptIn("clients do not reach one node", partitionMaker("client-one", 1, clientPartitionShape(targetOne))),
		asOptIn("", partitionMaker("client-minority", 3, clientPartitionShape(targetMinority))),
		asOptIn("", partitionMaker("client-majority", 3, clientPartitionShape(targetMajority))),
		asOptIn("", partitionMaker("client-one-way", 1, grudge.ClientsOneWay)),
		sequenceMaker(Rotating, "each node in turn, without a gap for repair"),
		zoneFaultMaker(),
	),
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Partition{Names: names, Timing: t}
	},
	Containers: "iptables in the node's own namespace",
	Simulated:  "lost messages",
	Verification: "a probe of every link before, during and after; " +
		"discarded packets are counted",
	IsSupportedBy: hasCapability[harness.Partitioner],
	capability:    "cut links",
}

// clientPartitionShape returns a shape that partitions the target's number of nodes from the
// clients.
func clientPartitionShape(s nodeSelector) func(*rand.Rand, []harness.NodeID) grudge.Cut {
	return func(r *rand.Rand, nodes []harness.NodeID) grudge.Cut {
		return grudge.Clients(r, nodes, s.count(r, len(nodes)))
	}
}

const halvesName = "halves"

// flappingName is a link that goes down and up repeatedly. A schedule has a fault for each outage.
const flappingName = "flapping"

// explicitPartitionMakers returns the partitions that names specify as explicit groups, such as
// "n1_n2-n3-n4", and that of the leader. Nodes in no group keep all their links.
func explicitPartitionMakers(names []string) (cuts []schedule.Maker) {
	cuts = leaderFaultMakers(names)
	for _, name := range names {
		if strings.Contains(name, "_") {
			cuts = append(cuts,
				asOptIn("", partitionMaker(name, 2, func(_ *rand.Rand, nodes []harness.NodeID) grudge.Cut {
					return grudge.Cut{Links: grudge.Groups(parseNodeGroups(name, nodes))}
				})))
		}
	}
	return cuts
}

func partitionMaker(name string, nodes int, draw func(*rand.Rand, []harness.NodeID) grudge.Cut) schedule.Maker {
	return schedule.Maker{
		Name:  name,
		Nodes: nodes,
		Make: func(r *rand.Rand, nodes []harness.NodeID) harness.Fault {
			c := draw(r, nodes)
			return harness.Fault{Links: c.Links, Nodes: c.Side}
		},
	}
}

// Name returns "partition", followed by the selected fault names, if any.
func (p *Partition) Name() string { return partitionFaults.flagValue(p.Names) }

// SetTarget asks the target whether a partition must drop packets to be verified, and for its
// zones.
func (p *Partition) SetTarget(t harness.Target) {
	p.zonePlanner.SetTarget(t)
	p.allowZeroDrops = optional.TraitsOf(t).HasIdleLinks
}

func (p *Partition) kinds() []string { return []string{PartitionKind} }

// Check requires a cluster of at least two nodes that can block links, and known partition shapes
// that fit its size.
func (p *Partition) Check(c harness.Cluster) error {
	p.layout = harness.LayoutOf(c)
	errs := []error{partitionFaults.withFaults(explicitPartitionMakers(p.Names)).checkSupported(c, p.Names)}
	errs = append(errs, p.checkZones(PartitionKind, p.Names, c))
	for _, name := range p.Names {
		if !strings.Contains(name, "_") {
			continue
		}
		for _, n := range slices.Concat(parseNodeGroups(name, c.Nodes())...) {
			if n != harness.Clients && !slices.Contains(c.Nodes(), n) {
				errs = append(errs,
					fmt.Errorf("nemesis partition: %q: no node %q in the cluster %v", name, n, c.Nodes()))
			}
		}
	}
	return errors.Join(errs...)
}

// Plan schedules partitions one at a time, and uses every shape before it repeats any.
func (p *Partition) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	var plan []harness.Fault
	var busy time.Duration // until when a sequence lasts
	for _, f := range partitionFaults.withFaults(explicitPartitionMakers(p.Names)).forLayout(p.layout).planFaults(r,
		nodes, span, p.Timing, p.Names) {
		switch {
		case f.Start < busy:
		case f.Name == Rotating:
			plan = append(plan, planRotating(r, f, nodes, max(f.Stop, span-sequenceGap))...)
			busy = plan[len(plan)-1].Stop + sequenceGap
		case f.Name == flappingName:
			plan = append(plan, splitIntoRepeats(f, flapInterval, flapInterval)...)
		default:
			plan = append(plan, f)
		}
	}
	return schedule.Merge(p.assignZoneNodes(r, nodes, plan))
}

// flapInterval is how long a flapping link stays down, and then up. It is long enough for each
// outage to be verified.
const flapInterval = 1500 * time.Millisecond

// withIsolatingLinks fills in the links of a fault that only names nodes: it isolates them from the
// others.
func withIsolatingLinks(c harness.Cluster, f harness.Fault) harness.Fault {
	if len(f.Links) == 0 && len(f.Nodes) > 0 {
		f.Links = grudge.LinksAcross(c.Nodes(), f.Nodes)
	}
	return f
}

// Inject blocks the fault's links. It verifies that they were open before unless it is aimed, that
// all of them are blocked afterwards, and that links that no fault blocks are open.
func (p *Partition) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, f := evidenceRecorder{&harness.Evidence{}, now}, withIsolatingLinks(c, f)
	net, ok := c.(harness.Partitioner)
	if ok && len(f.Links) == 0 && f.Role != nil {
		e.markNothingAffected(fmt.Sprintf("all nodes were %s, so there was nothing to cut", f.Role.Name))
		return *e.Evidence, nil
	}
	if !ok || len(f.Links) == 0 {
		e.addProblem("the cluster cannot cut links, or the fault names none")
		return *e.Evidence, fmt.Errorf("inject %s: nothing to cut", f.ID)
	}

	if err := p.lock.acquireForStep(ctx, e, injectStep, f); err != nil {
		return *e.Evidence, err
	}
	defer p.lock.release()

	if f.On == nil { // probing would outlast the window; Heal still shows that the links work
		p.expectOpen(ctx, e, net, phaseBefore, p.unblockedLinks(c.Nodes(), f))
	}
	if p.links == nil {
		p.links = make(map[string][]harness.Link)
	}

	p.links[f.ID] = f.Links // before Cut, which may fail halfway
	if err := net.Cut(ctx, f.ID, f.Links); err != nil {
		e.addProblem("it was not cut: %v", err)
		return *e.Evidence, fmt.Errorf("cut links of %s: %w", f.ID, err)
	}
	e.Injected = now()
	return *e.Evidence, p.verifyActive(ctx, e, net, c.Nodes(), f)
}

// Heal reopens the fault's links, unless another fault blocks them too. It first verifies that the
// partition is still active and has dropped packets, and afterwards that all links that no fault
// blocks are open within two seconds.
func (p *Partition) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr, f := evidenceRecorder{e, now}, withIsolatingLinks(c, f)
	net, ok := c.(harness.Partitioner)
	if !ok {
		return fmt.Errorf("heal %s: the cluster cannot heal links", f.ID)
	}
	if err := p.lock.acquireForStep(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer p.lock.release()

	if e.Injected > 0 { // otherwise there is nothing to verify
		if err := p.verifyActive(ctx, pr, net, c.Nodes(), f); err == nil {
			p.recordDroppedPackets(ctx, pr, net, f)
		}
	}
	if err := retry(ctx, func() error { return net.Mend(ctx, f.ID) }); err != nil {
		pr.addProblem("it was not healed: %v", err)
		return fmt.Errorf("heal the links of %s: %w", f.ID, err)
	}

	e.Healed = now()
	delete(p.links, f.ID)
	p.expectOpen(ctx, pr, net, phaseAfter, p.unblockedLinks(c.Nodes(), f))
	return nil
}

// unblockedLinks lists the links that no fault blocks now: those between nodes, and those of
// clients if f partitions clients. The caller holds the lock.
func (p *Partition) unblockedLinks(nodes []harness.NodeID, f harness.Fault) []harness.Link {
	cut := make(map[harness.Link]bool)
	for _, links := range p.links {
		for _, l := range links {
			cut[l] = true
		}
	}

	for _, l := range f.Links { // they may name added nodes
		for _, n := range []harness.NodeID{l.From, l.To} {
			if n != harness.Clients && !slices.Contains(nodes, n) {
				nodes = append(slices.Clip(nodes), n)
			}
		}
	}

	links := grudge.All(nodes)
	if slices.ContainsFunc(f.Links, harness.Link.OfClients) {
		links = append(links, grudge.WithClients(nodes)...)
	}
	return slices.DeleteFunc(links, func(l harness.Link) bool { return cut[l] })
}

// verifyActive verifies that the fault's links are blocked, and that all links that no fault
// blocks are open.
func (p *Partition) verifyActive(
	ctx context.Context, e evidenceRecorder, net harness.Partitioner, nodes []harness.NodeID, f harness.Fault,
) error {
	open := p.unblockedLinks(nodes, f)
	seen, err := net.Probe(ctx, slices.Concat(f.Links, open))
	if err != nil {
		e.addProblem("during: links could not be probed: %v", err)
		return fmt.Errorf("probe links of %s: %w", f.ID, err)
	}

	open, cut := e.observableLinks(phaseDuring, open, seen), e.observableLinks(phaseDuring, f.Links, seen)
	for range linkProbeTriesMax - 1 { // a lost probe does not mean that a link is blocked
		closed := slices.DeleteFunc(slices.Clone(open), func(l harness.Link) bool { return seen[l] })
		if len(closed) == 0 {
			break
		}
		again, err := net.Probe(ctx, closed)
		if err != nil {
			break
		}
		maps.Copy(seen, again)
	}

	e.recordLinkStates(phaseDuring, cut, false, seen)
	e.recordLinkStates(phaseDuring, open, true, seen)
	return nil
}

// expectOpen verifies that links carry packets, and retries for a short time.
func (p *Partition) expectOpen(
	ctx context.Context, e evidenceRecorder, net harness.Partitioner, when string, links []harness.Link,
) {
	if len(links) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, linkReopenTimeout)
	defer cancel()

	seen, probed := make(map[harness.Link]bool), false
	for closed := slices.Clone(links); ; {
		got, err := net.Probe(ctx, closed)
		if err == nil {
			probed = true
			maps.Copy(seen, got)
			closed = slices.DeleteFunc(closed, func(l harness.Link) bool {
				_, probed := got[l]
				return !probed || seen[l]
			})
		}
		if err == nil && len(closed) == 0 || !ctxtime.Sleep(ctx, retryInterval) {
			if !probed {
				e.addProblem("%s: links could not be probed: %v", when, err)
				return
			}
			break
		}
	}
	e.recordLinkStates(when, e.observableLinks(when, links, seen), true, seen)
}

func (p *Partition) recordDroppedPackets(
	ctx context.Context, e evidenceRecorder, net harness.Partitioner, f harness.Fault,
) {
	var err error
	awaitEffect(ctx, func() bool {
		var dropped map[harness.Link]uint64
		dropped, err = net.Dropped(ctx, f.ID)
		for _, n := range dropped {
			e.Dropped += n
		}
		return err != nil || e.Dropped > 0 || p.allowZeroDrops
	})
	if err != nil {
		e.addProblem("discarded packets could not be counted: %v", err)
		return
	}
	if e.Dropped == 0 && !p.allowZeroDrops {
		e.markNothingAffected("no packet met the rules: nothing was sent over the cut links")
	}
}
