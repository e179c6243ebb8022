package rpc

import (
	"bytes"
	"fmt"
	"time"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// Enums have the same numbers in the protocol and in package store; convert_test.go checks that.

// enumFromProto converts an enum. Numbers that are too large stay invalid instead of wrapping
// around.
func enumFromProto[T ~uint8, E ~int32](e E) T {
	if e < 0 || e > 255 {
		return T(255)
	}
	return T(e)
}

func replyToProto(r store.Reply) *storepb.Reply {
	return &storepb.Reply{
		Node: string(r.Node), ForNode: string(r.For),
		State: storepb.Reply_State(r.State), RttNanos: int64(r.RTT),
	}
}

func replyFromProto(r *storepb.Reply) store.Reply {
	state := store.ReplicaState(r.GetState())
	if r.GetState() < 0 || r.GetState() > storepb.Reply_REFUSED {
		state = store.ReplicaFailed // from a later version of the store
	}
	return store.Reply{
		Node: store.NodeID(r.GetNode()), For: store.NodeID(r.GetForNode()),
		State: state, RTT: time.Duration(r.GetRttNanos()),
	}
}

func metaToProto(m store.Meta) *storepb.Meta {
	out := &storepb.Meta{
		Coordinator:   string(m.Coordinator),
		Forwarded:     m.Forwarded,
		Partition:     m.Partition,
		Hinted:        uint32(m.Hinted),
		Durable:       uint32(m.Durable),
		Siblings:      uint32(m.Siblings),
		Degraded:      m.Degraded,
		Repairs:       uint32(m.Repairs),
		N:             uint32(m.N),
		Need:          uint32(m.Need),
		Owners:        uint32(m.Owners),
		StandIns:      uint32(m.StandIns),
		VectorEntries: uint32(m.VectorEntries),
		Rounds:        uint32(m.Rounds),
		TotalNanos:    int64(m.Total),
	}

	for _, r := range m.Replies {
		out.Replies = append(out.Replies, replyToProto(r))
	}
	return out
}

func metaFromProto(m *storepb.Meta) store.Meta {
	out := store.Meta{
		Coordinator:   store.NodeID(m.GetCoordinator()),
		Forwarded:     m.GetForwarded(),
		Partition:     m.GetPartition(),
		Hinted:        int(m.GetHinted()),
		Durable:       int(m.GetDurable()),
		Siblings:      int(m.GetSiblings()),
		Degraded:      m.GetDegraded(),
		Repairs:       int(m.GetRepairs()),
		N:             int(m.GetN()),
		Need:          int(m.GetNeed()),
		Owners:        int(m.GetOwners()),
		StandIns:      int(m.GetStandIns()),
		VectorEntries: int(m.GetVectorEntries()),
		Rounds:        int(m.GetRounds()),
		Total:         time.Duration(m.GetTotalNanos()),
	}

	for _, r := range m.GetReplies() {
		out.Replies = append(out.Replies, replyFromProto(r))
	}
	return out
}

func quorumErrorToProto(e *store.QuorumError) *storepb.QuorumFailure {
	return &storepb.QuorumFailure{
		Op: e.Op, Counted: e.Counted, Need: uint32(e.Need), Sent: uint32(e.Sent),
		Acks: uint32(e.Acks), Meta: metaToProto(e.Meta),
	}
}

func quorumErrorFromProto(f *storepb.QuorumFailure) *store.QuorumError {
	return &store.QuorumError{
		Op: f.GetOp(), Counted: f.GetCounted(), Need: int(f.GetNeed()), Sent: int(f.GetSent()),
		Acks: int(f.GetAcks()), Meta: metaFromProto(f.GetMeta()),
	}
}

// siblingsToProto leaves out the value that the client has just sent.
func siblingsToProto(siblings []store.Sibling, sent store.Write) []*storepb.Version {
	var out []*storepb.Version
	for _, s := range siblings {
		v := &storepb.Version{Tombstone: s.Tombstone}
		if !s.WriteID.IsZero() {
			v.WriteId = s.WriteID[:]
		}
		if !s.Tombstone && len(s.Value) > 0 && s.WriteID == sent.WriteID && bytes.Equal(s.Value, sent.Value) {
			v.ValueElided = true
		} else {
			v.Value = s.Value
		}
		out = append(out, v)
	}
	return out
}

func siblingsFromProto(versions []*storepb.Version, sent []byte) ([]store.Sibling, error) {
	var out []store.Sibling
	for _, v := range versions {
		id, err := writeIDFromProto(v.GetWriteId())
		if err != nil {
			return nil, err
		}
		s := store.Sibling{Value: v.GetValue(), Tombstone: v.GetTombstone(), WriteID: id}
		switch {
		case v.GetValueElided():
			s.Value = bytes.Clone(sent)
		case s.Tombstone:
			s.Value = nil
		case s.Value == nil:
			s.Value = []byte{} // the protocol does not distinguish an empty value from none
		}
		out = append(out, s)
	}
	return out, nil
}

func writeIDFromProto(b []byte) (id store.WriteID, err error) {
	if len(b) != 0 && len(b) != len(id) {
		return id, fmt.Errorf("write id of %d bytes, want %d: %w", len(b), len(id), store.ErrInvalid)
	}
	copy(id[:], b)
	return id, nil
}

// writeIDToProto copies the id, because the message may be used after the call.
func writeIDToProto(id store.WriteID) []byte {
	if id.IsZero() {
		return nil
	}
	return bytes.Clone(id[:])
}

// PutRequest converts a put.
func PutRequest(w store.Write) *storepb.PutRequest {
	return &storepb.PutRequest{
		Key: []byte(w.Key), Value: w.Value, Context: w.Context, WriteId: writeIDToProto(w.WriteID),
		Options: writeOptionsToProto(w.Options),
	}
}

// DeleteRequest converts a delete.
func DeleteRequest(w store.Write) *storepb.DeleteRequest {
	return &storepb.DeleteRequest{
		Key: []byte(w.Key), Context: w.Context, WriteId: writeIDToProto(w.WriteID),
		Options: writeOptionsToProto(w.Options),
	}
}

// PutOf converts a request to put.
func PutOf(r *storepb.PutRequest) (store.Write, error) {
	id, err := writeIDFromProto(r.GetWriteId())
	return store.Write{
		Key: store.Key(r.GetKey()), Value: r.GetValue(), Context: r.GetContext(), WriteID: id,
		Options: writeOptionsFromProto(r.GetOptions()),
	}, err
}

// DeleteOf converts a request to delete.
func DeleteOf(r *storepb.DeleteRequest) (store.Write, error) {
	id, err := writeIDFromProto(r.GetWriteId())
	return store.Write{
		Key: store.Key(r.GetKey()), Tombstone: true, Context: r.GetContext(), WriteID: id,
		Options: writeOptionsFromProto(r.GetOptions()),
	}, err
}

// PutReply converts the result of a write.
func PutReply(res store.WriteResult, sent store.Write) *storepb.PutReply {
	return &storepb.PutReply{
		Versions: siblingsToProto(res.Siblings, sent), Context: res.Context,
		Meta: metaToProto(res.Meta),
	}
}

// WriteResult converts the reply of a write. sent is the value that was written, because the reply
// leaves it out.
func WriteResult(r *storepb.PutReply, sent []byte) (store.WriteResult, error) {
	siblings, err := siblingsFromProto(r.GetVersions(), sent)
	return store.WriteResult{Siblings: siblings, Context: r.GetContext(), Meta: metaFromProto(r.GetMeta())}, err
}

// GetRequest converts a read.
func GetRequest(key store.Key, o store.ReadOptions) *storepb.GetRequest {
	return &storepb.GetRequest{Key: []byte(key), Options: readOptionsToProto(o)}
}

// GetReply converts the result of a read.
func GetReply(res store.ReadResult) *storepb.GetReply {
	return &storepb.GetReply{
		Versions: siblingsToProto(res.Siblings, store.Write{}), Context: res.Context,
		Meta: metaToProto(res.Meta),
	}
}

// ReadResult converts the reply of a read.
func ReadResult(r *storepb.GetReply) (store.ReadResult, error) {
	siblings, err := siblingsFromProto(r.GetVersions(), nil)
	return store.ReadResult{Siblings: siblings, Context: r.GetContext(), Meta: metaFromProto(r.GetMeta())}, err
}
