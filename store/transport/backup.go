package transport

import (
	"context"
	"fmt"
	"math"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A Backuper is an Inspector whose node can be backed up while it serves.
type Backuper interface {
	// Backup copies all data of the node to a new directory on its own machine.
	Backup(ctx context.Context, name string, id uint64) (admin.Backup, error)
	// Archive copies the node's records of a partition to a file.
	Archive(ctx context.Context, name string, p ring.Partition) (admin.Archive, error)
	// Restore merges such a file into the node's records. It returns the number of keys in the
	// file, and how many of the node's records changed.
	Restore(ctx context.Context, name string, p ring.Partition) (keys, changed int, err error)
}

func (s *Server) backuper() (Backuper, error) {
	node, ok := s.Inspector.(Backuper)
	if !ok {
		return nil, fmt.Errorf("%s cannot be backed up: %w", s.Self, store.ErrInvalid)
	}
	return node, nil
}

func (a adminServer) Backup(ctx context.Context, r *storepb.BackupRequest) (*storepb.BackupReply, error) {
	return runHandler(a.s, func() (*storepb.BackupReply, error) {
		node, err := a.s.backuper()
		if err != nil {
			return nil, err
		}
		if r.Partition != nil {
			c, err := node.Archive(ctx, r.GetName(), partitionFromProto(r.GetPartition()))
			return rpc.ArchiveToProto(a.s.Self, c), err
		}
		b, err := node.Backup(ctx, r.GetName(), r.GetId())
		return rpc.BackupToProto(a.s.Self, b), err
	})
}

func (a adminServer) Restore(ctx context.Context, r *storepb.RestoreRequest) (*storepb.RestoreReply, error) {
	return runHandler(a.s, func() (*storepb.RestoreReply, error) {
		keys, changed, err := a.s.restore(ctx, r)
		if changed > 0 && store.Definite(err) { // wrapping it would say that nothing has changed
			err = fmt.Errorf("stopped after changing %d records: %v", changed, err)
		}
		return &storepb.RestoreReply{Node: string(a.s.Self), Keys: uint64(keys), Changed: uint64(changed)}, err
	})
}

// A salvager is an Inspector whose node lets an operator resolve damage.
type salvager interface {
	Salvage(ctx context.Context, dir string) (read, changed int, err error)
	AcceptLoss(ctx context.Context, key store.Key) (released int, err error)
	Unfence(ctx context.Context, keep bool) error
}

// restore merges an archive or a damaged directory into the node's records, or ends a quarantine or
// a fence.
func (s *Server) restore(ctx context.Context, r *storepb.RestoreRequest) (keys, changed int, err error) {
	switch node, ok := s.Inspector.(salvager); {
	case ok && r.GetDamagedDir() != "":
		return node.Salvage(ctx, r.GetDamagedDir())
	case ok && r.KeepFenced != nil:
		return 0, 0, node.Unfence(ctx, r.GetKeepFenced())
	case ok && len(r.GetLostKey()) > 0:
		changed, err = node.AcceptLoss(ctx, store.Key(r.GetLostKey()))
		return 1, changed, err
	}
	node, err := s.backuper()
	if err != nil {
		return 0, 0, err
	}
	return node.Restore(ctx, r.GetName(), partitionFromProto(r.GetPartition()))
}

// partitionFromProto converts a partition number. Numbers that are too large stay invalid.
func partitionFromProto(p uint32) ring.Partition { return ring.Partition(min(p, math.MaxUint16)) }
