package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/nemesis/crashpoint"
)

// threadHoldingCluster is a fake cluster whose nodes come to scripted files.
type threadHoldingCluster struct {
	*fake.Cluster
	files   map[harness.NodeID][]string // that each node writes, the first one first
	failure error
	escapes bool                             // a held thread goes on by itself
	delays  map[harness.NodeID]time.Duration // from an aim to the first call on those files
	isBusy  bool                             // nodes make other calls during their delays

	mu        sync.Mutex
	aims      map[harness.NodeID]harness.Point
	idleUntil map[harness.NodeID]time.Time
}

func (c *threadHoldingCluster) ArmPoint(_ context.Context, n harness.NodeID, p harness.Point) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.aims[n], c.idleUntil[n] = p, time.Now().Add(c.delays[n])
	return c.failure
}

func (c *threadHoldingCluster) PointStatus(_ context.Context, n harness.NodeID) (s harness.PointStatus, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, files := c.aims[n], c.files[n]
	if p.Call == harness.AnyPoint && len(files) > 0 {
		p.Call, p.File = harness.CallWrite, files[0]
	}
	if time.Now().Before(c.idleUntil[n]) {
		if c.isBusy {
			s.Arrivals = int(c.delays[n] - time.Until(c.idleUntil[n]))
		}
		return s, nil
	}

	for _, file := range files {
		s.Passed = append(s.Passed, harness.Point{Call: harness.CallWrite, File: file, Starting: p.Starting}.String())
	}
	if slices.Contains(files, p.File) {
		s.Reached, s.Held = &p, !c.escapes
	}
	return s, nil
}

func (c *threadHoldingCluster) Release(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.aims, n)
	return nil
}

// injectAndHeal injects and heals a fault at any call, and checks that it leaves nothing behind.
func (c *threadHoldingCluster) injectAndHeal(t *testing.T, n harness.Nemesis, f harness.Fault) (e harness.Evidence) {
	synctest.Test(t, func(t *testing.T) {
		var now func() time.Duration
		c.Cluster, now = startFakeCluster(t)
		c.aims, f.ID, f.Kind = map[harness.NodeID]harness.Point{}, "f1", n.Name()
		f.Point = &harness.Point{Call: harness.AnyPoint, Starting: f.Name == "start" || f.Name == "recovery"}
		c.idleUntil = map[harness.NodeID]time.Time{}
		e, _ = n.Inject(t.Context(), c, f, now)
		if alive, _ := c.Alive(t.Context(), "n1"); alive == f.EndsProcesses() {
			t.Errorf("n1 is alive: %v; want the opposite", alive)
		}
		if err := n.Heal(t.Context(), c, f, &e, now); err != nil {
			t.Fatal(err)
		}
		if alive, _ := c.Alive(t.Context(), "n1"); !alive || len(c.aims) > 0 {
			t.Errorf("afterwards n1 is alive: %v, and aims are left: %v", alive, c.aims)
		}
	})
	return e
}

func probesOf(e harness.Evidence) (all string) {
	for _, p := range e.Probes {
		all += p.What + "\n"
	}
	return all
}

func TestCrashSaysWhereItsNodesWere(t *testing.T) {
	one, writes := []harness.NodeID{"n1"}, map[harness.NodeID][]string{"n1": {"wal"}}
	e := (&threadHoldingCluster{files: writes}).injectAndHeal(t, new(Crash), harness.Fault{Name: "start", Nodes: one})
	if !e.IsVerified() || !strings.Contains(probesOf(e), "n1 was held before writing wal at start-up") {
		t.Errorf("got %s%s, want a verified hold before writing wal at start-up", probesOf(e), joinProblems(e))
	}
	e = new(threadHoldingCluster).injectAndHeal(t, new(Crash), harness.Fault{Nodes: one})
	if !e.IsVerified() || e.Reached != nil || !strings.Contains(probesOf(e), "did not come to") {
		t.Errorf("an idle node: got %s%s; want it verified, with the point not reached", probesOf(e), joinProblems(e))
	}
	e = (&threadHoldingCluster{failure: errors.New("refused")}).injectAndHeal(t, new(Crash), harness.Fault{Nodes: one})
	if e.IsVerified() || !strings.Contains(joinProblems(e), "refused") {
		t.Errorf("without a tracer: got %s", joinProblems(e))
	}
}

func TestAllNodesCrashAtTheSamePoint(t *testing.T) {
	c := &threadHoldingCluster{files: map[harness.NodeID][]string{"n1": {"wal", "db"}, "n2": {"db", "wal"}}}
	e := c.injectAndHeal(t, new(Crash), harness.Fault{Nodes: []harness.NodeID{"n1", "n2"}})
	held := slices.DeleteFunc(slices.Clone(e.Probes), func(p harness.Probe) bool { return p.Held == "" })
	if strings.Count(probesOf(e), "was held "+e.Reached.String()) != 2 || len(held) != 2 {
		t.Errorf("got %s, want two nodes held at the same point", probesOf(e))
	}
}

func TestCrashGoesThroughAllPointsAndWaitsForEachNode(t *testing.T) {
	for _, name := range []string{"each", "recovery"} {
		c := &threadHoldingCluster{
			files:  map[harness.NodeID][]string{"n1": {"wal", "db"}, "n2": {"wal", "db"}},
			delays: map[harness.NodeID]time.Duration{"n2": 5 * time.Second},
			isBusy: name == "each",
		}
		f, queue := harness.Fault{Name: name, Nodes: []harness.NodeID{"n1", "n2"}}, new(crashpoint.Queue)

		if e := c.injectAndHeal(t, &Crash{Queue: queue}, f); !e.IsVerified() || e.Reached != nil {
			t.Errorf("%s: got %s%s, want a first fault that only watches", name, probesOf(e), joinProblems(e))
		}
		for _, file := range []string{"db", "wal", "db"} {
			e := c.injectAndHeal(t, &Crash{Queue: queue}, f)
			if !e.IsVerified() || strings.Count(probesOf(e), "was held before writing "+file) != 2 {
				t.Errorf("%s: got %s%s, want both nodes held at %s", name, probesOf(e), joinProblems(e), file)
			}
			if strings.Contains(probesOf(e), "second kill") {
				t.Errorf("%s: got %s, want no kill during the heal", name, probesOf(e))
			}
		}
	}
}

func TestCrashStopsWaitingForAnIdleNodeOnceAnotherIsHeld(t *testing.T) {
	c := &threadHoldingCluster{
		files:  map[harness.NodeID][]string{"n1": {"wal"}, "n2": {"wal"}},
		delays: map[harness.NodeID]time.Duration{"n1": 3 * time.Second, "n2": time.Hour},
	}
	crash, f := new(Crash), harness.Fault{Name: AtEachCall, Nodes: []harness.NodeID{"n1", "n2"}}
	c.injectAndHeal(t, crash, f) // only watches

	e := c.injectAndHeal(t, &Crash{Queue: crash.Queue}, f)
	waited := (e.Injected - e.Probes[0].Time).Round(time.Second)
	if !strings.Contains(probesOf(e), "n1 was held") || waited != 3*time.Second+idleNodeTimeout {
		t.Errorf("got %s after %v, want n1 held, and the kill %v later", probesOf(e), waited, idleNodeTimeout)
	}
}

// flushingStore is a target whose hook notes when it runs, and whether n3 is alive then.
type flushingStore struct {
	harness.Target
	runs *[]string
}

func (s flushingStore) RunMaintenance(ctx context.Context, c harness.Cluster, n harness.NodeID) map[string]error {
	cluster := c.(*threadHoldingCluster)
	alive, _ := cluster.Alive(ctx, "n3")

	cluster.mu.Lock()
	defer cluster.mu.Unlock()
	_, isAimed := cluster.aims[n]
	*s.runs = append(*s.runs, fmt.Sprintf("%s: aimed %t, n3 alive %t", n, isAimed, alive))
	return nil
}

func TestDegradedCrashHoldsTheNodesThatHaveTheLastWrites(t *testing.T) {
	c := &threadHoldingCluster{files: map[harness.NodeID][]string{"n1": {"wal"}, "n2": {"wal"}, "n3": {"wal"}}}
	f, queue := harness.Fault{Name: AtEachCallDegraded, Nodes: []harness.NodeID{"n1", "n2", "n3"}}, new(crashpoint.Queue)
	c.injectAndHeal(t, &Crash{Queue: queue}, f) // only watches

	var runs []string
	crash := &Crash{Queue: queue}
	crash.SetTarget(flushingStore{runs: &runs})
	e := c.injectAndHeal(t, crash, f)

	if got := probesOf(e); !e.IsVerified() || strings.Count(got, "was held") != 2 ||
		strings.Contains(got, "n3 was held") {
		t.Errorf("got %s%s, want n1 and n2 held", got, joinProblems(e))
	}

	want := []string{
		"n1: aimed false, n3 alive false", "n1: aimed true, n3 alive false",
		"n2: aimed false, n3 alive false", "n2: aimed true, n3 alive false",
	}
	if slices.Sort(runs); !slices.Equal(runs, want) {
		t.Errorf("the hooks ran as %q, want %q", runs, want)
	}
}

// compactingStore is a target whose hook makes a node write one more file, and then hangs.
type compactingStore struct {
	harness.Target
	cluster *threadHoldingCluster
}

func (s compactingStore) RunMaintenance(ctx context.Context, _ harness.Cluster, n harness.NodeID) map[string]error {
	s.cluster.mu.Lock()
	s.cluster.files[n] = append(s.cluster.files[n], "table")
	s.cluster.mu.Unlock()

	<-ctx.Done()
	return map[string]error{"compact": ctx.Err()}
}

func TestOnlyCrashAtEachPointRunsHooks(t *testing.T) {
	for name, want := range map[string]bool{"each": true, "recovery": false, "all": false} {
		c, queue := new(threadHoldingCluster), new(crashpoint.Queue)
		var e harness.Evidence
		for range 2 { // the first fault only watches
			c.files = map[harness.NodeID][]string{"n1": {"wal"}}
			crash := &Crash{Queue: queue}
			crash.SetTarget(compactingStore{cluster: c})
			e = c.injectAndHeal(t, crash, harness.Fault{Name: name, Nodes: []harness.NodeID{"n1"}})
		}

		got := strings.Contains(probesOf(e), "n1 began the hooks: compact\nn1 was held before writing table")
		if got != want || !e.IsVerified() {
			t.Errorf("%s: got %s%s, want a crash within the hook: %t", name, probesOf(e), joinProblems(e), want)
		}
	}
}

// hookResults is a target whose hooks end at once, with the given results for each node.
type hookResults struct {
	harness.Target
	byNode map[harness.NodeID]map[string]error
}

func (s hookResults) RunMaintenance(_ context.Context, _ harness.Cluster, n harness.NodeID) map[string]error {
	return s.byNode[n]
}

func TestCrashRecordsHooksThatSucceedOnNoNode(t *testing.T) {
	failure := errors.New("exit status 1")
	c := &threadHoldingCluster{files: map[harness.NodeID][]string{"n1": {"wal"}, "n2": {"wal"}}}
	crash := new(Crash)
	crash.SetTarget(hookResults{byNode: map[harness.NodeID]map[string]error{
		"n1": {"compact": failure, "flush": nil, "typo": failure},
		"n2": {"compact": nil, "flush": failure, "typo": failure},
	}})

	e := c.injectAndHeal(t, crash, harness.Fault{Name: "each", Nodes: []harness.NodeID{"n1", "n2"}})
	want := []string{"crash points of the hook typo may be missing, since it succeeded on no node: exit status 1"}
	if !slices.Equal(e.Untested, want) {
		t.Errorf("got %q, want %q", e.Untested, want)
	}
}

func TestStallIsVerifiedOnlyIfAThreadWasHeldToTheEnd(t *testing.T) {
	writes := map[harness.NodeID][]string{"n1": {"wal"}}
	for want, c := range map[string]*threadHoldingCluster{
		"":                 {files: writes},
		"no thread came":   {},
		"has ended early":  {files: writes, escapes: true},
		"was held: denied": {files: writes, failure: errors.New("denied")},
	} {
		e := c.injectAndHeal(t, new(Stall), harness.Fault{Nodes: []harness.NodeID{"n1"}})
		if e.IsVerified() != (want == "") || !strings.Contains(joinProblems(e), want) {
			t.Errorf("got %q, want %q", joinProblems(e), want)
		}
	}
}

func TestStallsAvoidTheNodesOfOtherFaults(t *testing.T) {
	plan := Compose(new(Stall), new(Clock), new(Kill)).Plan(rand.New(rand.NewPCG(1, 1)),
		fake.New(5).Nodes(), 10*time.Minute)
	stalls := 0
	for _, f := range plan {
		if f.Kind != StallKind {
			continue
		}
		stalls++
		for _, o := range plan {
			if o.ID != f.ID && o.Start < f.Stop && f.Start < o.Stop && slices.Contains(o.Nodes, f.Nodes[0]) {
				t.Errorf("%+v overlaps %+v", f, o)
			}
		}
	}

	if stalls == 0 {
		t.Error("no stall is left")
	}
}

func TestFirstPowerLossAtACallTearsNothing(t *testing.T) {
	x, later := &Crash{Names: []string{AtCall, "power", "power-all"}}, 0
	for seed := range uint64(20) {
		plan := x.Plan(rand.New(rand.NewPCG(seed, 0)), []harness.NodeID{"n1", "n2", "n3"}, time.Hour)
		plan = slices.DeleteFunc(plan, func(f harness.Fault) bool { return f.Name == AtCall })
		if plan[0].Tear != 0 {
			t.Errorf("seed %d: the first power loss tears writes", seed)
		}
		if plan[1].Tear != 0 {
			later++
		}
	}

	if later == 0 {
		t.Error("no second power loss tears writes")
	}
}
