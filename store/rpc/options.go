package rpc

import (
	"time"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// countToProto converts an option. Values that are out of range stay invalid instead of wrapping
// around.
func countToProto(n int) uint32 {
	if n < 0 || n > 1<<30 {
		return 1 << 30
	}
	return uint32(n)
}

func readOptionsToProto(o store.ReadOptions) *storepb.ReadOptions {
	return &storepb.ReadOptions{
		N:            countToProto(o.N),
		R:            countToProto(o.R),
		Pr:           countToProto(o.PR),
		NodeConfirms: countToProto(o.NodeConfirms),
		Mode:         storepb.Mode(o.Mode),
		Repair:       storepb.Repair(o.Repair),
		NotFound:     storepb.NotFound(o.NotFound),
		TimeoutNanos: int64(o.Timeout),
		Floor:        o.Floor,
	}
}

// ReadOptionsOf converts the options of a read.
func ReadOptionsOf(o *storepb.ReadOptions) store.ReadOptions {
	return store.ReadOptions{
		N:            int(o.GetN()),
		R:            int(o.GetR()),
		PR:           int(o.GetPr()),
		NodeConfirms: int(o.GetNodeConfirms()),
		Mode:         enumFromProto[store.Mode](o.GetMode()),
		Repair:       enumFromProto[store.RepairMode](o.GetRepair()),
		NotFound:     enumFromProto[store.NotFoundMode](o.GetNotFound()),
		Timeout:      time.Duration(o.GetTimeoutNanos()),
		Floor:        o.GetFloor(),
	}
}

func writeOptionsToProto(o store.WriteOptions) *storepb.WriteOptions {
	return &storepb.WriteOptions{
		N:            countToProto(o.N),
		W:            countToProto(o.W),
		Pw:           countToProto(o.PW),
		Dw:           countToProto(o.DW),
		NodeConfirms: countToProto(o.NodeConfirms),
		Mode:         storepb.Mode(o.Mode),
		Durability:   storepb.Durability(o.Durability),
		TimeoutNanos: int64(o.Timeout),
		TtlNanos:     int64(o.TTL),
	}
}

func writeOptionsFromProto(o *storepb.WriteOptions) store.WriteOptions {
	return store.WriteOptions{
		N:            int(o.GetN()),
		W:            int(o.GetW()),
		PW:           int(o.GetPw()),
		DW:           int(o.GetDw()),
		NodeConfirms: int(o.GetNodeConfirms()),
		Mode:         enumFromProto[store.Mode](o.GetMode()),
		Durability:   enumFromProto[store.Durability](o.GetDurability()),
		Timeout:      time.Duration(o.GetTimeoutNanos()),
		TTL:          time.Duration(o.GetTtlNanos()),
	}
}
