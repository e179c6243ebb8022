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
	list   []store.NodeID   // the owners, then the fallbacks
	count  int              // number of owners at the start of list
	n      int              // number of owners in the newest layout version
	owning [][]store.NodeID // owners by version of the layout
	// owners that are leaving; they get no hints, so that none are lost when they go
	leave []store.NodeID
}

// first returns the first n nodes of a preference list: its owners. A cluster with fewer members
// than copies are wanted has a copy on each.
func first(list []store.NodeID, n int) []store.NodeID { return list[:min(n, len(list))] }

// placed merges the preference lists of several layout versions. The first n nodes of each list
// are owners.
func placed(lists [][]store.NodeID, n int) placement {
	owners := first(lists[0], n)
	p := placement{
		list: lists[0], count: len(owners), n: len(owners), owning: [][]store.NodeID{owners},
	}
	if len(lists) == 1 {
		return p
	}
	p.list = slices.Clone(owners)
	for _, l := range lists[1:] {
		owners = first(l, n)
		p.owning, p.n = append(p.owning, owners), len(owners)
		p.list = union(p.list, owners)
	}
	p.count = len(p.list)
	for _, l := range slices.Backward(lists) { // prefer the fallbacks of the newest version
		p.list = union(p.list, l[len(first(l, n)):])
	}
	return p
}

// staying removes leaving nodes from the fallbacks and records which owners are leaving. A leaving
// fallback node would have to hand off its hints before it could go.
func (p placement) staying(stays func(store.NodeID) bool) placement {
	list := slices.Clone(p.owners())
	for _, n := range list {
		if !stays(n) {
			p.leave = append(p.leave, n)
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

func (p placement) owners() []store.NodeID         { return p.list[:p.count] }
func (p placement) fallbacks() []store.NodeID      { return p.list[p.count:] }
func (p placement) isOwner(node store.NodeID) bool { return slices.Contains(p.owners(), node) }
func (p placement) leaves(node store.NodeID) bool  { return slices.Contains(p.leave, node) }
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
	place := placed(lists, n)
	if !h.Settled() {
		place = place.staying(h.Stays)
	}
	return p, place
}

// placeRead returns the key's partition and the targets of a read: n owners in the layout version
// that serves reads. It also returns the owners in all live versions, for blocking read repair.
func placeRead(h transition.History, key store.Key, n int) (ring.Partition, placement,
	resultOwners,
) {
	by := h.Read()
	p := by.Layout.Partition(key)
	var all resultOwners
	for _, v := range h.Live() {
		all.byVersion = append(all.byVersion, first(v.Layout.PreferenceList(p), n))
		if v.Number < by.Number {
			all.past++
		}
		if v.Number <= by.Number {
			all.removed = append(all.removed, v.Forced...)
		}
	}
	return p, placed([][]store.NodeID{by.Layout.PreferenceList(p)}, n), all
}
