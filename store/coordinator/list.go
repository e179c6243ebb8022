package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// List returns the first keys with a prefix that come after the given one and have a value: up to
// limit, or store.PageKeysDefault if that is 0.
//
// Keys are placed by their hash, so it asks all owners of all partitions, and waits for all that
// are up. Of each partition as many owners must answer as a read of its keys asks for, or it
// fails. So it shows every key that such a read would find. Fallback nodes are not asked.
func (c *Coordinator) List(ctx context.Context, prefix, after store.Key, limit int) (store.KeyPage,
	error,
) {
	if c.opts.Keys == nil {
		return store.KeyPage{}, fmt.Errorf("list: Options.Keys is not set: %w", store.ErrInvalid)
	}
	limit = cmp.Or(limit, store.PageKeysDefault)
	if len(prefix) > store.KeySizeBytesMax || len(after) > store.KeySizeBytesMax {
		return store.KeyPage{}, fmt.Errorf("list: prefix of %d bytes, after a key of %d: %w",
			len(prefix), len(after), store.ErrInvalid)
	}
	if err := between("limit", limit, 1, store.PageKeysMax); err != nil {
		return store.KeyPage{}, fmt.Errorf("list: %w", err)
	}
	if err := c.enter(); err != nil {
		return store.KeyPage{}, err
	}
	defer c.leave()
	h, end := c.opts.Placement.Read()
	defer end()
	if err := c.mayCoordinate(h); err != nil {
		return store.KeyPage{}, err
	}
	began := c.opts.Now()
	page, err := c.listOnce(ctx, h, prefix, after, limit, limit)
	// A page is short if deleted and expired keys have taken its room. Pass them in growing steps,
	// for a limited time. If a step fails, the client meets the error with its next page.
	for step := limit; page.Next > after && len(page.Keys) < limit &&
		c.opts.Now()-began < c.opts.ReplicaTimeout/4; {
		after, step = page.Next, min(listGrowth*step, store.PageKeysMax)
		rest, err := c.listOnce(ctx, h, prefix, after, step, limit-len(page.Keys))
		if err != nil {
			break
		}
		page = store.KeyPage{Keys: append(page.Keys, rest.Keys...), Next: rest.Next}
	}
	return page, err
}

// listGrowth is the factor between two steps of a listing.
const listGrowth = 32

// listOnce asks all owners for about step records, and returns up to limit keys that have a value.
func (c *Coordinator) listOnce(ctx context.Context, h transition.History, prefix, after store.Key,
	step, limit int,
) (store.KeyPage, error) {
	l := newListing(h.Read().Layout, c.replicas(h))
	c.askAll(ctx, h.Stamp(), &l, storage.KeyRange{
		Prefix: prefix, After: after, Limit: l.share(step),
	})
	if err := errors.Join(ctx.Err(), c.complete(&l, prefix, h)); err != nil {
		return store.KeyPage{}, err
	}
	return l.page(limit, func(key store.Key, s version.Set) bool {
		return slices.ContainsFunc(c.visible(key, s), func(v store.Sibling) bool {
			return !v.Tombstone
		})
	}), nil
}

// A listing is what the owners of all partitions said.
type listing struct {
	layout *ring.Layout
	n      int // owners of a partition
	nodes  []listed
	at     map[store.NodeID]int // their places in nodes
}

// A listed is the answer of one node.
type listed struct {
	id   store.NodeID
	owns []ring.Partition
	page storage.KeyPage
	err  error
}

func newListing(layout *ring.Layout, n int) listing {
	l := listing{layout: layout, n: n, at: map[store.NodeID]int{}}
	for p := range ring.Partition(layout.Partitions()) {
		for _, o := range first(layout.PreferenceList(p), n) {
			i, known := l.at[o]
			if !known {
				i = len(l.nodes)
				l.at[o], l.nodes = i, append(l.nodes, listed{id: o})
			}
			l.nodes[i].owns = append(l.nodes[i].owns, p)
		}
	}
	return l
}

// share returns how many keys to ask of each node. A node has its part of the keys, which are
// placed at random: twice as many and some more are nearly always enough.
func (l listing) share(limit int) int {
	return min(limit, 2*limit*l.n/len(l.nodes)+20)
}

// askAll asks all nodes at the same time.
func (c *Coordinator) askAll(ctx context.Context, at transition.Stamp, l *listing,
	want storage.KeyRange,
) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.ReplicaTimeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)() // Close does not wait for other nodes
	var asked sync.WaitGroup
	for i := range l.nodes {
		node, want := &l.nodes[i], want
		want.Partitions = node.owns
		asked.Go(func() { node.page, node.err = c.opts.Keys(ctx, at, node.id, want) })
	}
	asked.Wait()
}

// complete returns an error if too few owners of a partition have answered.
func (c *Coordinator) complete(l *listing, prefix store.Key, h transition.History) error {
	quorums, err := c.quorums(prefix, h)
	if err != nil {
		return err
	}
	for p := range ring.Partition(l.layout.Partitions()) {
		list := l.layout.PreferenceList(p)
		for _, q := range quorums {
			r := c.newReport("list", p, placed([][]store.NodeID{list}, q.N), max(q.R, q.PR))
			acks := 0
			for _, o := range r.place.owners() {
				err := l.of(o, p)
				if r.sent++; err == nil {
					acks++
				}
				r.add(answer{ask: ask{o, o}, err: err}, store.ReplicaOK)
			}
			if acks < r.need {
				missed := r.failure(acks)
				missed.Counted = "owners"
				return missed
			}
		}
	}
	return nil
}

// of returns why an owner has not told which keys it has in a partition, or nil if it has.
func (l *listing) of(owner store.NodeID, p ring.Partition) error {
	node := l.nodes[l.at[owner]]
	if slices.Contains(node.page.Unreadable, p) {
		return store.ErrCorrupt
	}
	return node.err
}

// quorums returns what reads of keys with the prefix ask for: there may be keys of several
// buckets.
func (c *Coordinator) quorums(prefix store.Key, h transition.History) (out []store.ReadOptions,
	err error,
) {
	keys := []store.Key{prefix}
	for _, b := range c.opts.Buckets {
		if b.Name != "" && strings.HasPrefix(b.Name, string(prefix)) {
			keys = append(keys, store.Key(b.Name+"/"))
		}
	}
	for _, key := range keys {
		o, err := c.defaults(key, h).read(store.ReadOptions{})
		if err != nil {
			return nil, err
		}
		out = append(out, o)
	}
	return out, nil
}

// page merges what the nodes said of each key. A node that has more keys has said nothing of those
// behind its last one, so the page ends there.
func (l listing) page(limit int, live func(store.Key, version.Set) bool) (out store.KeyPage) {
	states := map[store.Key]version.Set{}
	for _, node := range l.nodes {
		for _, s := range node.page.States {
			states[s.Key] = version.Merge(states[s.Key], s.Set)
		}
		if n := len(node.page.States); node.page.More && n > 0 {
			if last := node.page.States[n-1].Key; out.Next == "" || last < out.Next {
				out.Next = last
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(states)) {
		switch {
		case out.Next != "" && key > out.Next:
			return out
		case len(out.Keys) == limit:
			out.Next = out.Keys[limit-1]
			return out
		case live(key, states[key]):
			out.Keys = append(out.Keys, key)
		}
	}
	return out
}
