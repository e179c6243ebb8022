package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
)

// exchange synchronizes this node's history with another node's. If withHistory is set, it sends
// the full history in the first message, instead of only the digest.
func (g *Gossip) exchange(ctx context.Context, to store.Member, withHistory bool) error {
	ctx, cancel := context.WithTimeout(ctx, g.opts.Timeout)
	defer cancel()

	for range 2 { // a second pass sends the history if the other node is behind
		m := g.newMessage(withHistory)
		reply, err := g.opts.Peers.Gossip(ctx, to, m)
		if err != nil {
			return err
		}
		if to.ID != "" && reply.From.ID != to.ID {
			return fmt.Errorf("%q answers at %s, where %s should be, check the addresses: %w",
				reply.From.ID, to.Address, to.ID, store.ErrInvalid)
		}
		if err := g.mergeHistory(ctx, reply); err != nil {
			return err
		}
		if _, digest := g.opts.Keeper.Encoded(); digest == reply.Digest || withHistory ||
			!g.opts.Keeper.Now().Joined() {
			return nil
		}
		withHistory = true
	}
	return nil
}

// Receive handles a message from another node and returns the reply. Do not change the reply's
// History.
func (g *Gossip) Receive(ctx context.Context, m Message) (Message, error) {
	if m.From.ID == "" {
		return Message{}, fmt.Errorf("gossip of a node without a name: %w", store.ErrInvalid)
	}

	// Another cluster may still have this address in its layout, so a new node trusts only its
	// seeds.
	if !g.opts.Keeper.Now().Joined() && len(g.opts.Seeds) > 0 && !slices.Contains(g.opts.Seeds, m.From.Address) {
		m.History = nil
	}
	if err := g.mergeHistory(ctx, m); err != nil {
		return Message{}, err
	}
	g.recordWaitingNode(m.From)
	_, digest := g.opts.Keeper.Encoded()
	return g.newMessage(digest != m.Digest), nil
}

// newMessage returns a message from this node. If withHistory is set, it includes the history.
func (g *Gossip) newMessage(withHistory bool) Message {
	m := Message{From: g.opts.Self}
	b, digest := g.opts.Keeper.Encoded()
	if m.Digest = digest; withHistory && b != nil && g.opts.Keeper.Now().Joined() {
		m.History = b
		g.told.Add(1)
	}
	return m
}

// mergeHistory merges the history in a message, unless the sender was removed.
func (g *Gossip) mergeHistory(ctx context.Context, m Message) error {
	if _, digest := g.opts.Keeper.Encoded(); m.Digest == digest {
		g.logForeignCluster(m.From.ID, nil)
	}
	if len(m.History) == 0 || g.opts.Keeper.Now().Fenced(m.From.ID) {
		return nil
	}

	g.heard.Add(1)
	theirs, err := transition.DecodeNear(m.History, g.opts.Keeper.Now())
	if err != nil {
		g.damaged.Add(1)
		// Use ErrInvalid and not ErrCorrupt, because this node's data is intact.
		return fmt.Errorf("gossip of %s: %w: %w", m.From.ID, store.ErrInvalid, err)
	}

	_, err = g.opts.Keeper.Merge(ctx, m.From, theirs)
	g.logForeignCluster(m.From.ID, err)
	if err != nil {
		return fmt.Errorf("gossip of %s: %w", m.From.ID, err)
	}
	return nil
}

// logForeignCluster logs when a node is found to belong to another cluster, and when it no longer
// does.
func (g *Gossip) logForeignCluster(n store.NodeID, err error) {
	isForked := errors.Is(err, transition.ErrForked)
	g.mu.Lock()
	_, was := g.forked[n]
	switch {
	case isForked && (was || len(g.forked) < reportedNodesMax):
		g.forked[n] = err
	case err == nil:
		delete(g.forked, n)
	}
	g.mu.Unlock()

	switch {
	case isForked && !was:
		g.log.Error("met a node of another cluster: check seeds and addresses, or wipe the one that should join",
			"peer", n, "err", err)
	case err == nil && was:
		g.log.Info("a node belongs to this cluster again", "peer", n)
	}
}

// Forked returns the nodes whose histories could not be merged with this node's, with the errors.
func (g *Gossip) Forked() map[store.NodeID]error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.forked)
}

// reportedNodesMax limits how many nodes Waiting and Forked can return.
const reportedNodesMax = 256

// recordWaitingNode records a non-member that sent a message, so that an operator can add it.
func (g *Gossip) recordWaitingNode(m store.Member) {
	h := g.opts.Keeper.Now()
	_, isMember := findMember(h, m.ID)
	g.mu.Lock()
	defer g.mu.Unlock()
	if isMember || h.Fenced(m.ID) || m.Address == "" {
		delete(g.waiting, m.ID)
	} else if _, known := g.waiting[m.ID]; known || len(g.waiting) < reportedNodesMax {
		g.waiting[m.ID] = m
	}
}

// Waiting returns the nodes that sent messages to this one but are not members, sorted by id.
func (g *Gossip) Waiting() (out []store.Member) {
	h := g.opts.Keeper.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, m := range g.waiting {
		if _, isMember := findMember(h, id); isMember || h.Fenced(id) {
			continue
		}
		out = append(out, m)
	}
	slices.SortFunc(out, func(a, b store.Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}
