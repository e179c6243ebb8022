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

// List returns the keys that have the prefix and a value, starting after the given key. It returns
// at most limit keys, or store.PageKeysDefault if limit is 0.
//
// Keys are placed by hash, so List asks all owners of all partitions and waits for all that are
// up. It fails unless a read quorum of every partition answers, so it returns every key that a
// quorum read would find. Fallback nodes are not asked.
func (c *Coordinator) List(ctx context.Context, prefix, after store.Key, limit int) (store.KeyPage, error) {
	if c.opts.Keys == nil {
		return store.KeyPage{}, fmt.Errorf("list: Options.Keys is not set: %w", store.ErrInvalid)
	}

	limit = cmp.Or(limit, store.PageKeysDefault)
	if len(prefix) > store.KeySizeBytesMax || len(after) > store.KeySizeBytesMax {
		return store.KeyPage{}, fmt.Errorf("list: prefix of %d bytes, after a key of %d: %w",
			len(prefix), len(after), store.ErrInvalid)
	}
	if err := checkRange("limit", limit, 1, store.PageKeysMax); err != nil {
		return store.KeyPage{}, fmt.Errorf("list: %w", err)
	}
	if err := c.admitRequest(); err != nil {
		return store.KeyPage{}, err
	}
	defer c.releaseRequest()

	h, end := c.opts.Placement.Read()
	defer end()

	if err := c.checkSelfIsMember(h); err != nil {
		return store.KeyPage{}, err
	}
	began := c.opts.Now()
	page, err := c.listKeyBatch(ctx, h, prefix, after, limit, limit)

	// Deleted and expired keys can leave a page short. Skip them in growing batches, for a limited
	// time. If a batch fails, the client gets the error when it asks for the next page.
	for step := limit; page.Next > after && len(page.Keys) < limit && c.opts.Now()-began < c.opts.ReplicaTimeout/4; {
		after, step = page.Next, min(listBatchGrowthFactor*step, store.PageKeysMax)
		rest, err := c.listKeyBatch(ctx, h, prefix, after, step, limit-len(page.Keys))
		if err != nil {
			break
		}
		page = store.KeyPage{Keys: append(page.Keys, rest.Keys...), Next: rest.Next}
	}
	return page, err
}

// listBatchGrowthFactor is the factor by which each batch of a listing is larger than the previous
// one.
const listBatchGrowthFactor = 32

// listKeyBatch asks all owners for about step records, and returns up to limit keys that have a
// value.
func (c *Coordinator) listKeyBatch(
	ctx context.Context, h transition.History, prefix, after store.Key, step, limit int,
) (store.KeyPage, error) {
	l := newClusterKeyListing(h.Read().Layout, c.replicaCount(h))
	c.fetchKeyPages(ctx, h.Stamp(), &l, storage.KeyRange{Prefix: prefix, After: after, Limit: l.keysPerNode(step)})
	if err := errors.Join(ctx.Err(), c.checkListQuorums(&l, prefix, h)); err != nil {
		return store.KeyPage{}, err
	}
	return l.mergePage(limit, func(key store.Key, s version.Set) bool {
		return slices.ContainsFunc(c.visibleSiblings(key, s), func(v store.Sibling) bool {
			return !v.Tombstone
		})
	}), nil
}

// A clusterKeyListing holds the answers from the owners of all partitions.
type clusterKeyListing struct {
	layout    *ring.Layout
	n         int // owners per partition
	nodes     []nodeKeyListing
	nodeIndex map[store.NodeID]int // each node's index in nodes
}

// A nodeKeyListing is the answer of one node.
type nodeKeyListing struct {
	id   store.NodeID
	owns []ring.Partition
	page storage.KeyPage
	err  error
}

func newClusterKeyListing(layout *ring.Layout, n int) clusterKeyListing {
	l := clusterKeyListing{layout: layout, n: n, nodeIndex: map[store.NodeID]int{}}
	for p := range ring.Partition(layout.Partitions()) {
		for _, o := range firstNodes(layout.PreferenceList(p), n) {
			i, known := l.nodeIndex[o]
			if !known {
				i = len(l.nodes)
				l.nodeIndex[o], l.nodes = i, append(l.nodes, nodeKeyListing{id: o})
			}
			l.nodes[i].owns = append(l.nodes[i].owns, p)
		}
	}
	return l
}

// keysPerNode returns how many keys to request from each node. Keys are spread randomly, so twice a
// node's expected share plus a margin is nearly always enough.
func (l clusterKeyListing) keysPerNode(limit int) int {
	return min(limit, 2*limit*l.n/len(l.nodes)+20)
}

// fetchKeyPages asks all nodes at the same time.
func (c *Coordinator) fetchKeyPages(
	ctx context.Context, at transition.Stamp, l *clusterKeyListing, want storage.KeyRange,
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

// checkListQuorums returns an error if too few owners of a partition have answered.
func (c *Coordinator) checkListQuorums(l *clusterKeyListing, prefix store.Key, h transition.History) error {
	quorums, err := c.readOptionsForPrefix(prefix, h)
	if err != nil {
		return err
	}

	for p := range ring.Partition(l.layout.Partitions()) {
		list := l.layout.PreferenceList(p)
		for _, q := range quorums {
			r := c.newReport("list", p, newPlacement([][]store.NodeID{list}, q.N), max(q.R, q.PR))
			acks := 0
			for _, o := range r.place.owners() {
				err := l.partitionError(o, p)
				if r.sent++; err == nil {
					acks++
				}
				r.addResponse(replicaResponse{replicaRequest: replicaRequest{o, o}, err: err}, store.ReplicaOK)
			}
			if acks < r.need {
				missed := r.quorumError(acks)
				missed.Counted = "owners"
				return missed
			}
		}
	}
	return nil
}

// partitionError returns the error that kept an owner from listing a partition, or nil.
func (l *clusterKeyListing) partitionError(owner store.NodeID, p ring.Partition) error {
	node := l.nodes[l.nodeIndex[owner]]
	if slices.Contains(node.page.Unreadable, p) {
		return store.ErrCorrupt
	}
	return node.err
}

// readOptionsForPrefix returns the default read options of every bucket that can hold keys with the
// prefix.
func (c *Coordinator) readOptionsForPrefix(
	prefix store.Key, h transition.History,
) (out []store.ReadOptions, err error) {
	keys := []store.Key{prefix}
	for _, b := range c.opts.Buckets {
		if b.Name != "" && strings.HasPrefix(b.Name, string(prefix)) {
			keys = append(keys, store.Key(b.Name+"/"))
		}
	}

	for _, key := range keys {
		o, err := c.defaultsFor(key, h).resolveReadOptions(store.ReadOptions{})
		if err != nil {
			return nil, err
		}
		out = append(out, o)
	}
	return out, nil
}

// mergePage merges the nodes' answers key by key. If a node has more keys than it returned, the
// page ends at that node's last key, because later keys would be incomplete.
func (l clusterKeyListing) mergePage(limit int, live func(store.Key, version.Set) bool) (out store.KeyPage) {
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
