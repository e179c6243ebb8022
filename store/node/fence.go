package node

import (
	"context"
	"fmt"
	"sync"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring/transition"
	"cartwheel/store/transport"
)

// stepsPerLayoutChange is the number of steps that every member takes in a sweep or other change.
const stepsPerLayoutChange = 3

// diskState is what the node tells other nodes about its disk.
func (n *Node) diskState() (s transport.DiskState) {
	if n.disk.Damage() == "" && n.disk.Stats().SetAside == 0 {
		s.IntactAt = n.placement.Now().Stamp().Number
	}

	// A write is collected only after its coordinator has taken part in a later sweep.
	if n.disk.HasNewNumber() && n.members.driver.Stats().Steps < stepsPerLayoutChange {
		s.NewNumber, _ = n.disk.DiskNumbers(n.config.ID) // unlike Identity, it never waits for the disk
	}
	return s
}

// askForDiskState returns the zero state if the member does not answer.
func (n *Node) askForDiskState(ctx context.Context, m store.Member) transport.DiskState {
	ctx, cancel := context.WithTimeout(ctx, n.config.ReplicaTimeout/2) // gossip may wait for this
	defer cancel()
	return transport.AskForDiskState(ctx, n.connToAddress(m), n.placement, m.ID)
}

// askForDiskStates asks all other members.
func (n *Node) askForDiskStates(ctx context.Context, h transition.History) []transport.DiskState {
	var asked sync.WaitGroup
	states := make([]transport.DiskState, len(h.Members()))
	for i, m := range h.Members() {
		if m.ID != n.config.ID {
			asked.Go(func() { states[i] = n.askForDiskState(ctx, m) })
		}
	}
	asked.Wait()
	return states
}

// learnNewDisks finds the members whose writes are too new to have been collected.
func (n *Node) learnNewDisks(ctx context.Context, h transition.History) {
	for _, s := range n.askForDiskStates(ctx, h) {
		n.disk.NoteNewDisk(s.NewNumber) // no version has the number 0
	}
}

// discardFencedDataIfSafe returns nil if the node has no fenced data, or no longer.
func (n *Node) discardFencedDataIfSafe(ctx context.Context) error {
	fenced, soleCopies := n.disk.Fenced()
	if !fenced {
		return nil
	}

	h := n.placement.Now()
	var notIntact []store.NodeID
	for i, s := range n.askForDiskStates(ctx, h) {
		if id := h.Members()[i].ID; id != n.config.ID && s.IntactAt < h.Newest().Number {
			notIntact = append(notIntact, id)
		}
	}

	if trust.DecideFencing(trust.Data{
		MissedSweep: true, EarlierWrites: true, SoleCopies: soleCopies, OthersIntact: len(notIntact) == 0,
	}) != trust.Discard {
		return fmt.Errorf("the fenced data may have the only copy of some writes, see 'cartwheelctl status' "+
			"(members not known to be intact: %v, writes acknowledged alone: %t)", notIntact, soleCopies)
	}
	return n.unfence(ctx, false, "node")
}

// Unfence keeps or discards the node's fenced data.
func (i nodeInspector) Unfence(ctx context.Context, keep bool) error {
	defer i.n.members.transfers.Changed()
	return i.n.unfence(ctx, keep, "operator")
}

func (n *Node) unfence(ctx context.Context, keep bool, by string) error {
	if err := n.disk.Unfence(ctx, keep); err != nil {
		return err
	}

	if keep {
		n.log.Warn("kept the fenced data", "by", by)
	} else {
		n.log.Warn("discarded the fenced data", "by", by)
	}
	return nil
}
