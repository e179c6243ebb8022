package runner_test

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/generator"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner"
	"cartwheel/harness/verdict/junit"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
)

// A fixture is a test setup for a run. A test can change its options before running it.
type fixture struct {
	cluster *fake.Cluster
	store   *store
	options runner.Options
	history bytes.Buffer
}

func newFixture(b storeBugs, seed uint64) *fixture {
	fx := &fixture{cluster: fake.New(5), store: newStore(b)}
	fx.options = runner.Options{
		Seed: seed, Workload: blindWriteWorkload(), Target: fx.store, Cluster: fx.cluster, Journal: &fx.history,
		Nemesis: nemesis.Compose(&nemesis.Partition{}, &nemesis.Pause{}),
	}
	return fx
}

func (d *fixture) run(t *testing.T) (harness.Result, []harness.Op, error) {
	t.Helper()
	res, err := runner.Run(t.Context(), d.options)
	h, _, rerr := history.Read(bytes.NewReader(d.history.Bytes()))
	if rerr != nil {
		t.Fatal(rerr)
	}
	return res, h, err
}

// roleResolvingStore is a store that resolves roles with the given function.
type roleResolvingStore struct {
	*store
	find func(harness.Role) ([]harness.NodeID, error)
}

func (s roleResolvingStore) Find(_ context.Context, _ harness.Cluster, r harness.Role) ([]harness.NodeID, error) {
	return s.find(r)
}

// A fault's role is resolved at injection, and the history records both the role and the nodes.
func TestRoleIsResolvedAtInjection(t *testing.T) {
	for _, tt := range []struct {
		name string
		find func(asked int, r harness.Role) ([]harness.NodeID, error)
		want string // part of the expected reason
	}{
		{name: "at once", find: func(int, harness.Role) ([]harness.NodeID, error) {
			return []harness.NodeID{"n3"}, nil
		}},
		{name: "nobody at first", find: func(asked int, _ harness.Role) ([]harness.NodeID, error) {
			if asked < 5 {
				return nil, nil
			}
			return []harness.NodeID{"n3"}, nil
		}},
		{name: "nobody", find: func(int, harness.Role) ([]harness.NodeID, error) {
			return nil, nil
		}, want: "no node was coordinator in time"},
		{name: "unknown", find: func(int, harness.Role) ([]harness.NodeID, error) {
			return nil, errors.New("ring is gone")
		}, want: "ring is gone"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fx := newFixture(storeBugs{}, 1)
				asked := 0
				fx.options.Target = roleResolvingStore{fx.store, func(r harness.Role) ([]harness.NodeID, error) {
					if asked++; r.Key == "" {
						t.Error("asked for the coordinator of no key")
					}
					return tt.find(asked, r)
				}}

				fx.options.Nemesis = &nemesis.Pause{Names: []string{"coordinator"}}
				res, _, err := fx.run(t)
				if err != nil || (tt.want == "") != (res.Verdict == harness.Valid) ||
					!strings.Contains(joinReasons(res), tt.want) {
					t.Fatalf("got error %v, verdict %s and reasons %q, want the reason %q (valid if empty)",
						err, res.Verdict, joinReasons(res), tt.want)
				}
				if res.Thin != (tt.want != "") {
					t.Errorf("Thin = %t, want %t: %s", res.Thin, tt.want != "", joinReasons(res))
				}

				for _, f := range res.Faults {
					if r := f.Fault.Role; r == nil || r.Name != "coordinator" ||
						tt.want == "" && (r.Key == "" || !slices.Equal(f.Fault.Nodes, []harness.NodeID{"n3"})) {
						t.Errorf("the history has %+v; want the role coordinator, with a key and n3 if it was resolved",
							f.Fault)
					}
				}
				if len(res.Faults) == 0 || res.Plan.Schedule[0].Nodes != nil {
					t.Errorf("%d faults, planned %+v; want some, planned without nodes",
						len(res.Faults), res.Plan.Schedule)
				}
			})
		})
	}
}

// slowNemesis is a nemesis that injects faults late, as on a busy machine.
type slowNemesis struct {
	harness.Nemesis
	by time.Duration
}

func (s slowNemesis) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	time.Sleep(s.by)
	return s.Nemesis.Inject(ctx, c, f, now)
}

// A fault that is injected after its planned end is still active for half of its planned duration,
// up to two seconds.
func TestLateFaultGetsMinimumDuration(t *testing.T) {
	for _, lasts := range []time.Duration{2 * time.Second, 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 1)
			fx.options.Nemesis = slowNemesis{&nemesis.Pause{}, 9 * time.Second}
			fx.options.Schedule = []harness.Fault{{
				ID: "f1", Kind: nemesis.PauseKind, Name: "one",
				Nodes: []harness.NodeID{"n2"}, Start: time.Second, Stop: time.Second + lasts,
			}}
			res, _, err := fx.run(t)
			if err != nil || len(res.Faults) != 1 {
				t.Fatalf("got error %v and faults %+v, want one fault", err, res.Faults)
			}
			e := res.Faults[0].Evidence
			held, want := e.Healed-e.Injected, min(lasts/2, 2*time.Second)
			if !e.IsVerified() || held < want || held > want+time.Second || e.Injected < 10*time.Second {
				t.Errorf("planned for %v: active from %v for %v, want %v; %+v", lasts, e.Injected, held, want, e)
			}
		})
	}
}

// With overtime, the load is extended so that a late fault overlaps operations. Without it, the
// load ends on time.
func TestOvertimeExtendsLoadForLateFaults(t *testing.T) {
	for _, overtime := range []time.Duration{0, 3 * time.Second, 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 1)
			fx.options.Time, fx.options.Overtime = 10*time.Second, overtime
			fx.options.Nemesis = slowNemesis{&nemesis.Pause{}, 9 * time.Second}
			fx.options.Schedule = []harness.Fault{{
				ID: "f1", Kind: nemesis.PauseKind, Name: "one",
				Nodes: []harness.NodeID{"n2"}, Start: 5 * time.Second, Stop: 7 * time.Second,
			}}

			res, h, err := fx.run(t)
			if err != nil || len(res.Faults) != 1 {
				t.Fatalf("got error %v and faults %+v, want one fault", err, res.Faults)
			}

			last := 0 * time.Second
			for _, op := range h {
				if op.Phase == harness.Load && op.Kind == harness.Invoke && op.Process >= 0 {
					last = op.Time
				}
			}

			// The fault is injected at 14 s, and is active for 1 s.
			want := min(10*time.Second+overtime, 15*time.Second)
			if last > want+time.Second || last < want-time.Second {
				t.Errorf("with %v of overtime the last operation began at %v, want about %v", overtime, last, want)
			}
			if e := res.Faults[0].Evidence; overtime > 5*time.Second && e.Healed-e.Injected < time.Second {
				t.Errorf("active from %v to %v, want at least 1s", e.Injected, e.Healed)
			}
		})
	}
}

func joinReasons(res harness.Result) string { return strings.Join(res.Reasons, "\n") }

func TestGoodRunIsValidWithVerifiedFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 7)
		res, h, err := fx.run(t)
		if err != nil || res.Verdict != harness.Valid {
			t.Fatalf("got error %v and verdict %s, want valid: %s", err, res.Verdict, joinReasons(res))
		}
		if err := history.Validate(h); err != nil {
			t.Fatal(err)
		}
		if len(res.Faults) < 4 || len(res.Faults) != len(res.Plan.Schedule) || res.Stats.OK < 500 {
			t.Fatalf("%d faults of %d, %+v; want all of at least 4 faults, and 500 successes",
				len(res.Faults), len(res.Plan.Schedule), res.Stats)
		}

		for _, f := range res.Faults {
			if !f.Evidence.IsVerified() || f.Ops == 0 || f.Evidence.Injected < f.Fault.Start ||
				f.Evidence.Healed < f.Fault.Stop {
				t.Errorf("fault %+v, want it verified, with operations, and no earlier than planned", f)
			}
		}

		var phases []harness.Phase
		for _, p := range res.Phases {
			phases = append(phases, p.Phase)
		}

		if !slices.Equal(phases, []harness.Phase{harness.Load, harness.Settle, harness.Final}) {
			t.Errorf("phases %v, want load, settle, final", phases)
		}
		if running, starts := fx.cluster.Running(); running || starts != 1 {
			t.Errorf("running %t after %d starts, want stopped after 1", running, starts)
		}
		if !fx.cluster.Healthy() {
			t.Error("the cluster is not healed")
		}
	})
}

func TestOneSeedGivesOneHistory(t *testing.T) {
	play := func(seed uint64, procs int, change func(*runner.Options)) (out string) {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(procs))
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, seed)
			fx.options.Concurrency = 20
			change(&fx.options)
			if _, _, err := fx.run(t); err != nil {
				t.Fatal(err)
			}
			out = fx.history.String()
		})
		return out
	}
	for _, tt := range []struct {
		name   string
		change func(*runner.Options)
	}{
		{"spaced", func(o *runner.Options) { o.Rate, o.Time = 100, 6*time.Second }},
		// All threads begin at once, and those of paused nodes reach their deadlines.
		{"crowded", func(o *runner.Options) {
			o.Rate, o.Time, o.OpTimeout = 1e9, 150*time.Millisecond, 30*time.Millisecond
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for seed := range uint64(2) {
				first := play(seed, 2, tt.change)
				checkDistinctStartTimes(t, first)
				for _, procs := range []int{1, 8} {
					if again := play(seed, procs, tt.change); again != first {
						t.Fatalf("seed %d differs at GOMAXPROCS %d: %s", seed, procs, firstDifference(first, again))
					}
				}
			}
			if play(1, 2, tt.change) == play(2, 2, tt.change) {
				t.Error("two seeds give the same history")
			}
		})
	}
}

// checkDistinctStartTimes checks that no two operations start at the same instant. Their deadlines
// would tie too, and ties are broken nondeterministically.
func checkDistinctStartTimes(t *testing.T, journal string) {
	t.Helper()
	h, _, err := history.Read(strings.NewReader(journal))
	if err != nil {
		t.Fatal(err)
	}

	last := time.Duration(-1)
	for _, op := range h {
		if op.Process >= 0 && op.Kind == harness.Invoke {
			if op.Time == last {
				t.Fatalf("two operations begin at %v", last)
			}
			last = op.Time
		}
	}
}

func firstDifference(first, again string) string {
	a, b := strings.Split(first, "\n"), strings.Split(again, "\n")
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("line %d:\n%s\n%s", i+1, a[i], b[i])
		}
	}
	return fmt.Sprintf("%d and %d lines", len(a), len(b))
}

func TestRunWorksInRealTime(t *testing.T) {
	fx := newFixture(storeBugs{}, 7)
	fx.options.Nemesis, fx.options.Time, fx.options.Rate = nil, 300*time.Millisecond, 1000
	res, h, err := fx.run(t)
	if err != nil || res.Verdict != harness.Valid {
		t.Fatalf("got error %v and verdict %s, want valid: %s", err, res.Verdict, joinReasons(res))
	}
	if err := history.Validate(h); err != nil {
		t.Fatal(err)
	}
}

// BenchmarkJournaledOperations measures the runner alone: operations take no time.
func BenchmarkJournaledOperations(b *testing.B) {
	fx := newFixture(storeBugs{}, 7)
	fx.options.Nemesis, fx.options.Time, fx.options.Concurrency = nil, time.Hour, 20
	fx.options.Dir, fx.options.Journal = b.TempDir(), nil
	fx.options.Workload.Generator = func(harness.Setup) harness.Generator {
		return generator.Limit(b.N, generator.Func(func(harness.GenContext, int) harness.Op {
			return harness.Op{F: harness.Get, Key: "k"}
		}))
	}

	fx.options.Workload.Invoke = func(_ context.Context, _ harness.Client, op harness.Op) harness.Op {
		return harness.Complete(op, nil)
	}
	if rec, err := runner.Record(b.Context(), fx.options); err != nil || len(rec.History) < 2*b.N {
		b.Fatalf("got error %v or a short history, want at least %d lines", err, 2*b.N)
	}
}

// Each way in which a run can go wrong must give the right verdict and reason.
func TestVerdictMatchesStoreBehaviour(t *testing.T) {
	for _, tt := range []struct {
		name    string
		bugs    storeBugs
		defects func(*fake.Defects)
		change  func(*runner.Options)
		verdict harness.Verdict
		reason  string
		fails   string // Run's error
	}{
		{name: "good", verdict: harness.Valid, reason: "found nothing wrong"},
		{
			name: "lost writes", bugs: storeBugs{forgets: true}, verdict: harness.Invalid,
			reason: "an acknowledged write is missing",
		},
		{
			name: "lost writes although a fault was not verified", bugs: storeBugs{forgets: true},
			verdict: harness.Invalid,
			defects: func(fx *fake.Defects) {
				fx.MendNoop = true
			}, reason: "an acknowledged write is missing",
		},
		{
			name: "partitions have no effect", defects: func(fx *fake.Defects) { fx.CutNoop = true },
			verdict: harness.Unknown, reason: "(partition ",
		},
		{
			name: "pauses have no effect", defects: func(fx *fake.Defects) { fx.PauseNoop = true },
			verdict: harness.Unknown, reason: "is not paused",
		},
		{
			name: "never quiescent", bugs: storeBugs{neverWell: true}, verdict: harness.Unknown,
			reason: "did not become quiescent: n2 still holds a hint",
		},
		{
			name: "nothing succeeds", bugs: storeBugs{refuses: true}, verdict: harness.Unknown,
			reason: "no operation succeeded",
			change: func(o *runner.Options) { o.Nemesis = nil },
		},
		{
			name: "no clients", bugs: storeBugs{noClient: true}, verdict: harness.Unknown,
			reason: "no operation succeeded",
			change: func(o *runner.Options) { o.Nemesis = nil },
		},
		{
			name: "nothing is done", verdict: harness.Unknown, reason: "no client ran an operation",
			change: func(o *runner.Options) {
				o.Workload.Generator = func(harness.Setup) harness.Generator { return generator.Seq() }
			},
		},
		{
			name: "faults come too late", verdict: harness.Unknown,
			reason: "fault f1 (pause one) was never injected",
			change: func(o *runner.Options) {
				o.Schedule = []harness.Fault{{
					ID: "f1", Kind: "pause", Name: "one",
					Start: time.Hour, Stop: 2 * time.Hour, Nodes: []harness.NodeID{"n1"},
				}}
			},
		},
		{
			name: "a nemesis without faults", verdict: harness.Unknown,
			reason: "had no fault to inject",
			change: func(o *runner.Options) { o.Schedule = []harness.Fault{} },
		},
		{name: "no checkers", change: func(o *runner.Options) {
			o.Workload.Checkers = nil
		}, verdict: harness.Unknown, reason: "nothing was checked"},
		{name: "a broken checker", change: func(o *runner.Options) {
			o.Workload = blindWriteWorkload(broken)
		}, verdict: harness.Unknown, reason: "off by one"},
		{name: "a slow checker", change: func(o *runner.Options) {
			o.Workload = blindWriteWorkload(lazy)
		}, verdict: harness.Unknown, reason: "ran out of time"},
		{
			name: "an event is missing", verdict: harness.Unknown,
			reason: "a required event did not occur: pigs flew",
			change: func(o *runner.Options) {
				o.Workload.Events = []harness.Event{
					{Name: "pigs flew", Count: func([]harness.Op) int { return 0 }},
					{Name: "hell froze", Count: func([]harness.Op) int {
						return 0
					}, Needs: func(harness.Plan) bool { return false }},
				}
			},
		},
		{
			name: "an event that cannot be counted", verdict: harness.Unknown,
			reason: "index out of range",
			change: func(o *runner.Options) {
				o.Workload.Events = []harness.Event{{Name: "x", Count: func([]harness.Op) int {
					return int([]int{}[0:][0])
				}}}
			},
		},
		{
			name: "a workload that changes its operations", verdict: harness.Unknown,
			reason: `changed the operation it was to do: key was`,
			change: func(o *runner.Options) {
				invoke := o.Workload.Invoke
				o.Workload.Invoke = func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
					op = invoke(ctx, c, op)
					op.Key = "elsewhere"
					return op
				}
			},
		},
		{
			name: "a workload that panics", verdict: harness.Unknown,
			reason: "workload tags: panic: oh no",
			change: func(o *runner.Options) {
				o.Workload.Invoke = func(context.Context, harness.Client, harness.Op) harness.Op {
					panic("oh no")
				}
			},
		},
		{
			name: "a generator that panics", verdict: harness.Unknown, reason: "cut short",
			fails: "ask generator: panic",
			change: func(o *runner.Options) {
				o.Workload.Generator = func(harness.Setup) harness.Generator {
					return generator.Func(func(harness.GenContext, int) harness.Op {
						panic("dice lost")
					})
				}
			},
		},
		{
			name: "a node does not come up", bugs: storeBugs{notReady: true}, verdict: harness.Unknown,
			reason: "cut short", fails: "wait for n1 to serve: still booting",
		},
		{
			name: "the cluster does not start", defects: func(fx *fake.Defects) {
				fx.Start = errors.New("no engine")
			},
			verdict: harness.Unknown, reason: "cut short", fails: "no engine",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fx := newFixture(tt.bugs, 14)
				fx.options.Time = 15 * time.Second
				if tt.defects != nil {
					fx.cluster.SetDefects(tt.defects)
				}
				if tt.change != nil {
					tt.change(&fx.options)
				}

				res, _, err := fx.run(t)
				if (err == nil) != (tt.fails == "") || err != nil && !strings.Contains(err.Error(), tt.fails) {
					t.Fatalf("error %v, want %q", err, tt.fails)
				}
				if res.Verdict != tt.verdict || !strings.Contains(joinReasons(res), tt.reason) {
					t.Fatalf("%s, want %s with %q:\n%s", res.Verdict, tt.verdict, tt.reason, joinReasons(res))
				}
				if strings.Contains(joinReasons(res), "hell froze") {
					t.Error("an event that this plan cannot bring about was required")
				}
				if running, _ := fx.cluster.Running(); running {
					t.Error("the cluster was left running")
				}
			})
		})
	}
}

// A failure to sync the journal is detected only after all lines are written.
func TestRunWithHarnessErrorIsNeverValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 7)
		rec, err := runner.Record(t.Context(), fx.options)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			trouble error
			want    harness.Verdict
		}{{nil, harness.Valid}, {errors.New("sync history: disk full"), harness.Unknown}} {
			rec.Err = c.trouble
			res, err := runner.Conclude(t.Context(), fx.options, rec)
			if err != nil || res.Verdict != c.want || c.trouble != nil && res.Reasons[0] != c.trouble.Error() {
				t.Errorf("trouble %v: got %v, %s, want %s:\n%s", c.trouble, err, res.Verdict, c.want, joinReasons(res))
			}
		}
	})
}

// The history does not record why a run was cut short, so a recheck takes it from the stored
// verdict.
func TestRecheckKeepsReasonForIncompleteRun(t *testing.T) {
	fx := newFixture(storeBugs{}, 7)
	fx.options.Dir = t.TempDir()
	var rec *runner.Recording
	synctest.Test(t, func(t *testing.T) {
		var err error
		if rec, err = runner.Record(t.Context(), fx.options); err != nil {
			t.Fatal(err)
		}
	})

	rec.Err = errors.New("sync history: disk full")
	before, err := runner.Conclude(t.Context(), fx.options, rec)
	if err != nil {
		t.Fatal(err)
	}

	find := func(harness.Plan) (harness.Workload, error) { return blindWriteWorkload(), nil }
	after, _, err := runner.CheckDir(t.Context(), rec.Dir, find, time.Minute)
	if err != nil || after.Verdict != harness.Unknown || after.Reasons[0] != rec.Err.Error() ||
		joinReasons(after) != joinReasons(before) {
		t.Errorf("got %v, %s:\n%s\nwant\n%s", err, after.Verdict, joinReasons(after), joinReasons(before))
	}
	if err := os.WriteFile(filepath.Join(rec.Dir, "verdict.json"), []byte("{"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, _, err := runner.CheckDir(t.Context(), rec.Dir, find, time.Minute); !errors.Is(err, runner.ErrStored) {
		t.Errorf("a damaged verdict: got %v; want ErrStored", err)
	}
}

func TestInvalidRunIsRefusedBeforeClusterStarts(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*runner.Options)
		want   string
	}{
		{"no capability", func(o *runner.Options) {
			o.Cluster = minimalCluster{o.Cluster}
		}, "cannot cut links"},
		{"no target", func(o *runner.Options) { o.Target = nil }, "no target"},
		{"no workload", func(o *runner.Options) {
			o.Workload = harness.Workload{}
		}, "has no generator"},
		{"a schedule without a nemesis", func(o *runner.Options) {
			o.Nemesis, o.Schedule = nil, []harness.Fault{{ID: "f1"}}
		}, "no nemesis to inject them"},
		{"an unknown home node", func(o *runner.Options) {
			o.Concurrency, o.Homes = 1, []harness.NodeID{"n9"}
		}, `"n9"`},
		{"too few homes", func(o *runner.Options) {
			o.Concurrency, o.Homes = 3, []harness.NodeID{"n1", "n1"}
		}, "nodes for 2"},
		{"one id twice", func(o *runner.Options) {
			o.Schedule = []harness.Fault{{ID: "f1"}, {ID: "f1"}}
		}, `"f1"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 1)
			tt.change(&fx.options)
			res, _, err := fx.run(t)
			if !errors.Is(err, runner.ErrRefused) || !strings.Contains(err.Error(), tt.want) ||
				res.Verdict != harness.Unknown {
				t.Fatalf("%v (%s), want a refusal with %q", err, res.Verdict, tt.want)
			}
			if _, starts := fx.cluster.Running(); starts != 0 {
				t.Fatal("the cluster was started")
			}
		})
	}
}

type minimalCluster struct{ harness.Cluster }

// Code that ignores its context cannot hang a run. The run ends, reports the stall and saves the
// goroutine stacks.
func TestRunThatStallsEndsAsUnknown(t *testing.T) {
	dir := t.TempDir() // removed only after the stuck goroutines have ended
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{stuckLook: true}, 1)
		fx.options.Time, fx.options.StallAfter, fx.options.Dir = 10*time.Second, 5*time.Second, dir
		began := time.Now()
		defer close(fx.store.stuck) // release the stuck goroutine after the run

		res, h, err := fx.run(t)
		if !errors.Is(err, runner.ErrStalled) || res.Verdict != harness.Unknown ||
			!strings.Contains(res.Reasons[0], `stalled: nothing was recorded for 1m5s in the phase "settle"`) {
			t.Fatalf("got error %v and verdict %s, want ErrStalled while settling and unknown: %s",
				err, res.Verdict, joinReasons(res))
		}

		if took := time.Since(began); took > 5*time.Minute || len(h) < 20 {
			t.Errorf("it took %v, with %d lines; want at most 5m and at least 20", took, len(h))
		}
		if stacks, err := os.ReadFile(filepath.Join(res.Dir, "goroutines.txt")); err != nil ||
			!bytes.Contains(stacks, []byte("(*store).PendingWork")) {
			t.Errorf("goroutines: %d bytes, %v; want stacks with (*store).PendingWork", len(stacks), err)
		}
		if running, _ := fx.cluster.Running(); running {
			t.Error("the cluster runs on")
		}
	})
}

// The stall watchdog must not affect a healthy run.
func TestStallWatchdogLeavesHealthyRunAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 1)
		fx.options.StallAfter = time.Second
		if res, _, err := fx.run(t); err != nil || res.Verdict != harness.Valid {
			t.Errorf("got error %v and verdict %s, want valid: %s", err, res.Verdict, joinReasons(res))
		}
	})
}

func TestStuckClientBecomesInfoAndItsThreadGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{stuckPut: 5}, 3)
		fx.options.Nemesis, fx.options.Concurrency = nil, 5
		fx.options.StopLimit = time.Second

		// Release the stuck goroutine after the run.
		time.AfterFunc(2*time.Minute, func() { close(fx.store.stuck) })
		res, h, err := fx.run(t)
		if err != nil || res.Verdict != harness.Unknown ||
			!strings.Contains(joinReasons(res), "a client has not returned") {
			t.Fatalf("got error %v and verdict %s, want unknown because a client has not returned: %s",
				err, res.Verdict, joinReasons(res))
		}

		var gone *harness.Op
		var after int
		for _, op := range h {
			switch {
			case op.Kind == harness.Info && op.Process >= 0:
				gone = &op
			case gone != nil && op.Process == gone.Process+5 && op.Kind == harness.OK:
				after++
			}
		}

		if gone == nil || !strings.Contains(gone.Error, "did not return within 1s") || after < 20 {
			t.Fatalf("info %+v, then %d operations of the next process; want a timeout of 1s, then at least 20",
				gone, after)
		}

		for _, p := range history.Pairs(h) {
			if h[p.Completion].Index == gone.Index && gone.Time-h[p.Invoke].Time != 4*time.Second {
				t.Fatalf("given up after %v, want the deadline and its grace", gone.Time-h[p.Invoke].Time)
			}
		}
		time.Sleep(3 * time.Minute)
	})
}

func TestInfoReplacesTheProcessAndItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 3)
		fx.options.Nemesis, fx.options.Concurrency, fx.options.Rate = nil, 2, 10
		puts := 0
		fx.options.Workload.Invoke = func(_ context.Context, _ harness.Client, op harness.Op) harness.Op {
			if puts++; puts%10 == 0 && op.F == harness.Put {
				return harness.Complete(op, errors.New("who knows"))
			}
			return harness.Complete(op, nil)
		}

		_, h, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}

		infos, highest := 0, 0
		for _, op := range h {
			highest = max(highest, op.Process)
			if op.Process >= 0 && op.Kind == harness.Info {
				infos++
			}
		}

		if infos < 3 || highest < 3 || fx.store.opened < infos+1 || fx.store.opened > infos+2 {
			t.Fatalf("%d infos, processes up to %d, %d clients opened; want at least 3, at least 3, and %d or %d",
				infos, highest, fx.store.opened, infos+1, infos+2)
		}
		if err := history.Validate(h); err != nil {
			t.Fatal(err)
		}
	})
}

func TestThreadsUseTheirAssignedNodes(t *testing.T) {
	homes := []harness.NodeID{"n3", "n3", "n1"}
	for _, given := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 1)
			fx.options.Nemesis, fx.options.Time, fx.options.Concurrency = nil, 5*time.Second, len(homes)
			want := fx.options.Cluster.Nodes()[:len(homes)]
			if given {
				fx.options.Homes, want = homes, homes
			}

			_, h, err := fx.run(t)
			if err != nil {
				t.Fatal(err)
			}

			seen := make(map[int]bool)
			for _, op := range h {
				if op.Process < 0 {
					continue
				}
				if seen[op.Process%3] = true; op.Node != want[op.Process%3] {
					t.Fatalf("thread %d asked %s, want %s", op.Process%3, op.Node, want[op.Process%3])
				}
			}

			if len(seen) != len(homes) {
				t.Errorf("threads %v did something, want all of %d", seen, len(homes))
			}
		})
	}
}

func TestInterruptedRunHealsStopsAndSavesResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 4)
		fx.options.Dir = t.TempDir()
		fx.options.Schedule = []harness.Fault{{
			ID: "f1", Kind: "partition", Name: "x", Start: 2 * time.Second, Stop: 25 * time.Second,
			Links: []harness.Link{{From: "n1", To: "n2"}},
		}}

		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(10*time.Second, cancel)
		res, err := runner.Run(ctx, fx.options)
		if !errors.Is(err, context.Canceled) || res.Verdict != harness.Unknown ||
			!strings.Contains(joinReasons(res), "cut short") {
			t.Fatalf("got error %v and verdict %s, want a canceled run that is unknown: %s",
				err, res.Verdict, joinReasons(res))
		}
		if !strings.Contains(res.Reasons[0], "interrupted") {
			t.Errorf("the headline is %q, want why it was cut short", res.Reasons[0])
		}

		if stored, err := os.ReadFile(filepath.Join(res.Dir, "verdict.json")); err != nil ||
			!strings.Contains(string(stored), "interrupted") {
			t.Errorf("the stored verdict does not say why: %v\n%s", err, stored)
		}
		if running, _ := fx.cluster.Running(); running || !fx.cluster.Healthy() {
			t.Fatalf("running %t, healed %t; want stopped and healed", running, fx.cluster.Healthy())
		}
		if len(res.Faults) != 1 || !res.Faults[0].Evidence.IsVerified() || res.Stats.OK < 100 {
			t.Fatalf("faults %+v, %+v; want one verified fault and 100 successes", res.Faults, res.Stats)
		}

		for _, name := range []string{"verdict.json", "history.jsonl", "junit.xml", "logs/n5.log"} {
			if _, err := os.Stat(filepath.Join(res.Dir, name)); err != nil {
				t.Error(err)
			}
		}
	})
}

// capturingCluster is a cluster that has packet captures of all nodes but n2.
type capturingCluster struct {
	*fake.Cluster
	on bool
}

func (c capturingCluster) Captures() bool { return c.on }

func (c capturingCluster) Capture(_ context.Context, n harness.NodeID, w io.Writer) error {
	if running, _ := c.Running(); !running || n == "n2" {
		return errors.New("no packets")
	}
	_, err := io.WriteString(w, "packets of "+string(n))
	return err
}

func TestPacketCapturesAreSavedWithoutAffectingVerdict(t *testing.T) {
	for _, on := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 4)
			fx.options.Dir, fx.options.Time = t.TempDir(), 5*time.Second
			fx.options.Cluster = capturingCluster{fx.cluster, on}
			res, err := runner.Run(t.Context(), fx.options)
			if err != nil || res.Verdict == harness.Invalid {
				t.Fatalf("got error %v and verdict %s, want valid or unknown: %s", err, res.Verdict, joinReasons(res))
			}
			got, err := os.ReadFile(filepath.Join(res.Dir, "n1.pcap"))
			if want := "packets of n1"; on && string(got) != want || !on && !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("recorded %t: got %q, %v, want %q or no file", on, got, err, want)
			}
			if _, err := os.Stat(filepath.Join(res.Dir, "n2.pcap")); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("recorded %t: got %v, want no file of a node without packets", on, err)
			}
		})
	}
}

// If the cluster does not start, the reasons must not list the consequences of that.
func TestFailedStartReportsOnlyItsCause(t *testing.T) {
	fx := newFixture(storeBugs{}, 4)
	fx.options.Dir = t.TempDir()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("no room"))
	res, err := runner.Run(ctx, fx.options)
	if err == nil || res.Verdict != harness.Unknown || len(res.Reasons) != 2 ||
		!strings.Contains(err.Error(), res.Reasons[0]) {
		t.Errorf("got error %v, verdict %s and reasons %q, want unknown with two reasons, the error first",
			err, res.Verdict, res.Reasons)
	}
}

func TestFinalPhaseRereadsOnlyDivergentKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{forgets: true}, 11)
		time.AfterFunc(32*time.Second, func() { // repair starts late
			fx.store.mu.Lock()
			fx.store.bugs.forgets = false
			fx.store.mu.Unlock()
			_, _ = fx.store.PendingWork(t.Context(), fx.cluster, nil)
		})

		res, h, err := fx.run(t)
		if err != nil || res.Verdict != harness.Valid {
			t.Fatalf("got error %v and verdict %s, want valid: %s", err, res.Verdict, joinReasons(res))
		}

		rounds := make(map[string]int)
		for _, op := range h {
			if op.F == harness.ReplicaRead && op.Kind == harness.OK && op.Node == "n1" {
				rounds[op.Key]++
			}
		}

		var once, again int
		for _, n := range rounds {
			if n == 1 {
				once++
			} else {
				again++
			}
		}

		if once == 0 || again == 0 {
			t.Fatalf("%d keys read once, %d again: want only those that differ read again", once, again)
		}
	})
}

// simulatedCluster is a cluster that claims to be a simulation, where no message arrives late.
type simulatedCluster struct{ *fake.Cluster }

func (simulatedCluster) World() string { return "sim" }

func TestQuiescentSimulatedStoreIsReadOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{forgets: true}, 11)
		fx.options.Cluster = simulatedCluster{fx.cluster}
		res, h, err := fx.run(t)
		if err != nil || res.Verdict != harness.Invalid {
			t.Fatalf("got error %v and verdict %s, want invalid: %s", err, res.Verdict, joinReasons(res))
		}
		read := make(map[string]bool)
		for _, op := range h {
			if op.F == harness.ReplicaRead && op.Kind == harness.OK && op.Node == "n1" {
				if read[op.Key] {
					t.Fatalf("%s was read again", op.Key)
				}
				read[op.Key] = true
			}
		}
	})
}

func TestStoredRunIsCompleteAndRechecksTheSame(t *testing.T) {
	testmark.Slow(t)
	for _, b := range []storeBugs{{}, {forgets: true}, {neverWell: true}} {
		t.Run(fmt.Sprintf("%+v", b), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkRunFolder(t, b) })
		})
	}
}

func checkRunFolder(t *testing.T, b storeBugs) {
	fx := newFixture(b, 11)
	root := t.TempDir()
	fx.options.Dir, fx.options.Suite, fx.options.Mutant, fx.options.Repeat = root, "a suite/1", "M48",
		"cartwheel test --seed 11"

	// The time in a synctest bubble is fake, so set the start time.
	fx.options.Started = time.Date(2026, 11, 22, 21, 4, 9, 0, time.UTC)
	var planned, reported string
	fx.options.Planned = func(p harness.Plan, dir string) {
		if _, starts := fx.cluster.Running(); starts > 0 || len(p.Schedule) == 0 {
			t.Errorf("the plan of %d faults came after %d starts; want some faults, before any start",
				len(p.Schedule), starts)
		}
		planned = dir
	}

	fx.options.Report = func(dir string, res harness.Result, h *batch.History) error {
		reported = fmt.Sprint(dir, res.Verdict, h.Len() > 100)
		return nil
	}

	res, h, err := fx.run(t)
	if err != nil {
		t.Fatal(err)
	}
	if planned != res.Dir || reported != fmt.Sprint(res.Dir, res.Verdict, true) {
		t.Errorf("planned in %q, reported %q; want %q, %q",
			planned, reported, res.Dir, fmt.Sprint(res.Dir, res.Verdict, true))
	}

	if want := filepath.Join(root, "20261122T210409Z-a-suite-1-11"); res.Dir != want ||
		!res.Started.Equal(fx.options.Started) {
		t.Errorf("folder %q, want %q; started %v", res.Dir, want, res.Started)
	}
	if link, err := os.Readlink(filepath.Join(root, "latest")); err != nil || link != filepath.Base(res.Dir) {
		t.Errorf("latest points to %q: %v; want %q", link, err, filepath.Base(res.Dir))
	}

	for _, name := range []string{"schedule.json", "verdict.json", "junit.xml", "logs/n1.log"} {
		if data, err := os.ReadFile(filepath.Join(res.Dir, name)); err != nil || len(data) == 0 {
			t.Errorf("%s: got %d bytes and error %v, want a file with content", name, len(data), err)
		}
	}

	var stored harness.Result
	data, err := os.ReadFile(filepath.Join(res.Dir, "verdict.json"))
	if err = errors.Join(err, json.Unmarshal(data, &stored)); err != nil {
		t.Fatal(err)
	}
	if stored.Plan.Mutant != "M48" {
		t.Errorf("the plan does not name the seeded bug: %+v", stored.Plan)
	}

	again, h2, err := runner.CheckDir(t.Context(), res.Dir, func(p harness.Plan) (harness.Workload, error) {
		if p.Workload != "tags" {
			return harness.Workload{}, fmt.Errorf("workload %q", p.Workload)
		}
		return blindWriteWorkload(), nil
	}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer h2.Close()
	lines, err := h2.All()
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(h, lines); diff != "" {
		t.Errorf("the stored history differs from the journal (-want +got):\n%s", diff)
	}

	stored.Dir = again.Dir
	was, _ := json.Marshal(stored)
	is, _ := json.Marshal(again)
	if !bytes.Equal(was, is) {
		t.Errorf("checked again:\ngot  %s\nwant %s", is, was)
	}
}

func TestHistoryFileIsCheckedWithoutPlan(t *testing.T) {
	path := filepath.Join(t.TempDir(), "found.jsonl")
	lines := `{"index":0,"time":1,"process":0,"kind":"invoke","f":"put","key":"k","value":"v","node":"n2"}
{"index":1,"time":2,"process":0,"kind":"ok","f":"put","key":"k","value":"v","node":"n2"}
`
	if err := os.WriteFile(path, []byte(lines+lines[:30]), 0o644); err != nil {
		t.Fatal(err)
	}

	find := func(harness.Plan) (harness.Workload, error) { return blindWriteWorkload(), nil }
	res, h, err := runner.CheckDir(t.Context(), path, find, time.Minute)
	if err != nil || res.Verdict != harness.Valid ||
		h.Len() != 2 || !slices.Equal(res.Plan.Nodes, []harness.NodeID{"n2"}) {
		t.Fatalf("got error %v and %+v, want a valid history of two lines on n2", err, res)
	}
	if !strings.Contains(joinReasons(res), "line 3 is cut short") {
		t.Errorf("reasons %q do not mention the truncated line", res.Reasons)
	}

	if err := os.WriteFile(path, []byte(lines+lines), 0o644); err != nil {
		t.Fatal(err)
	}
	if res, _, err := runner.CheckDir(t.Context(), path, find, time.Minute); err != nil ||
		res.Verdict != harness.Unknown || !strings.Contains(joinReasons(res), "malformed") {
		t.Fatalf("a malformed history: %v, %s %q; want unknown, with \"malformed\" as a reason",
			err, res.Verdict, res.Reasons)
	}
}

func TestCheckerThatIgnoresItsBudgetDoesNotHoldUpTheVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res := runner.Check(t.Context(), harness.Plan{}, blindWriteWorkload(deaf), nil, time.Minute)
		if f := res.Findings[1]; f.Verdict != harness.Unknown ||
			!strings.Contains(f.Summary, "did not return within its budget of 1m0s") {
			t.Fatalf("got %+v, want unknown because the budget ran out", f)
		}
		time.Sleep(2 * time.Hour)
	})
}

func TestProgressReportsEveryPhaseAndFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 7)
		var seen []runner.Progress
		fx.options.Progress = func(p runner.Progress) { seen = append(seen, p) }
		res, _, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}

		phases := make(map[harness.Phase]int)
		var struck, active int
		var fastest float64
		for _, p := range seen {
			phases[p.Phase]++
			fastest = max(fastest, p.OpsPerSecond)
			if strings.Contains(p.Note, "injected") {
				struck++
			}
			active = max(active, len(p.Active))
		}

		if phases[harness.Load] < 60 || phases[runner.Starting] == 0 ||
			phases[runner.Checking] != 1 || struck != len(res.Faults) || active == 0 {
			t.Fatalf("phases %v, %d injections of %d, %d active; "+
				"want a start, at least 60 of load, one check, all injections, and some active",
				phases, struck, len(res.Faults), active)
		}
		if fastest < 30 || fastest > 120 {
			t.Errorf("fastest %f operations a second, at a rate of 50", fastest)
		}
	})
}

func TestJUnitCountsUnknownAsAnError(t *testing.T) {
	var buf, control bytes.Buffer
	res := harness.Result{
		Plan: harness.Plan{Suite: "s"}, Verdict: harness.Invalid,
		Reasons: []string{"a <b> & \x01c"},
		Findings: []harness.Finding{
			{Checker: "good", Verdict: harness.Valid},
			{Checker: "bad", Verdict: harness.Invalid},
			{
				Checker: "dunno",
				Verdict: harness.Unknown,
			},
		},
	}

	err := junit.WriteRun(&buf, res)
	var got struct {
		Tests    int `xml:"tests,attr"`
		Failures int `xml:"failures,attr"`
		Errors   int `xml:"errors,attr"`
	}

	if err = errors.Join(err, xml.Unmarshal(buf.Bytes(), &got)); err != nil {
		t.Fatalf("%v in %s", err, buf.String())
	}
	if got.Tests != 4 || got.Failures != 2 || got.Errors != 1 {
		t.Fatalf("got %+v, want 4 tests, 2 failures and 1 error", got)
	}

	res.Plan.Control = true
	if err := junit.WriteRun(&control, res); err != nil || strings.Contains(control.String(), "<failure") ||
		!strings.Contains(control.String(), "expected failure") {
		t.Errorf("%v; what a control run found is a failure:\n%s", err, control.String())
	}
}

// planEchoChecker is a checker whose finding reflects the plan that it was given.
type planEchoChecker struct{ plan harness.Plan }

func (e planEchoChecker) Name() string { return "echo" }

func (e planEchoChecker) WithPlan(p harness.Plan) harness.Checker { return planEchoChecker{p} }

func (e planEchoChecker) Check(context.Context, []harness.Op) harness.Finding {
	f := harness.Finding{Verdict: harness.Valid, Summary: e.plan.Backend}
	if e.plan.Read.R != 7 {
		f.Verdict = harness.Invalid
	}
	return f
}

func TestCheckerReceivesThePlan(t *testing.T) {
	p := harness.Plan{Backend: "sim", Read: harness.ReadOptions{R: 7}}
	w := harness.Workload{Checkers: []harness.Checker{planEchoChecker{}}}
	f := runner.Check(t.Context(), p, w, nil, time.Second).Findings
	if len(f) != 1 || f[0].Verdict != harness.Valid || f[0].Summary != "sim" {
		t.Errorf("got %+v, want what the plan says", f)
	}
	if got := w.Checkers[0].(planEchoChecker).plan; got.Backend != "" {
		t.Errorf("the workload's own checker was changed: %+v", got)
	}
}
