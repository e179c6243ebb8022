package finalstate

import (
	"encoding/json"
	"slices"
	"time"

	"cartwheel/harness"
)

// EndOfLoad returns the time by which all client operations had ended and all faults were healed.
func EndOfLoad(h []harness.Op) time.Duration {
	for _, op := range slices.Backward(h) {
		if op.Process != harness.FinalProcess {
			return op.Time
		}
	}
	return 0
}

// RepairOp is the function of the lines that record the store's repair command on one node.
const RepairOp = "repair"

type settleArgs struct {
	Backends []harness.NodeID `json:"backends"`
}

// SettleArgs returns the Args of the line that begins the settle phase. They name the services that
// may hold data, and that no final read goes through.
func SettleArgs(layout harness.Layout) json.RawMessage {
	var args settleArgs
	for _, n := range layout.NodesOr(nil) {
		if layout.IsBackend(n) && !layout.HoldsNoData(n) {
			args.Backends = append(args.Backends, n)
		}
	}
	for _, service := range layout.DataOutside {
		args.Backends = append(args.Backends, harness.NodeID(service))
	}
	if args.Backends == nil {
		return nil
	}

	data, _ := json.Marshal(args) // strings always marshal
	return data
}

// Backends returns the services of [SettleArgs].
func Backends(h []harness.Op) []harness.NodeID {
	var args settleArgs
	if i := slices.IndexFunc(h, func(op harness.Op) bool { return op.Phase == harness.Settle }); i >= 0 {
		_ = json.Unmarshal(h[i].Args, &args) // most runs have none
	}
	return args.Backends
}
