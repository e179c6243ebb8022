package workloads_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/batch"
	"cartwheel/workloads"
)

// queue is a complete example of a workload without keys. Its operations are:
//
//	{"f":"enqueue","args":"item"}
//	{"f":"drain"}, whose result has the items that it removed
//
// The final reads drain the queue until it is empty on all nodes.
var queue = workloads.Definition{
	Name: "queue", DataName: "queues", Doc: "every acknowledged item is delivered",
	For: func(t harness.Terms) (p workloads.Parts, err error) {
		p.Generator = func(s harness.Setup) harness.Generator {
			return generator.Stagger(s.Rate, s.Seed, generator.Func(drawQueueOp))
		}
		p.FinalRead = func(string) harness.Op { return harness.Op{F: "drain"} }
		p.Checks = []property.Check{property.WithProperties(batch.NewWholeChecker("queue", checkQueue),
			property.NoPhantoms, property.NoLostWrites, property.Convergence)}
		return p, workloads.RequireFunctions(t, []string{"enqueue", "drain"})
	},
}

func drawQueueOp(c harness.GenContext, _ int) harness.Op {
	if c.Rand.IntN(4) == 0 {
		return harness.Op{F: "drain"}
	}
	return harness.Op{F: "enqueue", Args: fmt.Appendf(nil, `"%x"`, c.Rand.Uint64())}
}

func checkQueue(_ context.Context, h []harness.Op) harness.Finding {
	found := finding.Collect(finding.Terms{}, "phantom", "lost-item")
	report := func(kind, item string, index int) {
		found.Add(kind, 0, func() harness.Anomaly {
			return harness.Anomaly{Element: item, Ops: []int{index}, Story: []string{kind + " " + item}}
		})
	}

	queued, delivered, acknowledged := map[string]bool{}, map[string]bool{}, map[string]int{}
	drained := false
	for _, op := range h {
		var items []json.RawMessage
		switch {
		case op.F == "enqueue" && op.Kind == harness.Invoke:
			queued[string(op.Args)] = true
		case op.F == "enqueue" && op.Kind == harness.Fail:
			delete(queued, string(op.Args))
		case op.F == "enqueue" && op.Kind == harness.OK:
			acknowledged[string(op.Args)] = op.Index
		case op.Kind == harness.Info && (op.F == "drain" || op.Action == "drain"):
			return finding.Unknown("a drain may have removed items")
		case json.Unmarshal(op.Result, &items) == nil:
			drained = op.F == harness.ReplicaRead
		}

		for _, raw := range items {
			if item := string(raw); !queued[item] || delivered[item] {
				report("phantom", item, op.Index)
			}
			delivered[string(raw)] = true
		}
	}

	for _, item := range slices.Sorted(maps.Keys(acknowledged)) {
		if drained && !delivered[item] {
			report("lost-item", item, acknowledged[item])
		}
	}
	return found.WithCases(len(queued)).Finding("the queue", nil, nil)
}
