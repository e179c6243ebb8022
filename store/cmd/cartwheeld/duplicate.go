package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/store/storepb"
)

const (
	// twinTimeout limits a search for another process. Usually the address refuses the connection
	// at once, because this process does not listen yet.
	twinTimeout = time.Second
	// twinEvery is the time between two searches while the node serves.
	twinEvery = 2 * time.Second
)

// errTwin ends a node whose name another process uses.
var errTwin = errors.New("two processes have one name: give each node its own --id")

// duplicateCheck searches for other processes that run in this node's name, on a copy of its
// machine or of its configuration. Both would issue the same event numbers for different writes,
// and replicas would drop one of each two.
//
// It asks the address at which others reach the node. If another process answers there, this one
// ends. The other asks the same address, finds itself, and goes on. If the address leads to
// neither, the node does not notice; the others see it as down.
type duplicateCheck struct {
	id, address string
	process     uint64 // of this process
	conns       *connections
}

// reached returns the address at which others reach this node, or "" if it is not known.
func (s *settings) reached() string {
	for _, m := range s.memberList() {
		if string(m.ID) == s.id {
			return m.Address
		}
	}
	return s.advertise
}

// find returns an error if another process answers in this node's name.
func (t duplicateCheck) find(ctx context.Context) error {
	if t.address == "" {
		return nil
	}
	conn, err := t.conns.to(t.address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, twinTimeout)
	defer cancel()
	reply, err := storepb.NewPeerClient(conn).Ping(ctx, &storepb.PingRequest{From: t.id})
	if err != nil || reply.GetId() != t.id || reply.GetProcess() == t.process {
		return nil // nobody else answers, which is as it should be
	}
	return fmt.Errorf("%s already runs at %s: %w", t.id, t.address, errTwin)
}

// watch searches again and again, and ends the node when it finds another process. Two machines
// may start at the same moment.
func (t duplicateCheck) watch(ctx context.Context, end context.CancelCauseFunc) {
	tick := time.NewTicker(twinEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := t.find(ctx); errors.Is(err, errTwin) {
			end(err)
			return
		}
	}
}
