package export

import (
	"slices"

	"cartwheel/harness"
)

// destroysDisk reports whether a fault replaces or damages the files of a node.
func destroysDisk(f *harness.Fault) bool {
	return f != nil && f.Disk != nil && f.DiskLoss() != harness.NoDiskLoss
}

// earlierWaitMax limits the waits around disk faults that may have come minutes before the
// evidence.
const earlierWaitMax = 3 * recoveryTime

// shortenEarlierWaits limits the waits between faults before the first request, and reports whether
// one was longer. It does not shorten a fault.
func shortenEarlierWaits(steps []step) (hasShortened bool) {
	active := 0
	for i, s := range steps {
		if active == 0 && s.wait > earlierWaitMax {
			steps[i].wait, hasShortened = earlierWaitMax, true
		}
		if s.hasRequests() {
			break
		}
		if active++; s.heals {
			active -= 2
		}
	}
	return hasShortened
}

// fillerKey takes the place of all keys that the evidence does not have.
const fillerKey = "filler"

// withFillerWrites gives each fault that destroys data something to destroy, as the load of the
// stored run has done. It writes through the fault's nodes, just before they lose their data.
func withFillerWrites(p harness.Plan, steps []step) (filled []step) {
	for _, s := range steps {
		if destroysDisk(s.fault) && s.heals == (s.fault.DiskLoss() == harness.LostAtHeal) {
			filler := fillerStep(p, s.fault.Nodes)
			if filler.isBurst {
				s.wait = max(0, s.wait-burstTime)
			}
			filler.wait, s.wait = s.wait, 0
			filled = append(filled, filler)
		}
		filled = append(filled, s)
	}
	return filled
}

func fillerStep(p harness.Plan, damaged []harness.NodeID) step {
	nodes := p.Layout.ClientNodes(p.Nodes)
	if serving := slices.DeleteFunc(slices.Clone(damaged), p.Layout.IsBackend); len(serving) > 0 {
		nodes = serving
	}

	s := step{isBurst: !hasContexts(p)} // with contexts, each repetition would add a sibling
	for _, n := range nodes {
		s.requests = append(s.requests, request{f: harness.Put, node: n, key: fillerKey, value: "v0"})
	}
	return s
}
