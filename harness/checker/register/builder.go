package register

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// registersByBatch yields the registers of each batch, sorted by key. It also yields whether the
// batch has operations that only a search can check: compare-and-sets, appends, deletes, or puts
// that repeat a value. The registers are valid until the next batch.
func registersByBatch(h *batch.History) iter.Seq2[[]*register, bool] {
	return func(yield func([]*register, bool) bool) {
		var spare [][]registerOp
		for lines := range h.Streams() {
			b := registerBuilder{
				byKey: make(map[string]*register), open: make(map[int]openCall), isUpdated: make(map[string]bool),
				spare: spare,
			}
			for op := range lines {
				b.add(op)
			}

			registers, needsSearch := b.finish()
			if !yield(registers, needsSearch) {
				return
			}

			spare = b.spare
			for _, r := range registers {
				if cap(r.ops) <= reusedOpsMax && len(spare) < reusedRegistersMax {
					clear(r.ops)
					spare = append(spare, r.ops[:0])
				}
			}
		}
	}
}

// These limit the memory that is kept from one batch to the next.
const reusedRegistersMax, reusedOpsMax = 32, 4096

// A registerBuilder converts lines to registers, without keeping the lines. It omits writes that
// definitely failed and reads that did not succeed.
type registerBuilder struct {
	byKey       map[string]*register
	open        map[int]openCall // by process
	isUpdated   map[string]bool  // by key: whether a compare-and-set or an append may have changed it
	needsSearch bool
	spare       [][]registerOp // memory of earlier batches
}

type openCall struct {
	f, key   string
	register *register // nil for functions other than get, put and delete
	position int       // in the register's operations
}

func (b *registerBuilder) add(op *harness.Op) {
	if op.Process < 0 {
		return
	}
	if op.Kind == harness.Invoke {
		b.open[op.Process] = b.invoke(op)
	} else if call, isOpen := b.open[op.Process]; isOpen {
		delete(b.open, op.Process)
		b.complete(call, op)
	}
}

func (b *registerBuilder) invoke(op *harness.Op) openCall {
	if op.F != harness.Get && op.F != harness.Put && op.F != harness.Delete {
		return openCall{f: op.F, key: op.Key}
	}

	r := b.byKey[op.Key]
	if r == nil {
		r = &register{key: op.Key}
		b.byKey[op.Key] = r
		if last := len(b.spare) - 1; last >= 0 {
			r.ops, b.spare = b.spare[last], b.spare[:last]
		}
	}

	o := registerOp{
		process: op.Process, call: op.Time, ret: timeline.Forever, inv: op.Index, done: index.None,
		write: op.F == harness.Put, isDelete: op.F == harness.Delete, isOmitted: op.F == harness.Get,
	}
	if o.write {
		o.value = op.Value
	}
	if op.Action != "" {
		o.invocation = new(*op)
	}
	if len(r.ops) == cap(r.ops) { // append grows in smaller steps, and so copies more
		r.ops = append(make([]registerOp, 0, 2*len(r.ops)), r.ops...)
	}
	r.ops = append(r.ops, o)
	return openCall{op.F, op.Key, r, len(r.ops) - 1}
}

func (b *registerBuilder) complete(call openCall, done *harness.Op) {
	if call.register == nil {
		mayHaveWritten := (call.f == harness.CAS || call.f == harness.Append) && done.Kind != harness.Fail
		if mayHaveWritten {
			b.isUpdated[call.key] = true
		}
		b.needsSearch = b.needsSearch || mayHaveWritten || call.f == harness.CAS && done.Error == ""
		return
	}

	o := &call.register.ops[call.position]
	o.done, o.isOmitted = done.Index, o.isOmitted || done.Kind == harness.Fail
	if done.Kind != harness.OK {
		return
	}
	o.ret = done.Time
	if call.f != harness.Get {
		return
	}

	live := 0
	for _, s := range done.Siblings {
		if !s.Tombstone {
			live, o.value = live+1, s.Value
		}
	}
	if o.isOmitted = live > 1; o.isOmitted {
		invocation := *done // a completion repeats its fields
		invocation.Index = o.inv
		call.register.siblingAnomalies = append(call.register.siblingAnomalies, siblingsAnomaly(invocation, *done))
	}
}

func (b *registerBuilder) finish() (all []*register, needsSearch bool) {
	for _, call := range b.open {
		b.complete(call, &harness.Op{Kind: harness.Info, Index: index.None})
	}

	for _, key := range slices.Sorted(maps.Keys(b.byKey)) {
		r := b.byKey[key]
		b.setDoubtIfAmbiguous(r)
		r.ops = slices.DeleteFunc(r.ops, func(o registerOp) bool { return o.isOmitted || o.isDelete })
		slices.SortFunc(r.siblingAnomalies, func(x, y harness.Anomaly) int { return cmp.Compare(x.Ops[0], y.Ops[0]) })
		all = append(all, r)
	}
	return all, b.needsSearch
}

// setDoubtIfAmbiguous sets the doubt of a register whose reads cannot be attributed to its writes.
func (b *registerBuilder) setDoubtIfAmbiguous(r *register) {
	if b.isUpdated[r.key] {
		r.doubt = "the fast check of linearizability cannot check conditional writes or appends"
	}

	written := make(map[string]int, len(r.ops)/2) // by value: the index of its write
	for _, o := range r.ops {
		switch {
		case o.isOmitted:
		case o.isDelete:
			r.doubt = fmt.Sprintf("op %d is a delete, whose value is not unique", o.inv)
			b.needsSearch = true
		case o.write:
			other, isRepeated := written[o.value]
			if isRepeated {
				r.doubt = fmt.Sprintf("ops %d and %d both wrote %s", other, o.inv, story.Value(o.value))
			} else if o.value == "" {
				r.doubt = fmt.Sprintf("op %d wrote the empty value, which means that nothing was written", o.inv)
			}
			b.needsSearch = b.needsSearch || isRepeated || o.value == ""
			written[o.value] = o.inv
		}
	}
}
