package runner

import (
	"context"

	"cartwheel/harness"
)

// readLocal reads each node's local copy of a key, if the workload asks for that. It runs before
// the ordinary final reads, which may repair the copies. It returns only journal errors.
func (f *finalReads) readLocal(ctx context.Context, nodes []harness.NodeID, key string) error {
	if !f.o.Workload.LocalReads {
		return nil
	}
	for _, n := range nodes {
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.GetLocal,
			Key: key, Node: n, Phase: harness.Final,
		}
		if _, err := f.record(op); err != nil {
			return err
		}
		if errs := f.failedLocal[n]; len(errs) >= failuresMax {
			op.Kind, op.Error = harness.Fail, "not sent after failures: "+errs[len(errs)-1]
		} else {
			done := f.invoke(ctx, n, harness.Op{F: harness.GetLocal, Key: key, ReadOnly: true})
			op.Kind, op.Error, op.Siblings = done.Kind, done.Error, done.Siblings
			if f.failedLocal[n] = append(errs, op.Error); op.Kind == harness.OK {
				delete(f.failedLocal, n)
			}
		}
		if _, err := f.record(op); err != nil {
			return err
		}
	}
	return nil
}
