package ring

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"cartwheel/store"
)

// Change returns the layout for new roles. It has these properties, the first being the most
// important:
//
//   - every partition has N distinct owners, in as many zones as possible;
//   - a node's share of replicas follows its capacity, rounded up or down, as far as zones allow;
//   - as few replicas as possible move to nodes that did not hold them.
//
// The result depends only on l and on the roles, not on their order. The error reports all
// mistakes in the roles.
func (l *Layout) Change(roles []Role) (*Layout, error) { return l.Grow(roles, l.replicas) }

// Grow is like Change but also sets the number of owners per partition (N), which must not
// decrease.
func (l *Layout) Grow(roles []Role, replicas int) (*Layout, error) {
	if replicas < l.replicas {
		return nil, fmt.Errorf("change layout: %d replicas, want no fewer than before: %d", replicas, l.replicas)
	}

	roles, err := normalizeRoles(roles, replicas)
	if err != nil {
		return nil, fmt.Errorf("change layout: %w", err)
	}

	owners := l.assignOwnersByFlow(roles, replicas)
	moved := false
	for p := range owners {
		was := l.Owners(Partition(p))
		owners[p] = preserveOwnerOrder(was, owners[p])
		moved = moved || !slices.Equal(was, owners[p])
	}

	next := buildLayout(roles, replicas, owners)
	if moved {
		next.balanceFirstOwners()
		next.digest = next.computeDigest()
	}
	return next, nil
}

// Restore builds a layout from explicit owners, for example those read from disk or from another
// node. owners lists the owners of each partition, first owner first. The error reports mistakes
// in the roles, and partitions without N distinct members.
func Restore(roles []Role, owners [][]store.NodeID) (*Layout, error) {
	if q := len(owners); q < 1 || q > PartitionsMax || q&(q-1) != 0 {
		return nil, fmt.Errorf("restore layout: %d partitions, want a power of two from 1 to %d", q, PartitionsMax)
	}

	replicas := len(owners[0])
	roles, err := normalizeRoles(roles, replicas)
	if err != nil {
		return nil, fmt.Errorf("restore layout: %w", err)
	}

	known := map[store.NodeID]bool{}
	for _, r := range roles {
		known[r.ID] = true
	}

	copied := make([][]store.NodeID, len(owners))
	for p, list := range owners {
		seen := map[store.NodeID]bool{}
		for _, n := range list {
			if !known[n] || seen[n] {
				return nil, fmt.Errorf("restore layout: partition %d: %q is not a member, or is listed twice", p, n)
			}
			seen[n] = true
		}
		if len(list) != replicas {
			return nil, fmt.Errorf("restore layout: partition %d has %d owners, others have %d", p, len(list), replicas)
		}
		copied[p] = slices.Clone(list)
	}
	return buildLayout(roles, replicas, copied), nil
}

// buildLayout makes a layout and takes over the owners slices. It appends the other nodes to each
// preference list.
func buildLayout(roles []Role, replicas int, owners [][]store.NodeID) *Layout {
	l := &Layout{roles: roles, replicas: replicas}
	for _, r := range roles {
		l.members = append(l.members, r.Member)
	}

	for p, list := range owners {
		for _, n := range l.rendezvousOrder(Partition(p)) {
			if !slices.Contains(list[:replicas], n) {
				list = append(list, n)
			}
		}
		l.preference = append(l.preference, list)
	}

	l.digest = l.computeDigest()
	return l
}

// assignOwnersByFlow computes the new owners as a minimum-cost flow. Each partition sends N units
// through zones to nodes, and each node accepts its target number of replicas. One unit must go to
// each zone that the partition has to cover. Only the remaining units may share a zone.
//
// A replica that stays costs nothing. A replica that moves costs one move, plus a much smaller
// cost for the node's rank in the partition's rendezvous order. The rank spreads the partitions of
// a node over all other nodes.
func (l *Layout) assignOwnersByFlow(roles []Role, replicas int) [][]store.NodeID {
	zoneOf, holds := map[string]int{}, map[store.NodeID]int{}
	for _, r := range roles {
		zoneOf[r.Zone] = 0
	}
	for i, z := range slices.Sorted(maps.Keys(zoneOf)) {
		zoneOf[z] = i
	}
	for p := range Partition(l.Partitions()) {
		for _, n := range l.Owners(p) {
			holds[n]++
		}
	}
	want := targetPartitionCounts(roles, l.Partitions(), replicas, holds)
	distinctZones := min(replicas, len(zoneOf)) // zones in which each partition must have a replica

	const move = 1 << 32
	node := func(i int) int { return 2 + i }
	net := newFlowNetwork(2 + len(roles) + l.Partitions()*(2+len(zoneOf)))
	net.arcs = make([]arc, 0, 2*(len(roles)+l.Partitions()*(2+2*len(zoneOf)+len(roles))))
	passes := make([]int, len(roles))
	for i, r := range roles {
		passes[i] = net.addArc(node(i), sink, want[r.ID], 0)
	}
	next := &Layout{members: membersOf(roles)}
	// by partition and node: the arc from the partition to the node
	takes := make([][]int, l.Partitions())
	for p := range takes {
		first := 2 + len(roles) + p*(2+len(zoneOf))
		once, again, zone := first, first+1, func(z int) int { return first + 2 + z }
		units := []partitionFlowArcs{
			{once, net.addArc(source, once, distinctZones, 0), nil},
			{again, net.addArc(source, again, replicas-distinctZones, 0), nil},
		}
		for z := range len(zoneOf) {
			units[0].zones = append(units[0].zones, net.addArc(once, zone(z), 1, 0))
			units[1].zones = append(units[1].zones, net.addArc(again, zone(z), replicas-distinctZones, 0))
		}

		was, rank := l.Owners(Partition(p)), next.rendezvousOrder(Partition(p))
		for i, r := range roles {
			cost := 0
			if !slices.Contains(was, r.ID) {
				cost = move + slices.Index(rank, r.ID)
			}
			at := net.addArc(zone(zoneOf[r.Zone]), node(i), 1, cost)
			takes[p] = append(takes[p], at)
			if cost == 0 && net.arcs[passes[i]].residual > 0 { // start with replicas that can stay
				net.routeToCurrentNode(units, zoneOf[r.Zone], at, passes[i])
			}
		}
	}
	for net.augment() {
	}
	owners := make([][]store.NodeID, l.Partitions())
	for p := range takes {
		for i, at := range takes[p] {
			if net.hasFlow(at) {
				owners[p] = append(owners[p], roles[i].ID)
			}
		}
		if len(owners[p]) != replicas {
			panic(fmt.Sprintf("ring: partition %d gets owners %v, want %d", p, owners[p], replicas))
		}
	}
	return owners
}

// A partitionFlowArcs holds the arcs that carry one partition's flow from the source to the zones.
type partitionFlowArcs struct {
	vertex, enter int
	zones         []int // arcs, by zone
}

// routeToCurrentNode assigns a replica to its current node, using the first route with spare
// capacity.
func (n *flowNetwork) routeToCurrentNode(routes []partitionFlowArcs, zone, take, pass int) {
	for _, r := range routes {
		if n.arcs[r.enter].residual > 0 && n.arcs[r.zones[zone]].residual > 0 {
			for _, at := range []int{r.enter, r.zones[zone], take, pass} {
				n.pushUnit(at)
			}
			return
		}
	}
}

// preserveOwnerOrder orders the new owners so that each one that is also in was keeps its index.
// Additional owners are appended.
func preserveOwnerOrder(was, owners []store.NodeID) []store.NodeID {
	fresh := slices.DeleteFunc(slices.Clone(owners), func(n store.NodeID) bool {
		return slices.Contains(was, n)
	})
	out := slices.Clone(was)
	for i, n := range out {
		if !slices.Contains(owners, n) {
			out[i], fresh = fresh[0], fresh[1:]
		}
	}
	return append(out, fresh...)
}

// balanceFirstOwners swaps first owners so that each node is the first owner of a share that
// follows its capacity.
func (l *Layout) balanceFirstOwners() {
	capacity, led := map[store.NodeID]int{}, map[store.NodeID]int{}
	for _, r := range l.roles {
		capacity[r.ID] = r.Capacity
	}

	for _, list := range l.preference {
		led[list[0]]++
	}

	for again := true; again; {
		again = false
		for _, list := range l.preference {
			least := slices.MinFunc(list[:l.replicas], func(a, b store.NodeID) int {
				return cmp.Or(cmp.Compare((led[a]+1)*capacity[b], (led[b]+1)*capacity[a]), cmp.Compare(a, b))
			})
			first := list[0]
			if led[first]*capacity[least] <= (led[least]+1)*capacity[first] {
				continue
			}
			i := slices.Index(list, least)
			list[0], list[i] = least, first
			led[first]--
			led[least]++
			again = true
		}
	}
}
