package imported

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/internal/testmark"
	"cartwheel/workloads/kv"
)

// In these chains each model is stronger than the next. One that begins with "check" is a model of
// imported histories, and the others are those of runs. Runs count all final reads, and imported
// histories only the last, so no chain leads from the second kind to the first.
var (
	withoutSiblings = []string{
		"linearizable > quorum > eventual > lww", "quorum > quorum+lww > lww",
		"linearizable > session > eventual", "quorum > check quorum",
	}
	collections = append([]string{
		"quorum+lww > check quorum+lww", "check quorum > check quorum+lww",
	}, withoutSiblings...)
	linearizable = append([]string{"linearizable > check > check quorum"}, collections...)
	siblings     = []string{"quorum+siblings > siblings", "check quorum+siblings > check"}
)

func TestNoHistoryPassesAModelAndFailsAWeakerOne(t *testing.T) {
	testmark.Slow(t)
	imported := []string{"check > check quorum > check quorum+lww"}
	for name, c := range map[string]struct {
		historyKind
		chains []string
	}{
		"register": {historyKind{workload: "register", model: "register"}, linearizable},
		"deletes":  {historyKind{workload: "delete", model: "register", deletes: true}, linearizable},
		"set":      {historyKind{workload: "set", model: "set"}, append(collections, "linearizable > check")},
		"list":     {historyKind{workload: "list-append", model: "list-append"}, linearizable},
		"counter": {
			historyKind{workload: "counter", model: "counter"}, append(withoutSiblings, "check > check quorum"),
		},
		"siblings":              {historyKind{workload: "register", model: "mvr"}, siblings},
		"siblings with deletes": {historyKind{workload: "delete", model: "mvr", deletes: true}, siblings},
		"repeated values":       {historyKind{model: "register", deletes: true, repeats: true}, imported},
		"repeated elements":     {historyKind{model: "list-append", repeats: true}, imported},
		"initial value":         {historyKind{model: "register", initial: "1"}, imported},
		"initial value again": {
			historyKind{model: "register", initial: "1", deletes: true, repeats: true}, imported,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.compareModels(t, c.chains)
		})
	}
}

// A historyKind is a kind of history.
type historyKind struct {
	workload, model  string
	initial          string
	deletes, repeats bool
}

// compareModels checks random histories against the models of all chains.
func (k historyKind) compareModels(t *testing.T, chains []string) {
	counts := make(map[string]map[harness.Verdict]int)
	for seed := range checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable)) / 50 {
		h, correct := k.randomHistory(uint64(seed))
		findings := make(map[string]harness.Finding)
		for _, chain := range chains {
			passed := ""
			for model := range strings.SplitSeq(chain, " > ") {
				f, checked := findings[model]
				if !checked {
					f = k.check(t, model, slices.Clone(h))
					findings[model] = f
				}
				if f.Verdict == invalid && (correct || passed != "") {
					t.Fatalf("seed %d passes %s, but fails %s: %s\n%s",
						seed, cmp.Or(passed, "as a correct store"), model, f.Summary, checkertest.Print(h))
				}
				if f.Verdict == valid {
					passed = model
				}
			}
		}

		for model, f := range findings {
			if counts[model] == nil {
				counts[model] = make(map[harness.Verdict]int)
			}
			counts[model][f.Verdict]++
		}
	}

	for model, n := range counts {
		if n[valid] == 0 || n[invalid] == 0 {
			t.Errorf("%s has the verdicts %v, so the histories do not test it", model, n)
		}
	}
}

// check returns the worst finding for a history under a model.
func (k historyKind) check(t *testing.T, model string, h []harness.Op) harness.Finding {
	if promise, ok := strings.CutPrefix(model, "check"); ok {
		c, err := New(Options{
			Model: k.model, Isolation: strings.TrimSpace(promise), Initial: k.initial,
			Budget:      time.Minute,
			memoryBytes: 1 << 30, // reading the machine's limit takes longer than the check
		})
		if err != nil {
			t.Fatal(err)
		}
		res, _, err := c.checkSource(t.Context(), sourceOf(h, nil))
		if err != nil {
			t.Fatal(err)
		}
		return harness.Finding{Verdict: res.Verdict, Summary: strings.Join(res.Reasons, "; ")}
	}

	w, err := kv.New(k.workload, harness.Terms{
		Model:    harness.ConsistencyModel(model),
		Can:      []string{harness.Get, harness.Put, harness.Delete, harness.Add, harness.Append},
		Contexts: k.model == "mvr",
	})
	if err != nil {
		t.Fatal(err)
	}

	worst := harness.Finding{Verdict: valid}
	for _, c := range w.Checkers {
		if c.Name() == "liveness" || c.Name() == "availability" { // they are part of no model
			continue
		}
		if f := c.Check(t.Context(), h); f.Verdict != valid && worst.Verdict != invalid {
			worst = f
		}
	}
	return worst
}

// A randomStore has a single copy of one key, and records its history. Its reads may be wrong.
type randomStore struct {
	historyKind
	*rand.Rand
	wrong   int                 // the percentage of reads that are
	states  [][]string          // the values or elements of the key, after each write
	tokens  map[string][]string // what each read showed
	context map[int][]byte      // the token of each process's last read
	late    []harness.Op        // indeterminate writes that may still take effect
	h       []harness.Op
	correct bool
}

// randomHistory returns a random history with indeterminate writes and rounds of final reads, and
// whether all of its reads were right.
func (k historyKind) randomHistory(seed uint64) (h []harness.Op, correct bool) {
	r := &randomStore{
		historyKind: k, Rand: rand.New(rand.NewPCG(seed, 0)), correct: true,
		states: [][]string{strings.Fields(k.initial)},
		tokens: map[string][]string{}, context: map[int][]byte{},
	}

	r.wrong = []int{0, 10, 25, 60}[r.IntN(4)]
	r.runClients(3 + r.IntN(10))
	for range 1 + r.IntN(3) {
		for _, node := range []harness.NodeID{"n1", "n2", "n3"} {
			op := harness.Op{
				Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.ReplicaRead,
				Node: node, Phase: harness.Final,
			}
			r.record(op)
			r.record(r.execute(op))
		}
	}
	return r.h, r.correct
}

// runClients lets three clients run that many operations. Each has three steps, in which it is
// invoked, executed and answered.
func (r *randomStore) runClients(operations int) {
	clients := []harness.Op{{Process: 0}, {Process: 1}, {Process: 2}}
	for answered, begun := 0, 0; answered < operations; {
		op := &clients[r.IntN(len(clients))]
		switch {
		case op.Kind == harness.Invoke:
			*op = r.execute(*op)
		case op.Kind != "":
			r.record(*op)
			answered++
			if op.Kind == harness.Info {
				op.Process += len(clients)
			}
			op.Kind = ""
		case begun < operations:
			begun++
			*op = r.chooseOp(op.Process, begun)
			r.record(*op)
		}
	}
}

func (r *randomStore) record(op harness.Op) {
	op.Key, op.Index, op.Time = "k", len(r.h), time.Duration(len(r.h))*time.Millisecond
	if op.Kind == harness.OK && op.F == harness.Get {
		r.context[op.Process] = op.Token
	}
	r.h = append(r.h, op)
}

// chooseOp returns the nth invocation.
func (r *randomStore) chooseOp(process, n int) harness.Op {
	op := harness.Op{Process: process, Kind: harness.Invoke, Phase: harness.Load}
	value := strconv.Itoa(n + 1)
	if r.repeats {
		value = strconv.Itoa(1 + r.IntN(4))
	}

	switch {
	case r.IntN(2) == 0:
		op.F = harness.Get
		return op
	case r.model == "set", r.model == "counter":
		op.F, op.Element = harness.Add, value
	case r.model == "list-append":
		op.F, op.Element = harness.Append, value
	case r.deletes && r.IntN(3) == 0:
		op.F = harness.Delete
	default:
		op.F, op.Value = harness.Put, value
	}

	if r.model == "mvr" {
		op.Context = r.context[process]
	}
	return op
}

// execute returns the completion of an operation. An indeterminate write may take effect first.
func (r *randomStore) execute(op harness.Op) harness.Op {
	if len(r.late) > 0 && r.IntN(5) == 0 {
		r.apply(r.late[0])
		r.late = r.late[1:]
	}

	switch chance := r.IntN(20); {
	case chance == 0:
		op.Kind, op.Error = harness.Fail, "refused"
	case !op.Changes():
		op.Kind, op.Siblings = harness.OK, r.read()
		op.Token = fmt.Append(nil, len(r.tokens))
		r.tokens[string(op.Token)] = nil
		for _, s := range op.Siblings {
			r.tokens[string(op.Token)] = append(r.tokens[string(op.Token)], s.Value)
		}
	case chance < 7:
		op.Kind, op.Error = harness.Info, "timeout"
		r.late = append(r.late, op)
	default:
		op.Kind = harness.OK
		r.apply(op)
	}
	return op
}

func (r *randomStore) apply(write harness.Op) {
	kept := slices.DeleteFunc(slices.Clone(r.states[len(r.states)-1]), func(v string) bool {
		return r.model == "register" || slices.Contains(r.tokens[string(write.Context)], v)
	})
	r.states = append(r.states, append(kept, strings.Fields(write.Value+write.Element)...))
}

// read returns the key's state, or else an earlier one, a part of it, or a value that may not have
// been written.
func (r *randomStore) read() (siblings []harness.Sibling) {
	state := r.states[len(r.states)-1]
	if r.IntN(100) < r.wrong {
		r.correct = false
		switch chance := r.IntN(10); {
		case chance == 0:
			state = []string{strconv.Itoa(1 + r.IntN(8))}
		case chance < 3:
			state = state[r.IntN(len(state)+1):]
		default:
			state = r.states[r.IntN(len(r.states))]
		}
	}

	sum := 0
	var items []string
	for _, v := range state {
		n, _ := strconv.Atoi(v)
		sum += n
		items = append(items, strconv.Quote(v))
		siblings = append(siblings, harness.Sibling{Value: v})
	}

	switch r.model {
	case "counter":
		return []harness.Sibling{{Value: strconv.Itoa(sum)}}
	case "set", "list-append":
		return []harness.Sibling{{Value: `{"items":[` + strings.Join(items, ",") + `]}`}}
	}
	return siblings
}
