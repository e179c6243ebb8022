package property_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
)

// replicaMatrix is the defect matrix of local copies. Clients see a perfect store of four nodes, of
// which n1 to n3 own every key. The defects are:
//
//	slow    none: n3 gets each write 8 s late, after the load
//	early   n2 and n3 get each write 300 ms after its acknowledgement
//	drops   n3 has no copies from 1 s to 2 s
//	misses  n3 has no copy until a final read repairs it
//	stuck   n3 keeps the first write until then
//
// Each cell has the anomalies of [replicaMarks], or "?" if no key ever had its N copies.
const replicaMatrix = `
#                                          slow early drops misses stuck
register     eventual      w,converges,owners  .    W     B     M     D
register     eventual      w,converges         .    W     .     M     D
register     eventual      w,sloppy,owners     .    .     B     ?     .
register     eventual      converges,sloppy    .    .     .     M     D
register     eventual      owners              .    .     .     .     .
register     lww           w,converges,owners  .    W     B     M     D
register     siblings      w,converges,owners  .    W     B     M     D
cas-register linearizable  w,converges,owners  .    W     B     M     D
unique       session       w,converges,owners  .    W     B     M     .
delete       eventual      w,converges,owners  .    W     B     DM    D
delete       siblings      w,converges,owners  .    W     B     DM    D
set          eventual      w,converges,owners  .    W     B     M     D
counter      eventual      w,converges,owners  .    W     B     M     D
list-append  linearizable  w,converges,owners  .    W     B     M     D
cart         siblings      w,converges,owners  .    W     B     DM    D
`

var replicaMarks = strings.NewReplacer("under-replicated-write", "W", "copy-went-back", "B",
	"forgotten-write", "F", "missing-replica", "M", "divergent", "D")

const replicaLoad, forgetsAt = 3 * s, 2500 * time.Millisecond

// replicaLog keeps every state of every key, from which the copies are derived.
type replicaLog struct {
	defect string
	start  time.Time

	mu       sync.Mutex
	states   map[string][]harness.Op // with Time and Siblings
	repaired map[string]bool
}

func (l *replicaLog) copyOn(n harness.NodeID, key string) (r harness.Reading) {
	now, states := time.Since(l.start), l.states[key]
	switch {
	case n == "n4":
		return r
	case l.defect == "early" && n != "n1":
		now -= 300 * time.Millisecond
	case n != "n3" || l.repaired[key]:
	case l.defect == "slow":
		now -= 8 * s
	case l.defect == "misses", l.defect == "drops" && now/s == 1:
		return r
	case l.defect == "forgets" && now > forgetsAt: // its latest writes
		states = slices.DeleteFunc(slices.Clone(states), func(state harness.Op) bool {
			return forgetsAt-300*time.Millisecond < state.Time && state.Time < forgetsAt
		})
	case l.defect == "stuck":
		states = states[:min(1, len(states))]
	}

	for _, state := range states {
		if state.Time <= now {
			r.Siblings = state.Siblings
		}
	}
	return r
}

type replicatedClient struct {
	directClient
	log *replicaLog
}

func (c replicatedClient) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	l := c.log
	time.Sleep(time.Millisecond)
	l.mu.Lock()
	defer l.mu.Unlock()

	switch op.F {
	case harness.Owners:
		return harness.Reading{Owners: []harness.NodeID{"n1", "n2", "n3"}}, nil
	case harness.GetLocal:
		return l.copyOn(c.node, op.Key), nil
	}

	r, err := c.directClient.Do(ctx, op)
	if now := time.Since(l.start); op.Changes() && err == nil {
		state, _ := c.directClient.Get(ctx, op.Key, harness.ReadOptions{})
		l.states[op.Key] = append(l.states[op.Key], harness.Op{Time: now, Siblings: state.Siblings})
	} else if now > replicaLoad {
		l.repaired[op.Key] = true
	}
	return r, err
}

func (c replicatedClient) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Get, Key: key})
}

func (c replicatedClient) Put(
	ctx context.Context, key, value string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Put, Key: key, Value: value, Context: token})
}

func (c replicatedClient) Delete(
	ctx context.Context, key string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Delete, Key: key, Context: token})
}

// addClaims adds get-local to the terms, and the claims and abilities that words names.
func addClaims(terms harness.Terms, words string) harness.Terms {
	has := func(word string) bool { return slices.Contains(strings.Split(words, ","), word) }
	terms.Can = append(slices.Clone(terms.Can), harness.GetLocal)
	if has("owners") {
		terms.Can = append(terms.Can, harness.Owners)
	}
	if has("n") || has("w") || has("converges") {
		terms.Replication = harness.Replication{N: 3, Sloppy: has("sloppy"), Converges: has("converges")}
	}
	if has("w") {
		terms.Replication.W = 2
	}
	terms.DurableReplicas, terms.CollectsTombstones = has("durable"), has("collects")
	return terms
}

func runReplicated(t *testing.T, row []string, defect string, kills ...harness.Fault) harness.Result {
	store, terms := storeFor(row[0], harness.ConsistencyModel(row[1]))
	w, err := kv.New(store.workload, addClaims(terms, row[2]))
	if err != nil {
		t.Fatal(err)
	}

	log := &replicaLog{
		defect: defect, start: time.Now(), states: map[string][]harness.Op{},
		repaired: map[string]bool{},
	}
	described := thirdparty.Store{Name: "fake", Protocol: thirdparty.NewDriverProtocol(w.Terms.Abilities,
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			return replicatedClient{directClient{store: store, node: h.Node}, log}, nil
		})}

	options := runner.Options{
		Seed: 7, Workload: w, Rate: 40, Time: replicaLoad, ConvergeLimit: 10 * s, Cluster: fake.New(4),
		Target: described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
	}
	if len(kills) > 0 {
		options.Nemesis, options.Schedule = new(nemesis.Kill), kills
	}

	res, err := noisetest.Run(t, options)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// Without -all-cases, it runs a third of the cells.
func TestReplicaMatrix(t *testing.T) {
	testmark.Slow(t)
	for n, line := range strings.Split(strings.TrimSpace(replicaMatrix), "\n")[1:] {
		row := strings.Fields(line)
		for i, defect := range []string{"slow", "early", "drops", "misses", "stuck"} {
			if !isSampled(n, i, 3) {
				continue
			}
			t.Run(strings.Join(row[:3], " ")+"/"+defect, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					res := runReplicated(t, row, defect)
					got := replicaMarks.Replace(strings.Join(slices.Sorted(slices.Values(kindsOf(res))), ""))
					switch res.Verdict {
					case harness.Valid:
						got = "."
					case harness.Unknown:
						got = "?"
					}
					if got != row[3+i] {
						t.Errorf("got %q, want %s: %q", got, row[3+i], res.Reasons)
					}
				})
			})
		}
	}
}
