package property_test

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
)

const s = time.Second

// A scenario is a run of 30 s in virtual time, with 30 s more to converge. Its functions receive
// the time since the start.
type scenario struct {
	name      string
	model     harness.ConsistencyModel // default: run with both eventual and siblings
	pauses    []time.Duration          // when a pause of 4 s begins
	rejects   func(now time.Duration, n harness.NodeID, op harness.Op) bool
	hangs     bool                                    // rejected requests time out
	rejection error                                   // optional; their error
	hides     func(now time.Duration, write int) bool // whether all nodes fail to show a write
	// when the store starts reporting quiescence; 0 if it cannot report it
	quiescent time.Duration
	getTakes  time.Duration
	firstHeal time.Duration // how long the first pause takes to heal

	availability string                // the claim
	progress     func(runner.Progress) // optional

	want  harness.Verdict
	says  string // expected text in the verdict's reasons or a valid finding
	finds string // the expected kind of anomaly
}

type quiescingTarget struct {
	harness.Target
	harness.ReplicaReader
	at time.Time
}

func (q quiescingTarget) PendingWork(context.Context, harness.Cluster, []harness.NodeID) (string, error) {
	if time.Now().Before(q.at) {
		return "waiting to handoff", nil
	}
	return "", nil
}

type slowHeal struct {
	*nemesis.Pause
	first time.Duration
}

func (p slowHeal) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	if f.ID == "f1" {
		time.Sleep(p.first)
	}
	return p.Pause.Heal(ctx, c, f, e, now)
}

type slowReader struct {
	directClient
	getTakes time.Duration
}

func (c slowReader) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	time.Sleep(c.getTakes)
	return c.directClient.Get(ctx, key, o)
}

func (c scenario) run(t *testing.T, model harness.ConsistencyModel) harness.Result {
	start := time.Now()
	store, terms := storeFor("register", model)
	terms.Availability, store.rejection = c.availability, c.rejection
	if c.rejects != nil {
		store.rejects = func(n harness.NodeID, op harness.Op) bool {
			return op.Key != "ready" && c.rejects(time.Since(start), n, op)
		}
	}
	if c.hides != nil {
		store.hides = func(v version) bool { return c.hides(time.Since(start), v.number()) }
	}

	w, err := kv.New(store.workload, terms)
	if err != nil {
		t.Fatal(err)
	}

	described := thirdparty.Store{Name: "fake", Protocol: thirdparty.NewDriverProtocol(terms.Abilities,
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			if errors.Is(c.rejection, errNoClient) && store.rejects(h.Node, harness.Op{F: harness.Get}) {
				return nil, errNoClient
			}
			return slowReader{directClient{store, h.Node, c.hangs}, c.getTakes}, nil
		})}

	o := runner.Options{
		Seed: 7, Workload: w, Rate: 40, ConvergeLimit: 30 * s, Cluster: fake.New(3),
		Target: described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
	}
	if c.quiescent > 0 {
		o.Target = quiescingTarget{o.Target, o.Target.(harness.ReplicaReader), start.Add(c.quiescent)}
	}

	for i, at := range c.pauses {
		o.Nemesis = slowHeal{new(nemesis.Pause), c.firstHeal}
		o.Schedule = append(o.Schedule, harness.Fault{
			ID: "f" + string(rune('1'+i)), Kind: "pause", Name: "one", Nodes: []harness.NodeID{"n1"},
			Start: at, Stop: at + 4*s,
		})
	}

	o.Progress = c.progress
	res, err := noisetest.Run(t, o)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// Without -all-cases, each scenario runs with one model.
func runScenarios(t *testing.T, all []scenario) {
	for n, c := range all {
		models := slices.Compact([]harness.ConsistencyModel{
			cmp.Or(c.model, harness.EventuallyOne), cmp.Or(c.model, harness.SiblingsKept),
		})
		for i, model := range models {
			if !isSampled(n, i, len(models)) {
				continue
			}
			t.Run(c.name+"/"+string(model), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					res := c.run(t, model)
					said := strings.Join(res.Reasons, "\n")
					for _, f := range res.Findings {
						if f.Verdict == harness.Valid {
							said += "\n" + f.Checker + ": " + f.Summary
						} else {
							said += "\n" + findingText(f)
						}
					}
					if res.Verdict != c.want || !strings.Contains(said, c.says) ||
						c.finds != "" && !slices.Equal(kindsOf(res), []string{c.finds}) {
						t.Errorf("got %s with %v, want %s with %q and %q:\n%s",
							res.Verdict, kindsOf(res), c.want, c.finds, c.says, said)
					}
				})
			})
		}
	}
}

// rejectAllDuring rejects all requests for a time.
func rejectAllDuring(from, to time.Duration) func(time.Duration, harness.NodeID, harness.Op) bool {
	return func(now time.Duration, _ harness.NodeID, _ harness.Op) bool {
		return from <= now && now < to
	}
}

func TestRunInWhichTheStoreWasDownIsNotValid(t *testing.T) {
	testmark.Slow(t)
	three := []time.Duration{2 * s, 12 * s, 22 * s}
	runScenarios(t, []scenario{
		{name: "healthy", pauses: three, want: harness.Valid, says: "under 3 verified faults"},
		{
			name: "rejects during a fault and shortly after", pauses: three, want: harness.Valid,
			rejects: rejectAllDuring(2*s, 10*s),
		},
		{
			name: "the next fault waits for the store", pauses: []time.Duration{2 * s, 7 * s},
			rejects: rejectAllDuring(2*s, 12*s), want: harness.Valid,
		},
		{
			// f3 is planned to overlap f2, but begins after it, because f1 is slow to heal.
			name: "a delayed fault waits for the store", want: harness.Valid,
			pauses: []time.Duration{2 * s, 5 * s, 8 * s}, firstHeal: 2 * s, rejects: rejectAllDuring(2*s, 16*s),
		},
		{
			name: "only a primary takes writes", want: harness.Valid,
			rejects: func(_ time.Duration, n harness.NodeID, op harness.Op) bool {
				return op.Changes() && n != "n1"
			},
		},
		{
			name: "down for most of a run without faults", rejects: rejectAllDuring(3*s, 30*s),
			want: harness.Unknown, says: "only 64 of 591 reads succeeded",
		},
		{
			name: "hangs for most of a run without faults", rejects: rejectAllDuring(3*s, 30*s), hangs: true,
			want: harness.Unknown, says: "no read succeeded for 2",
		},
		{
			name: "down permanently without faults", rejects: rejectAllDuring(20*s, time.Hour),
			want: harness.Unknown, says: "n1 did not answer the final reads",
		},
		{
			name: "rejects nine requests in ten", want: harness.Unknown,
			rejects: func(now time.Duration, _ harness.NodeID, _ harness.Op) bool {
				return now < 30*s && now%10 != 0
			},
			says: "only 70 of 591 reads succeeded while no fault was active",
		},
		{
			name: "read-only from the first fault on", pauses: three, model: harness.Linearizable,
			rejects: func(now time.Duration, _ harness.NodeID, op harness.Op) bool {
				return now > 3*s && op.Changes()
			},
			want: harness.Invalid, finds: "unrecovered", says: "n1, n2, n3 stopped taking writes",
		},
		{
			name: "one fault hits a dead store", pauses: three, rejects: rejectAllDuring(10*s, 17*s),
			want: harness.Unknown, says: "1 of 3 faults (f2) hit a store that was already down",
		},
		{
			name: "never recovers", pauses: three, rejects: rejectAllDuring(23*s, time.Hour),
			want: harness.Invalid, finds: "unrecovered",
			says: "fake violated liveness: n1, n2, n3 never served again",
		},
		{
			name: "one node never recovers", pauses: three, model: harness.Linearizable,
			rejects: func(now time.Duration, n harness.NodeID, _ harness.Op) bool {
				return n == "n1" && now > 23*s
			},
			want: harness.Invalid, finds: "unrecovered",
			says: "fake violated liveness: n1 never served again",
		},
		{name: "recovers late", pauses: three, rejects: rejectAllDuring(23*s, 33*s), want: harness.Valid},
		{
			name: "recovers only for the final reads", pauses: three, rejects: rejectAllDuring(3*s, 50*s),
			want: harness.Unknown, says: "the load ended early, because no node served a request for 30s",
		},
		{
			name: "dead before the first fault", pauses: three, rejects: rejectAllDuring(s/2, time.Hour),
			want: harness.Unknown, says: "1 of 1 fault (f1) hit a store that was already down",
		},
	})
}

var errNoClient = errorkind.Mark(errorkind.NoClient, errors.New("no such program"))

func TestOnlyTheStoresOwnErrorsCountAgainstIt(t *testing.T) {
	three := []time.Duration{2 * s, 12 * s, 22 * s}
	runScenarios(t, []scenario{
		{
			name: "skipped reads keep a permanent error", model: harness.Linearizable, pauses: three,
			rejects: rejectAllDuring(23*s, time.Hour), rejection: errors.New("stream not found"),
			want: harness.Invalid, finds: property.PermanentError, says: `every node still answers "stream not found"`,
		},
		{
			name: "no client starts any more", model: harness.Linearizable, pauses: three,
			rejects: rejectAllDuring(23*s, time.Hour), rejection: errNoClient,
			want: harness.Unknown, says: "n1 did not answer the final reads",
		},
		{
			name: "no client starts for writes", model: harness.Linearizable, pauses: three, rejection: errNoClient,
			rejects: func(now time.Duration, _ harness.NodeID, op harness.Op) bool {
				return now > 23*s && op.Changes()
			},
			want: harness.Unknown, says: "the last write was never sent",
		},
		{
			name: "no client starts for some keys", model: harness.Linearizable, pauses: three, rejection: errNoClient,
			rejects: func(now time.Duration, _ harness.NodeID, op harness.Op) bool {
				return now > 23*s && op.Changes() && strings.ContainsAny(op.Key[len(op.Key)-1:], "13579")
			},
			want: harness.Unknown, says: "the last request was never sent",
		},
	})
}

// hideLastWrites hides the last writes of the load on all nodes, as during a hinted handoff.
func hideLastWrites(until time.Duration) func(time.Duration, int) bool {
	return func(now time.Duration, write int) bool { return now >= 30*s && now < until && write > 300 }
}

func TestFinalReadsWaitForConvergence(t *testing.T) {
	testmark.Slow(t)
	runScenarios(t, []scenario{
		{name: "at once", want: harness.Valid, says: "whose first final reads all agreed"},
		{
			name: "all nodes agree on an incomplete answer at first", hides: hideLastWrites(40 * s),
			want: harness.Valid, says: "but within 12.0 s",
		},
		{
			name: "only the deadline ends the wait", hides: hideLastWrites(time.Hour), want: harness.Invalid,
			finds: "lost-write", says: "only a timer ended the wait, after 30.0 s",
		},
		{name: "quiescent too early", hides: hideLastWrites(50 * s), quiescent: 31 * s, want: harness.Valid},
		{
			name: "quiescent without the writes", hides: hideLastWrites(time.Hour), quiescent: 40 * s,
			want: harness.Invalid, finds: "lost-write", says: "had reported that it was quiescent",
		},
		{
			name: "not quiescent in time", hides: hideLastWrites(time.Hour), quiescent: time.Hour,
			want: harness.Unknown, says: "waiting to handoff (after 30s: raise --settle",
		},
		{
			name: "still converging at the deadline", want: harness.Unknown,
			hides: func(now time.Duration, write int) bool {
				return now >= 30*s && time.Duration(write) > (now-30*s)/(s/10)
			},
			says: "keys were still converging after 3",
		},
		{
			name: "loses writes after it has converged", pauses: []time.Duration{2 * s},
			hides: func(now time.Duration, write int) bool { return now > 45*s && write > 300 },
			want:  harness.Invalid, finds: "lost-write",
		},
	})
}

func TestProgressCountsTheKeysThatHaveNotConverged(t *testing.T) {
	var shown strings.Builder
	synctest.Test(t, func(t *testing.T) {
		scenario{
			hides: hideLastWrites(40 * s), getTakes: s / 50,
			progress: func(p runner.Progress) { shown.WriteString(p.Activity + "\n") },
		}.run(t, "eventual")
	})

	for _, want := range []string{`read \d+ of \d+ keys; \d+ keys have not converged`, `waiting for \d+ keys`} {
		if !regexp.MustCompile(want).MatchString(shown.String()) {
			t.Errorf("got:\n%s\nwant %s", &shown, want)
		}
	}
}
