package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/store/storepb"
)

const (
	// duplicateCheckTimeout limits one check for a duplicate. Usually the connection is refused at
	// once, because this process does not listen yet.
	duplicateCheckTimeout = time.Second
	// duplicateCheckInterval is the time between two checks while the node serves.
	duplicateCheckInterval = 2 * time.Second
)

// errDuplicateNodeID stops a node whose id another process uses.
var errDuplicateNodeID = errors.New("two processes have one name: give each node its own --id")

// duplicateNodeDetector detects another process with this node's id, as after copying a machine or
// a configuration. Both would issue the same event numbers for different writes, and replicas would
// drop one write of each such pair.
//
// It pings the node's advertised address. If another process answers there, this one exits. The
// other process pings the same address, reaches itself, and keeps running. If the address leads to
// neither, they do not detect each other, and the other members consider the node down.
type duplicateNodeDetector struct {
	id, address string
	process     uint64 // of this process
	conns       *connectionPool
}

// advertisedAddress returns the address at which other nodes reach this one, or "" if it is
// unknown.
func (s *settings) advertisedAddress() string {
	for _, m := range s.memberList() {
		if string(m.ID) == s.id {
			return m.Address
		}
	}
	return s.advertise
}

// check returns an error if another process answers in this node's name.
func (t duplicateNodeDetector) check(ctx context.Context) error {
	if t.address == "" {
		return nil
	}

	conn, err := t.conns.get(t.address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, duplicateCheckTimeout)
	defer cancel()

	reply, err := storepb.NewPeerClient(conn).Ping(ctx, &storepb.PingRequest{From: t.id})
	if err != nil || reply.GetId() != t.id || reply.GetProcess() == t.process {
		return nil // no duplicate
	}
	return fmt.Errorf("%s already runs at %s: %w", t.id, t.address, errDuplicateNodeID)
}

// watch repeats the check, and stops the node when it finds a duplicate. A check at startup is not
// enough, because two machines may start at the same moment.
func (t duplicateNodeDetector) watch(ctx context.Context, end context.CancelCauseFunc) {
	tick := time.NewTicker(duplicateCheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := t.check(ctx); errors.Is(err, errDuplicateNodeID) {
			end(err)
			return
		}
	}
}
