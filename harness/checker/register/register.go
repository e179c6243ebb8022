package register

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// A register is a key with a single value, which is initially empty.
type register struct {
	key              string
	ops              []registerOp      // in call order
	siblingAnomalies []harness.Anomaly // reads that showed siblings
	doubt            string            // why it cannot be checked
}

// A registerOp is a write or a read of a register. Its interval is closed.
type registerOp struct {
	process             int
	write               bool
	isDelete, isOmitted bool   // only while the register is built
	value               string // the value written or read; empty for the initial value
	call                time.Duration
	ret                 time.Duration // timeline.Forever for a write that may take effect at any later time
	inv, done           int           // indexes of its history lines; done may be index.None
	invocation          *harness.Op   // its invocation, or nil if the value says enough about it
}

func siblingsAnomaly(inv, done harness.Op) harness.Anomaly {
	return harness.Anomaly{
		Kind: SiblingsInRegister,
		Key:  inv.Key,
		Ops:  []int{inv.Index, done.Index},
		Story: []string{fmt.Sprintf("%s of key %s showed %s at %s: a register has one value at a time.",
			story.Subject(inv), inv.Key, story.Siblings(done.Siblings), story.Time(done.Time))},
	}
}

// validate returns an error if the register's operations are not a well-formed history. Porcupine
// does not check that, and could return a wrong verdict.
func (r *register) validate() error {
	busy := make(map[int]*registerOp)
	for i := range r.ops {
		o := &r.ops[i]
		if o.ret < o.call {
			return fmt.Errorf("op %d ended before it began", o.inv)
		}
		if i > 0 && o.call < r.ops[i-1].call {
			return fmt.Errorf("op %d is out of order", o.inv)
		}
		if before, ok := busy[o.process]; ok && (before.ret == timeline.Forever || before.ret > o.call) {
			return fmt.Errorf("process %d began op %d during op %d", o.process, o.inv, before.inv)
		}
		busy[o.process] = o
	}
	return nil
}

// resolvePendingWrites gives every write a completion time, which makes the search much smaller. An
// indeterminate write that was never read is dropped, since it can always be ordered last. One
// that was read must have taken effect before the first such read ended. If values are unique,
// this does not change the verdict.
func resolvePendingWrites(ops []registerOp) []registerOp {
	first := make(map[string]time.Duration)
	for _, o := range ops {
		if end, ok := first[o.value]; !o.write && (!ok || o.ret < end) {
			first[o.value] = o.ret
		}
	}

	out := slices.Clone(ops)
	out = slices.DeleteFunc(out, func(o registerOp) bool {
		_, read := first[o.value]
		return o.write && o.ret == timeline.Forever && !read
	})

	for i := range out {
		if out[i].write && out[i].ret == timeline.Forever {
			// A read that ended before the write began stays a contradiction.
			out[i].ret = max(out[i].call, first[out[i].value])
		}
	}
	return out
}
