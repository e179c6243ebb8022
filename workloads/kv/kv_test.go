package kv

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
	"cartwheel/harness/history"
)

// A memStore is an in-memory store that is correct unless its fields enable a defect.
type memStore struct {
	stale   bool // some reads return the value from two writes ago
	loses   int  // drop one in this many acknowledged writes
	differs bool // one node keeps an overwritten value
	kind    string

	values map[string][]string // every value that each key has held
}

func (s *memStore) current(key string) string {
	if all := s.values[key]; len(all) > 0 {
		return all[len(all)-1]
	}
	return ""
}

func (s *memStore) set(key, value string) { s.values[key] = append(s.values[key], value) }

func (s *memStore) do(op harness.Op, r *rand.Rand) (harness.Op, time.Duration) {
	op.Kind = harness.OK
	now := s.current(op.Key)
	lost := s.loses > 0 && r.IntN(s.loses) == 0
	switch op.F {
	case harness.Get:
		if all := s.values[op.Key]; s.stale && len(all) > 2 && r.IntN(4) == 0 {
			now = all[len(all)-3]
		}
		if now != "" {
			op.Siblings = []harness.Sibling{{Value: now}}
		}
	case harness.Put:
		if !lost {
			s.set(op.Key, op.Value)
		}
	case harness.CAS:
		if now != op.Element {
			op.Kind = harness.Fail
		} else if !lost {
			s.set(op.Key, op.Value)
		}
	default:
		if !lost {
			s.set(op.Key, s.withElement(now, op.Element))
		}
	}

	if r.IntN(60) == 0 && op.F != harness.Get {
		op.Kind, op.Error = harness.Info, "time-out"
	}
	return op, time.Duration(1 + r.IntN(int(8*time.Millisecond)))
}

func (s *memStore) withElement(now, element string) string {
	if s.kind == "counter" {
		n, _ := strconv.Atoi(now)
		by, _ := strconv.Atoi(element)
		return strconv.Itoa(n + by)
	}
	var v struct {
		Items []string `json:"items"`
	}
	_ = json.Unmarshal([]byte(now), &v) // now is empty for a new key
	v.Items = append(v.Items, element)
	text, _ := json.Marshal(v)
	return string(text)
}

// generateHistory generates the history of a run: the load, and a final read of every key on every
// node.
func generateHistory(t *testing.T, w harness.Workload, s *memStore) []harness.Op {
	t.Helper()
	s.values, s.kind = make(map[string][]string), w.Name
	g := w.Generator(harness.Setup{Concurrency: 10, Seed: 3})
	h, err := gentest.Simulate(g, gentest.Options{Seed: 3, Threads: 10, OpsMax: 3000, Execute: s.do})
	if err != nil {
		t.Fatal(err)
	}

	for i := range h {
		h[i].Node, h[i].Phase = harness.NodeID(fmt.Sprintf("n%d", 1+h[i].Process%3)), harness.Load
	}

	turn := 0
	h = finalReads(h, func(key string) ([]harness.Sibling, []byte) {
		value := s.current(key)
		all := s.values[key]
		if turn++; s.differs && turn/3%3 == 0 && turn%3 == 2 && len(all) > 1 {
			value = all[len(all)-2]
		}
		if value == "" {
			return nil, nil
		}
		return []harness.Sibling{{Value: value}}, nil
	})

	if err := history.Validate(h); err != nil {
		t.Fatal(err)
	}
	return h
}

// finalReads reads every key on each of three nodes.
func finalReads(h []harness.Op, show func(key string) ([]harness.Sibling, []byte)) []harness.Op {
	at := h[len(h)-1]
	line := func(op harness.Op) {
		at.Index, at.Time = at.Index+1, at.Time+time.Millisecond
		op.Index, op.Time, op.Process, op.Phase = at.Index, at.Time, harness.FinalProcess, harness.Final
		h = append(h, op)
	}

	var keys []string
	for _, op := range h {
		if !slices.Contains(keys, op.Key) {
			keys = append(keys, op.Key)
		}
	}

	for _, key := range keys {
		for _, n := range []harness.NodeID{"n1", "n2", "n3"} {
			op := harness.Op{F: harness.ReplicaRead, Key: key, Node: n, Kind: harness.Invoke}
			line(op)
			op.Siblings, op.Token = show(key)
			op.Kind = harness.OK
			line(op)
		}
	}
	return h
}

// checkAll returns the worst verdict of the workload's checkers, and their summaries.
func checkAll(t *testing.T, w harness.Workload, h []harness.Op) (harness.Verdict, string) {
	t.Helper()
	var verdicts []harness.Verdict
	var told []string
	for _, judge := range w.Checkers {
		f := judge.Check(t.Context(), h)
		verdicts = append(verdicts, f.Verdict)
		told = append(told, f.Checker+": "+string(f.Verdict)+": "+f.Summary)
	}
	return harness.Worst(verdicts...), strings.Join(told, "\n")
}

var everything = harness.Abilities{
	Can: []string{harness.Get, harness.Put, harness.CAS, harness.Add, harness.Append},
}

func TestConsistencyModelDecidesWhichDefectsAreViolations(t *testing.T) {
	const v, x = harness.Valid, harness.Invalid
	plain := harness.Abilities{Can: []string{harness.Get, harness.Put}}
	for _, c := range []struct {
		workload                    string
		promise                     harness.ConsistencyModel
		able                        harness.Abilities
		good, stale, loses, differs harness.Verdict
	}{
		{"register", harness.Linearizable, everything, v, x, x, x},
		{"register", harness.SessionOrder, everything, v, x, x, x},
		{"register", harness.EventuallyOne, everything, v, v, x, x},
		{"register", harness.LastWriteWins, everything, v, v, v, x},
		{"cas-register", harness.Linearizable, everything, v, x, x, x},
		{"set", harness.Linearizable, everything, v, x, x, x},
		{"set", harness.EventuallyOne, everything, v, v, x, x},
		{"set", harness.LastWriteWins, everything, v, v, x, x},
		{"set", harness.EventuallyOne, plain, v, v, x, v}, // each key is written once
		{"unique", harness.Linearizable, plain, v, v, x, v},
		{"unique", harness.EventuallyOne, plain, v, v, x, v},
		{"counter", harness.Linearizable, everything, v, x, x, x},
		{"counter", harness.EventuallyOne, everything, v, v, x, x},
		{"list-append", harness.Linearizable, everything, v, x, x, x},
		{"list-append", harness.EventuallyOne, everything, v, v, x, x},
	} {
		for _, s := range []struct {
			name     string
			memStore memStore
			want     harness.Verdict
		}{
			{"good", memStore{}, c.good},
			{"stale", memStore{stale: true}, c.stale},
			{"loses", memStore{loses: 50}, c.loses},
			{"differs", memStore{differs: true}, c.differs},
		} {
			t.Run(
				fmt.Sprintf("%s/%s/%d/%s", c.workload, c.promise, len(c.able.Can), s.name),
				func(t *testing.T) {
					w, err := New(c.workload, harness.Terms{Model: c.promise, Abilities: c.able})
					if err != nil {
						t.Fatal(err)
					}
					h := generateHistory(t, w, &s.memStore)
					if got, told := checkAll(t, w, h); got != s.want {
						t.Errorf("got %s, want %s:\n%s", got, s.want, told)
					}
				},
			)
		}
	}
}

func TestUnsupportedWorkloadIsRefused(t *testing.T) {
	for _, c := range []struct {
		workload string
		promise  harness.ConsistencyModel
		can      string
		contexts bool
		want     string // part of the error; empty if the workload is supported
	}{
		{"register", harness.Linearizable, "get put", false, ""},
		{"set", harness.EventuallyOne, "get put", false, ""},
		{
			"counter", harness.EventuallyOne, "get put", false,
			"counter needs clients that do add; it can have register, unique, set",
		},
		{"set", harness.EventuallyOne, "get", false, "set needs clients that do add, or put; no workload fits"},
		{"cas-register", harness.EventuallyOne, "get put cas", false, ""},
		{"cas-register", harness.EventuallyOne, "get put", false, "needs clients that do cas"},
		{"cart", harness.EventuallyOne, "get put", false, "needs a store that keeps siblings"},
		{"register", harness.SiblingsKept, "get put", false, "contexts"},
		{"counter", harness.SiblingsKept, "get put", true, ""},
		{"list-append", harness.SiblingsKept, "get append", true, "without siblings"},
		{"lock", harness.Linearizable, "get put", false, `no workload "lock"`},
		{"register", "forever", "get put", false, `unknown consistency model "forever"`},
	} {
		able := harness.Abilities{Can: strings.Fields(c.can), Contexts: c.contexts}
		w, err := New(c.workload, harness.Terms{Model: c.promise, Abilities: able})
		if c.want == "" && (err != nil || w.Name != c.workload || w.Terms.Guarantee == "") ||
			c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s, %s, %s: got %v, want %q", c.workload, c.promise, c.can, err, c.want)
		}
	}
}

// A siblingStore is an in-memory store with siblings: a put replaces the writes that its context
// lists.
type siblingStore struct {
	drops  bool // keep only the last write
	writes int
	keys   map[string][]harness.Sibling
}

func (f *siblingStore) do(op harness.Op, r *rand.Rand) (harness.Op, time.Duration) {
	op.Kind = harness.OK
	if op.F != harness.Get {
		covered := strings.Fields(string(op.Context))
		kept := slices.DeleteFunc(slices.Clone(f.keys[op.Key]), func(s harness.Sibling) bool {
			return f.drops || slices.Contains(covered, s.Write)
		})
		f.writes++
		next := harness.Sibling{
			Value:     op.Value,
			Write:     strconv.Itoa(f.writes),
			Tombstone: op.F == harness.Delete,
		}
		f.keys[op.Key] = append(kept, next)
		if next.Tombstone {
			op.Write = next.Write
		}
	}

	op.Siblings, op.Token = f.visibleSiblings(op.Key)
	return op, time.Duration(1 + r.IntN(int(8*time.Millisecond)))
}

func (f *siblingStore) visibleSiblings(key string) (siblings []harness.Sibling, token []byte) {
	for _, s := range f.keys[key] {
		token = fmt.Appendf(token, "%s ", s.Write)
	}
	return slices.Clone(f.keys[key]), token
}

func TestSiblingsThatAreDroppedAreFound(t *testing.T) {
	able := harness.Abilities{
		Can:      []string{harness.Get, harness.Put, harness.Delete},
		Contexts: true,
	}
	for _, name := range []string{"register", "set", "counter", "cart"} {
		for _, drops := range []bool{false, true} {
			w, err := New(name, harness.Terms{Model: harness.SiblingsKept, Abilities: able})
			if err != nil {
				t.Fatal(err)
			}
			f := &siblingStore{drops: drops, keys: map[string][]harness.Sibling{}}
			g := w.Generator(harness.Setup{Concurrency: 10, Seed: 3})
			h, err := gentest.Simulate(g, gentest.Options{Seed: 3, Threads: 10, OpsMax: 1000, Execute: f.do})
			if err != nil {
				t.Fatal(err)
			}
			h = finalReads(h, f.visibleSiblings)
			want := map[bool]harness.Verdict{false: harness.Valid, true: harness.Invalid}[drops]
			if got, told := checkAll(t, w, h); got != want {
				t.Errorf("%s, drops siblings %t: got %s, want %s:\n%s", name, drops, got, want, told)
			}
		}
	}
}
