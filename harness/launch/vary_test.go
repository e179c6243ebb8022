package launch_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/suite"
	"cartwheel/nemesis/schedule"
)

// Each kind of fault appears in some seeds of a search, but not in all.
func TestSeedsCoverEveryKindOfFault(t *testing.T) {
	const seeds = 200
	seen := map[string]int{}
	fresh, store := reference.Simulate(sim.Options{}, harness.StoreOptions{TombstoneInterval: 1})
	cluster, err := fresh()
	if err != nil {
		t.Fatal(err)
	}

	for seed := range uint64(seeds) {
		list := reference.RandomNemeses(seed, "cart")
		n, err := engine.ComposeNemeses(list, "", schedule.Timing{})
		if meets, ok := n.(harness.TargetAware); ok {
			meets.SetTarget(store)
		}
		if err == nil {
			err = n.Check(cluster)
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for kind := range engine.ParseNemesisList(list) {
			seen[kind]++
		}
	}

	for _, kind := range engine.FaultKinds() {
		n := seen[kind]
		if (harness.Fault{Kind: kind}).Does(harness.NeedsRealNodes) && n == 0 {
			continue
		}
		if n < seeds/4 || n > seeds*3/4 {
			t.Errorf("%s is injected in %d of %d seeds", kind, n, seeds)
		}
	}
}

// In a search over all workloads, each runs alone and, if it can be combined, with others.
func TestCrowdsRunEveryWorkload(t *testing.T) {
	alone, among := map[string]int{}, map[string]int{}
	for seed := range uint64(2000) {
		name := reference.RandomWorkload(seed)
		if _, err := reference.Workload(name); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		parts := strings.Split(name, "+")
		for _, p := range parts {
			if len(parts) == 1 {
				alone[p]++
			} else {
				base, _, _ := strings.Cut(p, ".")
				among[base]++
			}
		}
	}

	for _, name := range reference.PassingWorkloadNames() {
		if alone[name] < 25 {
			t.Errorf("%s runs alone in %d seeds", name, alone[name])
		}
		if w, _ := reference.Workload(name); among[name] < 25 && !w.Store.NoAntiEntropy && !w.Store.Sessions {
			t.Errorf("%s runs with others in %d seeds", name, among[name])
		}
	}

	for _, name := range []string{"cart", "register", "session", "counter", "library"} {
		if among[name] < 50 {
			t.Errorf("%s runs with others in %d seeds", name, among[name])
		}
	}
}

func TestSomeWorkloadsRunAlone(t *testing.T) {
	for _, name := range []string{
		"cart+cart", "cart+cart-hints", "cart+register-weak", "cart+register-weak.r3", "cart+", "+",
	} {
		if _, err := reference.Workload(name); !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("%s: %v, want %v", name, err, engine.ErrInvalid)
		}
	}
	if err := check(suite.Config{Workload: "cart+register", Cluster: "sim", R: 1}); !errors.Is(err, engine.ErrInvalid) {
		t.Errorf("with a quorum for both: %v; want ErrInvalid", err)
	}
}

// Some corrupted records are not read during the load. Without a scrub the final reads would be
// the first to find them. Only one node may corrupt records, or two copies of one could be
// damaged.
func TestCorruptedRecordsAreEventuallyRepaired(t *testing.T) {
	for _, seed := range []uint64{92, 214, 496} {
		res, err := run(t.Context(), suite.Config{
			Workload: "cart-deleted-full", Nemesis: "disk=bad-records", Cluster: "sim", Seed: seed,
			Rate: 15, Vary: true,
		}, launch.Env{})
		if err != nil || res.Verdict != harness.Valid && !res.Thin {
			t.Errorf("seed %d: %s: %v, %v; want a valid or thin run", seed, res.Verdict, res.Reasons, err)
		}
		for _, f := range res.Plan.Schedule {
			if first := res.Plan.Schedule[0]; f.Nodes[0] != first.Nodes[0] {
				t.Errorf("seed %d: %s strikes %s, not %s", seed, f.ID, f.Nodes, first.Nodes)
			}
		}
	}
}

// In a very short run some nodes get no write. Their last change is then from before the load, such
// as the restore of an archive, which longer runs hide.
func TestVeryShortRunsAreNotInvalid(t *testing.T) {
	for seed, load := range map[uint64]time.Duration{5: time.Second, 7: time.Second, 25: time.Second / 10} {
		res, err := run(t.Context(), suite.Config{
			Workload: "register", Nemesis: "none", Cluster: "sim", Seed: seed, Time: load, Rate: 15, Vary: true,
		}, launch.Env{})
		if err != nil || res.Verdict == harness.Invalid {
			t.Errorf("seed %d: got %s with %q and the error %v, want no violation", seed, res.Verdict, res.Reasons, err)
		}
	}
}

func TestFaultsThatNeedMoreNodesAreLeftOut(t *testing.T) {
	for list, want := range map[string]string{
		"partition,membership=leave,kill=one": "partition,kill=one",
		"partition=preference-list":           "none",
		"partition=preference-list+bridge":    "partition=bridge",
		"membership=leave":                    "none",
		"membership=leave+join,pause":         "membership=leave+join,pause",
	} {
		if got := reference.NemesesForClusterSize(list, 3); got != want {
			t.Errorf("%s on three nodes: %s, want %s", list, got, want)
		}
		if got := reference.NemesesForClusterSize(list, 5); got != list {
			t.Errorf("%s on five nodes: %s; want it unchanged", list, got)
		}
	}
}

func TestClusterGrowsFromOneNodeUnderLoad(t *testing.T) {
	const seed = 7
	res, err := run(t.Context(), suite.Config{
		Workload: "cart", Nemesis: "none", Cluster: "sim", Seed: seed, Time: 2 * time.Second,
		Settings: "grown=true", Results: t.TempDir(),
	}, launch.Env{})
	if err != nil || res.Verdict != harness.Valid && !res.Thin {
		t.Fatalf("seed %d: %s: %v, %v; want a valid or thin run", seed, res.Verdict, res.Reasons, err)
	}

	log, err := os.ReadFile(filepath.Join(res.Dir, "logs", "n1.log"))
	for _, step := range []string{"copies=1 configured=3", "of n1 n2\"", "of n1 n2 n3 n4 n5\""} {
		if !strings.Contains(string(log), step) {
			t.Errorf("the log of n1 does not say %q: %v", step, err)
		}
	}
}

// Runs of earlier releases store only their plan, so randomized settings must be recoverable from
// it.
func TestStoredPlanGivesTheSameSettingsAgain(t *testing.T) {
	for seed := range uint64(40) {
		p, _ := storeTestRun(t, suite.Config{Workload: "cart", Cluster: "sim", Seed: seed, Vary: true, W: 3})
		j, err := launch.LoadStoredTest(t.TempDir(), p, launch.Env{})
		if err != nil {
			t.Fatal(err)
		}
		if again, _ := storeTestRun(t, configOf(j)); again.Store != p.Store ||
			again.Write != p.Write || again.Read != p.Read {
			t.Errorf("seed %d: %s\ngot  %+v\nwant %+v", seed, commandLine(j), again, p)
		}
	}
}
