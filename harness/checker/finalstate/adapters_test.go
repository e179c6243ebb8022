package finalstate_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/property"
)

// A keyScript describes the history of a register without siblings. Its writes follow each other,
// and each passes the context of the one before, so causality and real time order them alike.
type keyScript struct {
	acked         string   // a value for each put; "." is a delete
	indeterminate string   // the value of a last put that times out, or ""
	isSeenInLoad  bool     // a client reads that value
	rounds        []string // the answer of each node: a value, "." for none, or "-" for an error
}

type historyBuilder struct{ lines []harness.Op }

func (b *historyBuilder) add(op harness.Op, outcome harness.Kind, answer string) {
	done := op
	op.Kind, done.Kind = harness.Invoke, outcome
	if outcome != harness.OK {
		done.Error = "timeout"
	} else if answer != "." {
		done.Siblings, done.Token = []harness.Sibling{{Value: answer}}, []byte(answer)
	}

	for _, line := range []harness.Op{op, done} {
		line.Index, line.Time = len(b.lines), time.Duration(len(b.lines)+1)*time.Second
		b.lines = append(b.lines, line)
	}
}

func historyOf(scripts ...keyScript) []harness.Op {
	var b historyBuilder
	for i, s := range scripts {
		put := harness.Op{Process: 2 * i, F: harness.Put, Key: fmt.Sprint("k", i), Node: "n1", Phase: harness.Load}
		for value := range strings.SplitSeq(s.acked, "") {
			if put.Value = value; value == "." {
				put.F, put.Value = harness.Delete, ""
			}
			b.add(put, harness.OK, value)
			put.Context = []byte(value)
		}

		if put.Value = s.indeterminate; put.Value != "" {
			b.add(put, harness.Info, "")
		}
		if s.isSeenInLoad {
			get := harness.Op{Process: 2*i + 1, F: harness.Get, Key: put.Key, Node: "n2", Phase: harness.Load}
			b.add(get, harness.OK, s.indeterminate)
		}
	}

	for i, s := range scripts {
		for _, round := range s.rounds {
			for n, answer := range strings.Split(round, "") {
				outcome := harness.OK
				if answer == "-" {
					outcome = harness.Fail
				}
				b.add(harness.Op{
					Process: harness.FinalProcess, F: harness.ReplicaRead, Key: fmt.Sprint("k", i),
					Node: harness.NodeID(fmt.Sprint("n", n+1)), Phase: harness.Final,
				}, outcome, answer)
			}
		}
	}
	return b.lines
}

func drawKeyScript(r *rand.Rand) (s keyScript) {
	s.acked = []string{"a", "ab", "ab", "abc", "a.", "ab."}[r.IntN(6)]
	if !strings.HasSuffix(s.acked, ".") && r.IntN(2) == 0 {
		s.indeterminate, s.isSeenInLoad = "x", r.IntN(2) == 0
	}

	current := s.acked[len(s.acked)-1:] + s.indeterminate
	possible := strings.Repeat(current, r.IntN(8)) + []string{"", ".", "-"}[r.IntN(3)] + s.acked[r.IntN(len(s.acked)):]
	for range 1 + r.IntN(3) {
		round := make([]byte, 3)
		for n := range round {
			round[n] = possible[r.IntN(len(possible))]
		}
		s.rounds = append(s.rounds, string(round))
	}
	return s
}

// checkWithBothAdapters returns the verdicts and the kinds of anomalies of the checkers for lost
// writes and for convergence.
func checkWithBothAdapters(t *testing.T, h []harness.Op) (causal, realTime string) {
	results := func(checkers ...harness.Checker) string {
		var all []string
		for _, c := range checkers {
			f := c.Check(t.Context(), h)
			kinds := slices.Sorted(maps.Keys(f.Counts))
			all = append(all, strings.Join(append([]string{string(f.Verdict)}, kinds...), " "))
		}
		return strings.Join(all, ", ")
	}

	claims := checker.Claims{ThroughNodes: true}
	final := property.FinalState{Type: property.Register}
	return results(checker.Under(claims, checker.LostWrites(), checker.Convergence())...),
		results(final.LostWritesChecker(), final.ConvergenceChecker())
}

func TestAdaptersAgreeOnHistoriesWithoutSiblings(t *testing.T) {
	seen := make(map[string]bool)
	for seed := range uint64(1500) {
		script := drawKeyScript(rand.New(rand.NewPCG(seed, 0)))
		causal, realTime := checkWithBothAdapters(t, historyOf(script, convergedKey))
		if causal != realTime {
			t.Fatalf("seed %d: %+v:\ngot %q with causal contexts, but %q with real time", seed, script, causal, realTime)
		}
		seen[causal] = true
	}

	for _, c := range classCases {
		if !seen[c.want] {
			t.Errorf("no random history has the result %q", c.want)
		}
	}
}

var convergedKey = keyScript{acked: "a", rounds: []string{"aaa"}}

var classCases = []struct {
	name string
	keyScript
	want string // the results for lost writes and for convergence
}{
	{"converged", keyScript{acked: "ab", rounds: []string{"bab", "bbb"}}, "valid, valid"},
	{"lost", keyScript{acked: "ab", rounds: []string{"aaa"}}, "invalid lost-write, valid"},
	{"lost on all nodes that answer", keyScript{acked: "ab", rounds: []string{"a-a"}}, "invalid lost-write, unknown"},
	{"resurrected on one node", keyScript{acked: "a.", rounds: []string{"..a"}}, "invalid resurrected, valid"},
	{"stale", keyScript{acked: "ab", rounds: []string{"bba", "bba"}}, "valid, invalid stale-replica"},
	{"one node does not answer", keyScript{acked: "ab", rounds: []string{"bb-"}}, "valid, unknown"},
	{"no node answers", keyScript{acked: "ab", rounds: []string{"---"}}, "unknown, unknown"},
	{
		"divergent",
		keyScript{acked: "a", indeterminate: "x", rounds: []string{"axx", "axx"}},
		"valid, invalid divergent",
	},
	{"changing", keyScript{acked: "a", indeterminate: "x", rounds: []string{"aaa", "axx"}}, "valid, unknown"},
	{
		"changing, although the load has seen the write",
		keyScript{acked: "a", indeterminate: "x", isSeenInLoad: true, rounds: []string{"aaa", "axx"}},
		"valid, unknown",
	},
}

func TestClassesOfKeys(t *testing.T) {
	for _, c := range classCases {
		causal, realTime := checkWithBothAdapters(t, historyOf(c.keyScript, convergedKey))
		if causal != c.want || realTime != c.want {
			t.Errorf("%s: got %q with causal contexts and %q with real time, want %q", c.name, causal, realTime, c.want)
		}
	}
}

func TestSummaryNamesOnlyNodesThatAreAlwaysStale(t *testing.T) {
	for rounds, want := range map[string]string{
		"bba bba":     "1 of 2 keys stayed stale, as read through n3",
		"bb. bba":     "1 of 2 keys stayed stale, as read through n3",
		"bab abb bab": "1 of 2 keys had varying answers through the same node, some of them stale",
	} {
		h := historyOf(keyScript{acked: "ab", rounds: strings.Fields(rounds)}, convergedKey)
		for _, c := range []harness.Checker{
			checker.Under(checker.Claims{ThroughNodes: true}, checker.Convergence())[0],
			property.FinalState{Type: property.Register}.ConvergenceChecker(),
		} {
			if got := c.Check(t.Context(), h).Summary; got != want {
				t.Errorf("%s: got %q, want %q", rounds, got, want)
			}
		}
	}
}
