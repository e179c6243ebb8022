package isolation

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

// A testStep is a micro-operation. A register is a list whose reads show only the last element.
type testStep struct {
	key   int
	write int   // 0: a read
	read  []int // nil: the read found nothing
}

type testTxn struct {
	process    int
	begin, end int // positions in the history
	outcome    harness.Kind
	steps      []testStep
}

// A simulation is a database that runs random transactions, one micro-operation at a time.
type simulation struct {
	registers    bool
	model        model // the isolation that the database implements
	txns         int
	clients      int
	keys         int
	writesPerKey int     // after that many writes, a new key replaces a key
	unsure       float64 // share of transactions that fail or end with an unknown outcome
}

// run returns the transactions in the order of their invocations.
func (s simulation) run(r *rand.Rand) (all []*testTxn) {
	type open struct {
		*testTxn
		next, snapshot int
	}

	type write struct{ value, commit int }
	logs, writes := make(map[int][]write), make([]int, s.keys)
	running, processes := make([]*open, s.clients), make([]int, s.clients)
	sessions := make([]int, s.clients) // the commits when each client's last transaction ended
	commits, lines := 0, 0
	for active := 0; len(all) < s.txns || active > 0; {
		client := r.IntN(s.clients)
		switch t := running[client]; {
		case t == nil && len(all) < s.txns:
			t = &open{testTxn: &testTxn{process: client + processes[client], begin: lines}}
			if t.snapshot = commits; s.model.ordering != realtimeOrder && r.IntN(3) == 0 {
				t.snapshot = max(0, commits-r.IntN(3))
			}
			if s.model.ordering == processOrder {
				t.snapshot = max(t.snapshot, sessions[client])
			}
			for range 1 + r.IntN(4) {
				slot := r.IntN(s.keys)
				step := testStep{key: writes[slot]/s.writesPerKey*s.keys + slot}
				if r.IntN(2) == 0 {
					step.write, writes[slot] = 1+writes[slot]%s.writesPerKey, writes[slot]+1
				}
				t.steps = append(t.steps, step)
			}
			running[client], all, active, lines = t, append(all, t.testTxn), active+1, lines+1
		case t == nil:
		case t.next < len(t.steps):
			if step := &t.steps[t.next]; step.write == 0 {
				for _, w := range logs[step.key] {
					if w.commit <= t.snapshot || s.model.level <= readCommitted {
						step.read = append(step.read, w.value)
					}
				}
				step.read = expectedRead(t.steps[:t.next], step.key, step.read, s.registers)
			}
			t.next++
		default:
			writer := slices.ContainsFunc(t.steps, func(s testStep) bool { return s.write > 0 })
			conflict := slices.ContainsFunc(t.steps, func(step testStep) bool {
				log := logs[step.key]
				checked := s.model.level == serializable && writer && step.write == 0 ||
					s.model.level == snapshotIsolation && step.write > 0 ||
					!s.registers && step.write > 0 && slices.ContainsFunc(t.steps, func(o testStep) bool {
						return o.key == step.key && o.write == 0 && s.model.level > readCommitted
					})
				return checked && len(log) > 0 && log[len(log)-1].commit > t.snapshot
			})
			if t.outcome = harness.Fail; !conflict && r.Float64() >= s.unsure/2 {
				t.outcome, commits = harness.OK, commits+1
				for _, step := range t.steps {
					if step.write > 0 {
						logs[step.key] = append(logs[step.key], write{step.write, commits})
					}
				}
			}
			if r.Float64() < s.unsure/2 {
				t.outcome, processes[client] = harness.Info, processes[client]+s.clients
			}
			sessions[client] = commits
			running[client], t.end, active, lines = nil, lines, active-1, lines+1
		}
	}
	return all
}

// expectedRead returns the result of a read of a key, given the committed writes and the earlier
// steps of the read's transaction.
func expectedRead(before []testStep, key int, committed []int, register bool) []int {
	all := slices.Clone(committed)
	for _, s := range before {
		if s.key == key && s.write > 0 {
			all = append(all, s.write)
		}
	}
	if register {
		return all[max(0, len(all)-1):]
	}
	return all
}

func historyOf(txns []*testTxn, registers bool) []harness.Op {
	h := make([]harness.Op, 2*len(txns))
	for _, t := range txns {
		args, result := make([]txn.MicroOp, len(t.steps)), make([]txn.MicroOp, len(t.steps))
		for i, s := range t.steps {
			args[i] = txn.MicroOp{F: txn.Read, Key: strconv.Itoa(s.key)}
			if s.write > 0 {
				if args[i].F, args[i].Value = txn.Append, encode(s.write); registers {
					args[i].F = txn.Write
				}
			}
			if result[i] = args[i]; len(s.read) > 0 && registers {
				result[i].Value = encode(s.read[0])
			} else if len(s.read) > 0 {
				result[i].Value = encode(s.read)
			}
		}

		op := harness.Op{Process: t.process, Kind: harness.Invoke, F: txn.Txn, Args: encode(args)}
		op.Index, op.Time = t.begin, time.Duration(t.begin)
		h[t.begin] = op
		op.Index, op.Time, op.Kind = t.end, time.Duration(t.end), t.outcome
		if op.Kind == harness.OK {
			op.Result = encode(result)
		}
		h[t.end] = op
	}
	return h
}

func encode(value any) json.RawMessage {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return text
}
