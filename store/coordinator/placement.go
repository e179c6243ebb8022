package coordinator

import (
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// A placement lists the nodes that a request for a key may go to. It is the key's preference list
// or, during a layout change, the union of the lists of several layout versions.
type placement struct {
	list            []store.NodeID // the owners, then the fallbacks
	ownerCount      int            // number of owners at the start of list
	n               int            // number of owners in the newest layout version
	ownersByVersion [][]store.NodeID
	// owners that are leaving; they get no hints, so that none are lost when they go
	leaving []store.NodeID
}

// firstNodes returns the first n nodes of a preference list: its owners. A cluster with fewer
// members than copies are wanted has a copy on each.
func firstNodes(list []store.NodeID, n int) []store.NodeID { return list[:min(n, len(list))] }

// newPlacement merges the preference lists of several layout versions. The first n nodes of each
// list are owners.
func newPlacement(lists [][]store.NodeID, n int) placement {
	owners := firstNodes(lists[0], n)
	p := placement{
		list: lists[0], ownerCount: len(owners), n: len(owners), ownersByVersion: [][]store.NodeID{owners},
	}
	if len(lists) == 1 {
		return p
	}

	p.list = slices.Clone(owners)
	for _, l := range lists[1:] {
		owners = firstNodes(l, n)
		p.ownersByVersion, p.n = append(p.ownersByVersion, owners), len(owners)
		p.list = union(p.list, owners)
	}

	p.ownerCount = len(p.list)
	for _, l := range slices.Backward(lists) { // prefer the fallbacks of the newest version
		p.list = union(p.list, l[len(firstNodes(l, n)):])
	}
	return p
}

// withoutLeavingFallbacks removes leaving nodes from the fallbacks and records which owners are
// leaving. A leaving fallback node would have to hand off its hints before it could go.
func (p placement) withoutLeavingFallbacks(stays func(store.NodeID) bool) placement {
	list := slices.Clone(p.owners())
	for _, n := range list {
		if !stays(n) {
			p.leaving = append(p.leaving, n)
		}
	}
	for _, n := range p.fallbacks() {
		if stays(n) {
			list = append(list, n)
		}
	}
	p.list = list
	return p
}

func union(list, more []store.NodeID) []store.NodeID {
	for _, n := range more {
		if !slices.Contains(list, n) {
			list = append(list, n)
		}
	}
	return list
}

func (p placement) owners() []store.NodeID           { return p.list[:p.ownerCount] }
func (p placement) fallbacks() []store.NodeID        { return p.list[p.ownerCount:] }
func (p placement) isOwner(node store.NodeID) bool   { return slices.Contains(p.owners(), node) }
func (p placement) isLeaving(node store.NodeID) bool { return slices.Contains(p.leaving, node) }
func (p placement) isFallback(node store.NodeID) bool {
	return slices.Contains(p.fallbacks(), node)
}

// placeWrite returns the key's partition and the targets of a write: n owners in each live layout
// version, and the fallback nodes that are not leaving.
func placeWrite(h transition.History, key store.Key, n int) (ring.Partition, placement) {
	p := h.Newest().Layout.Partition(key)
	var lists [][]store.NodeID
	for _, v := range h.Live() {
		lists = append(lists, v.Layout.PreferenceList(p))
	}
	place := newPlacement(lists, n)
	if !h.Settled() {
		place = place.withoutLeavingFallbacks(h.Stays)
	}
	return p, place
}

// placeRead returns the key's partition and the targets of a read: n owners in the layout version
// that serves reads. It also returns the owners in all live versions, for blocking read repair.
func placeRead(h transition.History, key store.Key, n int) (ring.Partition, placement, layoutOwners) {
	readVersion := h.Read()
	p := readVersion.Layout.Partition(key)
	var all layoutOwners
	for _, v := range h.Live() {
		all.byVersion = append(all.byVersion, firstNodes(v.Layout.PreferenceList(p), n))
		if v.Number < readVersion.Number {
			all.pastVersions++
		}
		if v.Number <= readVersion.Number {
			all.removed = append(all.removed, v.Forced...)
		}
	}
	return p, newPlacement([][]store.NodeID{readVersion.Layout.PreferenceList(p)}, n), all
}
