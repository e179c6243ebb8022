package transport

import (
	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/membership"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// Answers of the Admin service, see package admin.
type (
	Copy        = admin.Copy
	Status      = admin.Status
	PeerStatus  = admin.PeerStatus
	Drain       = admin.Drain
	HintStat    = admin.HintStat
	TreeReport  = admin.TreeReport
	Members     = admin.Members
	LiveVersion = admin.LiveVersion
	MemberState = admin.MemberState
	Plan        = admin.Plan
	Transfers   = admin.Transfers
)

// The names below have moved to package rpc.

// Write is a put or delete of a client.
//
// Deprecated: use store.Write.
type Write = store.Write

// MessageSizeBytesMax is the limit for one message.
//
// Deprecated: use rpc.MessageSizeBytesMax.
const MessageSizeBytesMax = rpc.MessageSizeBytesMax

// Dial calls rpc.Dial.
//
// Deprecated: use rpc.Dial.
func Dial(address string, extra ...grpc.DialOption) (*grpc.ClientConn, error) {
	return rpc.Dial(address, extra...)
}

// DialFromOutside calls rpc.DialFromOutside.
//
// Deprecated: use rpc.DialFromOutside.
func DialFromOutside(address string, extra ...grpc.DialOption) (*grpc.ClientConn, error) {
	return rpc.DialFromOutside(address, extra...)
}

// ServerOptions calls rpc.ServerOptions.
//
// Deprecated: use rpc.ServerOptions.
func ServerOptions() []grpc.ServerOption { return rpc.ServerOptions() }

// WithBearer calls rpc.WithBearer.
//
// Deprecated: use rpc.WithBearer.
func WithBearer(token func() string) grpc.DialOption { return rpc.WithBearer(token) }

// Requesting calls rpc.Requesting.
//
// Deprecated: use rpc.Requesting.
func Requesting(conn grpc.ClientConnInterface) grpc.ClientConnInterface {
	return rpc.Requesting(conn)
}

// Decode calls rpc.Decode.
//
// Deprecated: use rpc.Decode.
func Decode(err error) error { return rpc.Decode(err) }

// Request calls rpc.Request.
//
// Deprecated: use rpc.Request.
func Request(err error) string { return rpc.Request(err) }

// Unanswered calls rpc.Unanswered.
//
// Deprecated: use rpc.Unanswered.
func Unanswered(err error) bool { return rpc.Unanswered(err) }

// PutRequest calls rpc.PutRequest.
//
// Deprecated: use rpc.PutRequest.
func PutRequest(w Write) *storepb.PutRequest { return rpc.PutRequest(w) }

// DeleteRequest calls rpc.DeleteRequest.
//
// Deprecated: use rpc.DeleteRequest.
func DeleteRequest(w Write) *storepb.DeleteRequest { return rpc.DeleteRequest(w) }

// GetRequest calls rpc.GetRequest.
//
// Deprecated: use rpc.GetRequest.
func GetRequest(key store.Key, o store.ReadOptions) *storepb.GetRequest {
	return rpc.GetRequest(key, o)
}

// WriteResult calls rpc.WriteResult.
//
// Deprecated: use rpc.WriteResult.
func WriteResult(r *storepb.PutReply, sent []byte) (store.WriteResult, error) {
	return rpc.WriteResult(r, sent)
}

// ReadResult calls rpc.ReadResult.
//
// Deprecated: use rpc.ReadResult.
func ReadResult(r *storepb.GetReply) (store.ReadResult, error) { return rpc.ReadResult(r) }

// CopyOf calls rpc.CopyOf.
//
// Deprecated: use rpc.CopyOf.
func CopyOf(r *storepb.ReadReplicaReply) (Copy, error) { return rpc.CopyOf(r) }

// HintStatsOf calls rpc.HintStatsOf.
//
// Deprecated: use rpc.HintStatsOf.
func HintStatsOf(r *storepb.HintStatsReply) []HintStat { return rpc.HintStatsOf(r) }

// StatusOf calls rpc.StatusOf.
//
// Deprecated: use rpc.StatusOf.
func StatusOf(r *storepb.StatusReply) Status { return rpc.StatusOf(r) }

// DrainOf calls rpc.DrainOf.
//
// Deprecated: use rpc.DrainOf.
func DrainOf(r *storepb.DrainReply) Drain { return rpc.DrainOf(r) }

// TreeReportOf calls rpc.TreeReportOf.
//
// Deprecated: use rpc.TreeReportOf.
func TreeReportOf(r *storepb.TreesReply) (TreeReport, error) { return rpc.TreeReportOf(r) }

// BackupOf calls rpc.BackupOf.
//
// Deprecated: use rpc.BackupOf.
func BackupOf(r *storepb.BackupReply) admin.Backup { return rpc.BackupOf(r) }

// ArchiveOf calls rpc.ArchiveOf.
//
// Deprecated: use rpc.ArchiveOf.
func ArchiveOf(r *storepb.BackupReply) admin.Archive { return rpc.ArchiveOf(r) }

// MembersOf calls rpc.MembersOf.
//
// Deprecated: use rpc.MembersOf.
func MembersOf(r *storepb.MembersReply) Members { return rpc.MembersOf(r) }

// PlanOf calls rpc.PlanOf.
//
// Deprecated: use rpc.PlanOf.
func PlanOf(r *storepb.PlanReply) Plan { return rpc.PlanOf(r) }

// TransfersOf calls rpc.TransfersOf.
//
// Deprecated: use rpc.TransfersOf.
func TransfersOf(r *storepb.TransfersReply) Transfers { return rpc.TransfersOf(r) }

// WishesToProto calls rpc.WishesToProto.
//
// Deprecated: use rpc.WishesToProto.
func WishesToProto(wishes []membership.Wish) []*storepb.Wish { return rpc.WishesToProto(wishes) }

// WishesFromProto calls rpc.WishesFromProto.
//
// Deprecated: use rpc.WishesFromProto.
func WishesFromProto(wishes []*storepb.Wish) []membership.Wish {
	return rpc.WishesFromProto(wishes)
}
