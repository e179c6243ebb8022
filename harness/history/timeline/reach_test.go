package timeline

import (
	"math/rand/v2"
	"slices"
	"testing"

	"cartwheel/harness"
)

// copiesOfAKey is the replication factor N of the brute-force model below.
const copiesOfAKey = 3

// permutations returns all orders of the nodes, that is, all possible preference lists.
func permutations(nodes []harness.NodeID) (out [][]harness.NodeID) {
	if len(nodes) == 0 {
		return [][]harness.NodeID{nil}
	}
	for i, first := range nodes {
		for _, rest := range permutations(slices.Delete(slices.Clone(nodes), i, i+1)) {
			out = append(out, append([]harness.NodeID{first}, rest...))
		}
	}
	return out
}

// countStoringNodes returns the number of distinct nodes that store a put coordinated by d,
// assuming accurate failure detection. These are d itself and, for each owner, that owner or the
// next fallback node.
func countStoringNodes(r *Reach, d harness.NodeID, list []harness.NodeID) int {
	stored := map[harness.NodeID]bool{d: true}
	spare := list[copiesOfAKey:]
	for _, o := range list[:copiesOfAKey] {
		for n := o; ; n, spare = spare[0], spare[1:] {
			if r.CanReach(d, n) && !r.ReadOnly[n] {
				stored[n] = true
				break
			}
			if len(spare) == 0 {
				break
			}
		}
	}
	return len(stored)
}

// mustServe reports whether a put sent to n reaches need nodes for every preference list,
// whichever of the first healthy nodes coordinates it (section 4.6 of the paper).
func mustServe(r *Reach, n harness.NodeID, need int) bool {
	for _, list := range permutations(r.nodes) {
		var may []harness.NodeID
		for _, d := range list {
			if len(may) < copiesOfAKey && r.CanReach(n, d) && !r.ReadOnly[d] {
				may = append(may, d)
			}
		}
		if slices.Contains(may, n) {
			may = []harness.NodeID{n}
		}
		if len(may) == 0 || slices.ContainsFunc(may, func(d harness.NodeID) bool {
			return countStoringNodes(r, d, list) < need
		}) {
			return false
		}
	}
	return true
}

// The test compares MustServe with a brute-force search over all preference lists and
// coordinators. MustServe must never be stricter. It may be more lenient, because it also
// considers other coordinators when the contacted node coordinates itself.
func TestMustServeHoldsForEveryPreferenceList(t *testing.T) {
	all := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	rnd := rand.New(rand.NewPCG(1, 2))
	required, lenient := 0, 0
	for range 400 {
		var faults []harness.Fault
		for range 1 + rnd.IntN(3) {
			some := []harness.NodeID{all[rnd.IntN(5)], all[rnd.IntN(5)]}
			switch rnd.IntN(4) {
			case 0:
				faults = append(faults, harness.Fault{Kind: "kill", Nodes: some[:1]})
			case 1:
				faults = append(faults, harness.Fault{
					Kind: "disk", Nodes: some[:1],
					Disk: &harness.DiskFault{Full: true},
				})
			case 2:
				faults = append(faults, harness.Fault{Kind: "partition", Nodes: some})
			default:
				var links []harness.Link
				for range 1 + rnd.IntN(6) {
					if a, b := all[rnd.IntN(5)], all[rnd.IntN(5)]; a != b {
						links = append(links, harness.Link{From: a, To: b})
					}
				}
				faults = append(faults, harness.Fault{Kind: "partition", Links: links, Nodes: some[:1]})
			}
		}

		r := ReachUnder(all, faults)
		n, need := all[rnd.IntN(5)], 1+rnd.IntN(3)
		got, want := r.MustServe(n, need, true), r.isServing(n) && mustServe(r, n, need)
		switch {
		case got && !want:
			t.Errorf("%+v: a put that needs %d nodes must be served at %s, but a placement cannot", faults, need, n)
		case got:
			required++
		case want:
			lenient++
		}
	}

	if required < 100 || lenient > required {
		t.Errorf("%d had to be served, %d more were excused: the rule is too lenient", required, lenient)
	}
}
