package register

// findObviousViolation finds obvious violations without a search, and returns the operations that
// prove one, or nil. An operation is refuted if it saw a value that had not been written yet. It is
// also refuted if the value was definitely overwritten: another write began after all writes of the
// value had ended, and ended before the operation began.
func (q *linearizationSearch) findObviousViolation() []int32 {
	type written struct {
		end int32 // latest completion among the value's writes so far
		by  int32 // the value's most recently invoked write
	}

	values := make([]written, len(q.values))
	for i := range values {
		values[i] = written{noOp, noOp}
	}

	// Among the completed writes: the one invoked last, and the last one with a different value.
	newest := [2]int32{noOp, noOp}

	// For each operation, the completed write that overwrote its value.
	over := make([]int32, len(q.effects))
	for _, e := range q.events {
		o := &q.effects[e.op]
		needs := o.requiredValue != anyValue && !o.negated && !o.optional
		switch {
		case !e.end:
			if over[e.op] = newest[0]; needs && newest[0] != noOp &&
				q.effects[newest[0]].writtenValue == o.requiredValue {
				over[e.op] = newest[1]
			}
			if !o.readOnly() {
				values[o.writtenValue] = written{max(o.end, values[o.writtenValue].end), e.op}
			}
			continue
		case needs:
			w, x := values[o.requiredValue], over[e.op]
			if w.by == noOp && o.requiredValue != 0 {
				return []int32{e.op}
			}
			if x != noOp && w.end < q.effects[x].call {
				if w.by == noOp {
					return []int32{x, e.op}
				}
				return []int32{w.by, x, e.op}
			}
		}

		if !o.readOnly() {
			newest = q.updateNewestWrites(newest, e.op)
		}
	}
	return nil
}

// updateNewestWrites updates the pair of newest writes with one that has just completed.
func (q *linearizationSearch) updateNewestWrites(newest [2]int32, op int32) [2]int32 {
	o := &q.effects[op]
	for i, n := range newest {
		if n == noOp || q.effects[n].call < o.call {
			if i == 0 && n != noOp && q.effects[n].writtenValue != o.writtenValue {
				newest[1] = n
			}
			newest[i] = op
			break
		}
		if q.effects[n].writtenValue == o.writtenValue {
			break
		}
	}
	return newest
}
