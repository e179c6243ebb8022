package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// A placement is where a key is after the load, before the final reads can repair it.
type placement struct {
	owners []harness.NodeID // nil if they are not known
	copies []*operation     // of the owners, or else of all nodes
	unread *operation       // a failed read of such a copy
	kind   string           // the anomaly, if any
}

// UnsettledOwners returns the keys whose owners do not have equal copies yet, by their last reads.
func UnsettledOwners(terms harness.Terms, h []harness.Op) map[string]bool {
	s, names := samplesOf(terms, h), make(map[string]bool)
	for _, k := range s.keys {
		if p := s.place(k); p.kind != "" || p.unread != nil && s.read > 0 {
			names[k.name] = true
		}
	}
	return names
}

// finalOwners returns the owners on which the nodes' last answers agree, among those that were
// given after the load and until a time. It is nil if there are no such answers.
func (s *samples) finalOwners(k *sampledKey, until time.Duration) []harness.NodeID {
	last := make(map[harness.NodeID]*operation)
	for _, v := range k.views {
		if v.inv.Phase == harness.Final && v.end <= until {
			last[v.inv.Node] = v
		}
	}
	owners, _ := s.ownersIn(slices.Collect(maps.Values(last)))
	return owners
}

func (s *samples) place(k *sampledKey) (p placement) {
	until := timeline.Forever
	if len(k.finals) > 0 {
		until = k.finals[0].inv.Time
	}
	p.owners = s.finalOwners(k, until)
	want, elsewhere := min(s.terms.Replication.N, len(k.quiet)), false
	for _, n := range slices.Sorted(maps.Keys(k.quiet)) {
		read := k.quiet[n]
		switch {
		case s.mayHaveExpired(k, read.done.Time):
			return placement{}
		case s.states.MayBeDown(n): // it may need an operator
			want--
		case p.owners != nil && !slices.Contains(p.owners, n):
			elsewhere = elsewhere || read.outcome == harness.OK && !isEmptyCopy(read)
		case read.outcome != harness.OK:
			p.unread = read
			want--
		default:
			p.copies = append(p.copies, read)
		}
	}
	held := slices.DeleteFunc(slices.Clone(p.copies), isEmptyCopy)
	empty, equal := len(p.copies)-len(held), mostEqual(held)
	mustExist := len(k.acked) > 0 && len(k.deletes) == 0
	// Fallback nodes and former owners may keep old copies.
	leftovers := p.owners == nil && (s.terms.Replication.Sloppy || s.changesMembers())
	if p.owners != nil {
		want = len(p.copies)
	}
	switch {
	case len(held) == 0 && !(mustExist && elsewhere): // if it is lost, other checkers say so
	case leftovers && (equal >= want || !mustExist && empty >= want):
	case len(held) < want && len(k.deletes) == 0:
		p.kind = replica.MissingReplica
	case equal < max(want, len(held)):
		p.kind = replica.Divergent
	}
	return p
}

// mostEqual returns the size of the largest group of equal copies.
func mostEqual(copies []*operation) (most int) {
	for _, a := range copies {
		n := 0
		for _, b := range copies {
			if same(a, b) {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// compareOwners finds the keys that their owners lack or differ in. If the store claims that they
// converge, the runner has read such keys again until its deadline.
func (c *replicasCheck) compareOwners(h []harness.Op) {
	claimed, unread, late, failure := c.terms.Replication.Converges, 0, 0, ""
	// The wait is over only if the final reads have begun.
	waited := !slices.ContainsFunc(h, stillConverging) &&
		slices.ContainsFunc(c.keys, func(k *sampledKey) bool { return len(k.finals) > 0 })
	for _, k := range c.keys {
		p := c.place(k)
		if p.unread != nil {
			unread++
			failure = cmp.Or(failure, fmt.Sprintf("%s: %q", p.unread.inv.Node, p.unread.done.Error))
		}
		switch {
		case p.kind == "":
		// Repair may need the node that is missing.
		case claimed && (!waited || p.unread != nil || len(c.states.Refusing()) > 0):
			late++
		default:
			c.report(p.kind, claimed, len(k.ops), func() harness.Anomaly {
				return c.explainPlacement(k, p, endOfLoad(h))
			})
		}
	}
	if late > 0 {
		c.doubts = append(c.doubts, fmt.Sprintf("the copies of %s differ, but the store had not "+
			"finished", story.Count(late, "key", "keys")))
	}
	if claimed && unread > 0 {
		c.doubts = append(c.doubts, fmt.Sprintf("a local copy of %s could not be read (%s)",
			story.Count(unread, "key", "keys"), failure))
	}
}

func (s *samples) explainPlacement(k *sampledKey, p placement, loadEnd time.Duration,
) harness.Anomaly {
	var held []string
	for _, read := range p.copies {
		held = append(held, k.tell(read))
	}
	what := "had different copies"
	if p.owners != nil {
		what = "was not the same on its owners " + story.Nodes(p.owners)
	} else if p.kind == replica.MissingReplica {
		what = fmt.Sprintf("had fewer than N = %d copies", s.terms.Replication.N)
	}
	evidence := slices.Concat(p.copies, k.acked[max(0, len(k.acked)-1):])
	return harness.Anomaly{Key: k.name, Ops: lines(evidence...), Story: []string{
		fmt.Sprintf("Key %s %s, %s after the load and all faults had ended.", k.name, what,
			seconds(p.copies[0].end-loadEnd)),
		strings.Join(held, ", ") + ".",
		"The store claims that copies converge without reads. If it is slower, raise --settle.",
	}}
}
