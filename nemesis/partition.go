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
	zoned

	lock   lock // serializes probes and changes, so that no probe sees a half-applied partition
	links  map[string][]harness.Link
	layout harness.Layout // set by Check
}

var partitions = Kind{
	Name: PartitionKind,
	Faults: append(roles(),
		cutting(halves, 2, grudge.Halves),
		described("one node", cutting("isolate", 2, grudge.Isolate)),
		cutting("minority", 3, grudge.MinorityMajority),
		described("each node reaches a different majority",
			cutting("majorities-ring", 3, grudge.MajoritiesRing)),
		described("one node reaches both halves", cutting("bridge", 3, grudge.Bridge)),
		cutting("one-way", 2, grudge.OneWay),
		optIn("a minority can send to the rest, but not receive", cutting("deaf", 3, grudge.Deaf)),
		optIn("", cutting("minority-third", 4, grudge.MinorityThird)),
		optIn("a link goes down and up", cutting(flapping, 2, grudge.Flapping)),
		optIn("clients do not reach one node", cutting("client-one", 1, fromClients(one))),
		optIn("", cutting("client-minority", 3, fromClients(minority))),
		optIn("", cutting("client-majority", 3, fromClients(majority))),
		optIn("", cutting("client-one-way", 1, grudge.ClientsOneWay)),
		sequence(Rotating, "each node in turn, without a gap for repair"),
		zoneFault(),
	),
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Partition{Names: names, Timing: t}
	},
	Containers: "iptables in the node's own namespace",
	Simulated:  "lost messages",
	Proof: "a probe of every link before, during and after; " +
		"discarded packets are counted",
	Able:  has[harness.Partitioner],
	needs: "cut links",
}

// fromClients returns a shape that partitions the target's number of nodes from the clients.
func fromClients(t target) func(*rand.Rand, []harness.NodeID) grudge.Cut {
	return func(r *rand.Rand, nodes []harness.NodeID) grudge.Cut {
		return grudge.Clients(r, nodes, t.count(r, len(nodes)))
	}
}

const halves = "halves"

// flapping is a link that goes down and up repeatedly. A schedule has a fault for each outage.
const flapping = "flapping"

// groupings returns the partitions that names specify as explicit groups, such as "n1_n2-n3-n4",
// and that of the leader. Nodes in no group keep all their links.
func groupings(names []string) (cuts []schedule.Maker) {
	cuts = leader(names)
	for _, name := range names {
		if strings.Contains(name, "_") {
			cuts = append(cuts, optIn("", cutting(name, 2,
				func(_ *rand.Rand, nodes []harness.NodeID) grudge.Cut {
					return grudge.Cut{Links: grudge.Groups(groupsOf(name, nodes))}
				})))
		}
	}
	return cuts
}

func cutting(name string, nodes int, draw func(*rand.Rand,
	[]harness.NodeID) grudge.Cut,
) schedule.Maker {
	return schedule.Maker{
		Name: name, Nodes: nodes,
		Make: func(r *rand.Rand, nodes []harness.NodeID) harness.Fault {
			c := draw(r, nodes)
			return harness.Fault{Links: c.Links, Nodes: c.Side}
		},
	}
}

// Name returns "partition", followed by the selected fault names, if any.
func (p *Partition) Name() string { return partitions.title(p.Names) }

// Meet asks the target whether a partition must drop packets to be verified, and for its zones.
func (p *Partition) Meet(t harness.Target) {
	p.zoned.Meet(t)
	g, ok := t.(harness.Gossiper)
	p.allowZeroDrops = ok && !g.Gossips()
}

func (p *Partition) kinds() []string { return []string{PartitionKind} }

// Check requires a cluster of at least two nodes that can block links, and known partition shapes
// that fit its size.
func (p *Partition) Check(c harness.Cluster) error {
	p.layout = harness.LayoutOf(c)
	errs := []error{partitions.plus(groupings(p.Names)).check(c, p.Names)}
	errs = append(errs, p.checkZones(PartitionKind, p.Names, c))
	for _, name := range p.Names {
		if !strings.Contains(name, "_") {
			continue
		}
		for _, n := range slices.Concat(groupsOf(name, c.Nodes())...) {
			if n != harness.Clients && !slices.Contains(c.Nodes(), n) {
				errs = append(errs, fmt.Errorf(
					"nemesis partition: %q: no node %q in the cluster %v", name, n, c.Nodes()))
			}
		}
	}
	return errors.Join(errs...)
}

// Plan schedules partitions one at a time, and uses every shape before it repeats any.
func (p *Partition) Plan(
	r *rand.Rand,
	nodes []harness.NodeID,
	span time.Duration,
) []harness.Fault {
	var plan []harness.Fault
	var busy time.Duration // until when a sequence lasts
	for _, f := range partitions.plus(groupings(p.Names)).within(p.layout).draw(r, nodes, span, p.Timing, p.Names) {
		switch {
		case f.Start < busy:
		case f.Name == Rotating:
			plan = append(plan, planRotating(r, f, nodes, max(f.Stop, span-sequenceGap))...)
			busy = plan[len(plan)-1].Stop + sequenceGap
		case f.Name == flapping:
			plan = append(plan, splitRepeating(f, flapEvery, flapEvery)...)
		default:
			plan = append(plan, f)
		}
	}
	return schedule.Merge(p.place(r, nodes, plan))
}

// flapEvery is how long a flapping link stays down, and then up. It is long enough for each outage
// to be verified.
const flapEvery = 1500 * time.Millisecond

// withLinks fills in the links of a fault that only names nodes: it isolates them from the others.
func withLinks(c harness.Cluster, f harness.Fault) harness.Fault {
	if len(f.Links) == 0 && len(f.Nodes) > 0 {
		f.Links = grudge.Off(c.Nodes(), f.Nodes)
	}
	return f
}

// Inject blocks the fault's links. It verifies that they were open before unless it is aimed, that
// all of them are blocked afterwards, and that links that no fault blocks are open.
func (p *Partition) Inject(ctx context.Context, c harness.Cluster, f harness.Fault,
	now func() time.Duration,
) (harness.Evidence, error) {
	e, f := proof{&harness.Evidence{}, now}, withLinks(c, f)
	net, ok := c.(harness.Partitioner)
	if ok && len(f.Links) == 0 && f.Role != nil {
		e.missed(fmt.Sprintf("all nodes were %s, so there was nothing to cut", f.Role.Name))
		return *e.Evidence, nil
	}
	if !ok || len(f.Links) == 0 {
		e.problem("the cluster cannot cut links, or the fault names none")
		return *e.Evidence, fmt.Errorf("inject %s: nothing to cut", f.ID)
	}
	if err := p.lock.hold(ctx, e, injecting, f); err != nil {
		return *e.Evidence, err
	}
	defer p.lock.release()
	if f.On == nil { // probing would outlast the window; Heal still shows that the links work
		p.expectOpen(ctx, e, net, before, p.open(c.Nodes(), f))
	}
	if p.links == nil {
		p.links = make(map[string][]harness.Link)
	}
	p.links[f.ID] = f.Links // before Cut, which may fail halfway
	if err := net.Cut(ctx, f.ID, f.Links); err != nil {
		e.problem("it was not cut: %v", err)
		return *e.Evidence, fmt.Errorf("cut links of %s: %w", f.ID, err)
	}
	e.Injected = now()
	return *e.Evidence, p.verifyActive(ctx, e, net, c.Nodes(), f)
}

// Heal reopens the fault's links, unless another fault blocks them too. It first verifies that the
// partition is still active and has dropped packets, and afterwards that all links that no fault
// blocks are open within two seconds.
func (p *Partition) Heal(ctx context.Context, c harness.Cluster, f harness.Fault,
	e *harness.Evidence, now func() time.Duration,
) error {
	pr, f := proof{e, now}, withLinks(c, f)
	net, ok := c.(harness.Partitioner)
	if !ok {
		return fmt.Errorf("heal %s: the cluster cannot heal links", f.ID)
	}
	if err := p.lock.hold(ctx, pr, healing, f); err != nil {
		return err
	}
	defer p.lock.release()
	if e.Injected > 0 { // otherwise there is nothing to verify
		if err := p.verifyActive(ctx, pr, net, c.Nodes(), f); err == nil {
			p.countDropped(ctx, pr, net, f)
		}
	}
	if err := retry(ctx, func() error { return net.Mend(ctx, f.ID) }); err != nil {
		pr.problem("it was not healed: %v", err)
		return fmt.Errorf("heal the links of %s: %w", f.ID, err)
	}
	e.Healed = now()
	delete(p.links, f.ID)
	p.expectOpen(ctx, pr, net, after, p.open(c.Nodes(), f))
	return nil
}

// open lists the links that no fault blocks now: those between nodes, and those of clients if f
// partitions clients. The caller holds the lock.
func (p *Partition) open(nodes []harness.NodeID, f harness.Fault) []harness.Link {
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
func (p *Partition) verifyActive(ctx context.Context, e proof, net harness.Partitioner,
	nodes []harness.NodeID, f harness.Fault,
) error {
	open := p.open(nodes, f)
	seen, err := net.Probe(ctx, slices.Concat(f.Links, open))
	if err != nil {
		e.problem("during: links could not be probed: %v", err)
		return fmt.Errorf("probe links of %s: %w", f.ID, err)
	}
	open, cut := e.observable(during, open, seen), e.observable(during, f.Links, seen)
	for range looksMax - 1 { // a lost probe does not mean that a link is blocked
		closed := slices.DeleteFunc(slices.Clone(open), func(l harness.Link) bool {
			return seen[l]
		})
		if len(closed) == 0 {
			break
		}
		again, err := net.Probe(ctx, closed)
		if err != nil {
			break
		}
		maps.Copy(seen, again)
	}
	e.links(during, cut, false, seen)
	e.links(during, open, true, seen)
	return nil
}

// expectOpen verifies that links carry packets, and retries for a short time.
func (p *Partition) expectOpen(ctx context.Context, e proof, net harness.Partitioner, when string,
	links []harness.Link,
) {
	if len(links) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, openLimit)
	defer cancel()
	seen, probed := make(map[harness.Link]bool), false
	for closed := slices.Clone(links); ; {
		got, err := net.Probe(ctx, closed)
		if err == nil {
			probed = true
			maps.Copy(seen, got)
			closed = slices.DeleteFunc(closed, func(l harness.Link) bool {
				_, told := got[l]
				return !told || seen[l]
			})
		}
		if err == nil && len(closed) == 0 || !ctxtime.Sleep(ctx, retryEvery) {
			if !probed {
				e.problem("%s: links could not be probed: %v", when, err)
				return
			}
			break
		}
	}
	e.links(when, e.observable(when, links, seen), true, seen)
}

func (p *Partition) countDropped(ctx context.Context, e proof, net harness.Partitioner,
	f harness.Fault,
) {
	var err error
	awaitHit(ctx, func() bool {
		var dropped map[harness.Link]uint64
		dropped, err = net.Dropped(ctx, f.ID)
		for _, n := range dropped {
			e.Dropped += n
		}
		return err != nil || e.Dropped > 0 || p.allowZeroDrops
	})
	if err != nil {
		e.problem("discarded packets could not be counted: %v", err)
		return
	}
	if e.Dropped == 0 && !p.allowZeroDrops {
		e.missed("no packet met the rules: nothing was sent over the cut links")
	}
}
