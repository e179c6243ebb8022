package verdict

import (
	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

// missedReadsMin is how many gets must have missed the put of another node before that says
// something about the cluster.
const missedReadsMin = 10

// unconnectedReasons returns the headline of a failed run in which no node ever returned a value
// that was put through another. The likely cause is the set-up. The verdict stays, because a store
// whose replication is broken looks the same.
func unconnectedReasons(res harness.Result, h *batch.History) []string {
	if res.Verdict == harness.Valid || !res.Plan.ThirdParty() {
		return nil
	}

	var reads readOrigins
	for lines := range h.Batches() {
		if reads.add(lines); reads.sawOther {
			return nil
		}
	}
	if reads.missed < missedReadsMin {
		return nil
	}

	reason := "no node of " + StoreName(res.Plan) + " ever returned a value that was written through another node, " +
		"so the nodes may not form one cluster, or clients may bypass a gateway"
	if !reads.sawOwn {
		reason = "no read of " + StoreName(res.Plan) + " ever returned a value that was written, " +
			"so the client may not fit the store"
	}
	return []string{reason}
}

// readOrigins records through which nodes the values were put that reads have returned.
type readOrigins struct {
	sawOwn, sawOther bool
	missed           int // gets of a key after another node had acknowledged a put
}

func (r *readOrigins) add(lines []harness.Op) {
	type version struct{ key, value string }
	writers, lastWriter := map[version]harness.NodeID{}, map[string]harness.NodeID{}

	for _, op := range lines {
		switch {
		case op.F == harness.Put && op.Kind == harness.Invoke:
			writers[version{op.Key, op.Value}] = op.Node
		case op.F == harness.Put && op.Kind == harness.OK:
			lastWriter[op.Key] = op.Node
		case op.F == harness.Get && op.Kind == harness.OK && lastWriter[op.Key] != "" && lastWriter[op.Key] != op.Node:
			r.missed++
		}

		for _, s := range op.Siblings {
			if writer, known := writers[version{op.Key, s.Value}]; known {
				r.sawOwn, r.sawOther = r.sawOwn || writer == op.Node, r.sawOther || writer != op.Node
			}
		}
	}
}
