package collision_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner"
	"cartwheel/harness/verdict/collision"
)

type clock map[harness.NodeID]int

type version struct {
	value string
	node  harness.NodeID
	clock clock
}

// A store is one replica that three nodes coordinate.
type store struct {
	dotted     bool // each put gets a counter of its own
	oneCounter bool // a version is a single number
	lastWins   bool // of two equal clocks
	overwrites bool // a put without a context replaces all versions, and no client sends one
	deletes    bool // clients also delete
	dropsOneIn int  // an unrelated defect

	puts     int
	versions map[string][]version
}

func (s *store) get(key string) (siblings []harness.Sibling, token []byte) {
	merged := clock{}
	for _, v := range s.versions[key] {
		siblings = append(siblings, harness.Sibling{Value: v.value, Tombstone: v.value == ""})
		for node, counter := range v.clock {
			merged[node] = max(merged[node], counter)
		}
		token, _ = json.Marshal(merged)
	}
	return siblings, token
}

func (s *store) put(op harness.Op) {
	if s.puts++; s.dropsOneIn > 0 && s.puts%s.dropsOneIn == 0 {
		return
	}
	if s.oneCounter {
		op.Node = "n1"
	}

	context := clock{}
	_ = json.Unmarshal(op.Context, &context) // a put may have none
	put := version{op.Value, op.Node, maps.Clone(context)}
	put.clock[op.Node]++

	isObsolete := func(v version) bool { return covers(put.clock, v.clock) }
	if s.dotted {
		put.clock[op.Node] = s.puts
		isObsolete = func(v version) bool { return s.overwrites || context[v.node] >= v.clock[v.node] }
	}
	if !slices.ContainsFunc(s.versions[op.Key], func(v version) bool {
		return covers(v.clock, put.clock) && (!s.lastWins || !isObsolete(v))
	}) {
		s.versions[op.Key] = append(slices.DeleteFunc(s.versions[op.Key], isObsolete), put)
	}
}

func covers(a, b clock) bool {
	for node, counter := range b {
		if a[node] < counter {
			return false
		}
	}
	return true
}

// record returns the history of six clients that read a key and write it back.
func (s *store) record(seed uint64) (h []harness.Op) {
	s.versions = map[string][]version{}
	perform := func(op harness.Op) harness.Op {
		op.Node = harness.NodeID(fmt.Sprint("n", op.Process%3+1))
		op.Index, op.Time, op.Kind = len(h), time.Duration(len(h))*time.Millisecond, harness.Invoke
		h = append(h, op)
		if op.Changes() {
			s.put(op)
		} else {
			op.Siblings, op.Token = s.get(op.Key)
		}
		op.Index, op.Kind = len(h), harness.OK
		h = append(h, op)
		return op
	}

	random, last := rand.New(rand.NewPCG(seed, 0)), map[int]harness.Op{}
	for i := range 400 {
		op := harness.Op{Process: random.IntN(6), F: harness.Get, Key: fmt.Sprint("k", random.IntN(3))}
		if read := last[op.Process]; read.F == harness.Get {
			op.F, op.Key, op.Value, op.Context = harness.Put, read.Key, fmt.Sprint("v", i), read.Token
		}
		if s.overwrites {
			op.Context = nil
		}
		if s.deletes && op.Context != nil && i%15 == 0 {
			op.F, op.Value = harness.Delete, ""
		}
		op.Phase = harness.Load
		last[op.Process] = perform(op)
	}

	for i := range 9 {
		perform(harness.Op{Process: i, F: harness.ReplicaRead, Key: fmt.Sprint("k", i/3), Phase: harness.Final})
	}
	return h
}

func TestCollisionsAreToldFromOtherLostWrites(t *testing.T) {
	for name, c := range map[string]struct {
		store store
		want  string
	}{
		"dotted":              {store{dotted: true}, ""},
		"dotted, drops a few": {store{dotted: true, dropsOneIn: 100}, "lost-write"},
		"dotted, drops half":  {store{dotted: true, dropsOneIn: 2}, "lost-write"},
		"dotted, overwrites":  {store{dotted: true, overwrites: true}, "lost-write"},
		"plain":               {store{}, "clock-collision"},
		"plain, last wins":    {store{lastWins: true}, "clock-collision"},
		"plain, with deletes": {store{deletes: true}, "clock-collision"},
		"one counter":         {store{oneCounter: true}, "clock-collision"},
		"plain, drops a few":  {store{dropsOneIn: 30}, "clock-collision lost-write"},
	} {
		for seed := range uint64(10) {
			h := batch.Of(c.store.record(seed))
			collisions, rest := collision.Separate(t.Context(), h, harness.Terms{}, strings.Clone)
			lostWrites := checker.Under(checker.Claims{ThroughNodes: true}, checker.LostWrites())[0]
			others := batch.Check(t.Context(), lostWrites, cmp.Or(rest, h))

			kinds := slices.AppendSeq(slices.Collect(maps.Keys(collisions.Counts)), maps.Keys(others.Counts))
			if got := strings.Join(kinds, " "); got != c.want {
				t.Errorf("%s, seed %d: got %q, want %q", name, seed, got, c.want)
			}

			counted := 0
			for _, a := range collisions.Anomalies {
				counted += a.Count
			}
			if want := collisions.Counts[collision.Kind]; counted != want {
				t.Errorf("%s, seed %d: the examples stand for %d collisions, want %d", name, seed, counted, want)
			}
		}
	}
}

func TestRunReportsCollisionsWithTheirClocks(t *testing.T) {
	plan := harness.Plan{Terms: harness.Terms{Model: harness.SiblingsKept}}
	w := harness.Workload{Checkers: []harness.Checker{checker.LostWrites()}}
	res := runner.Check(t.Context(), plan, w, new(store).record(1), time.Minute)

	if res.Verdict != harness.Invalid || len(res.Findings) != 2 || res.Findings[1].Verdict != harness.Valid {
		t.Fatalf("got %q, want only collisions", res.Reasons)
	}
	if story := strings.Join(res.Findings[0].Anomalies[0].Story, " "); !strings.Contains(story, `the context {"n`) {
		t.Errorf("got %s, want the clocks in it", story)
	}
}
