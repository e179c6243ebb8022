package launch_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/search/shrink"
	"cartwheel/harness/suite"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
)

// writeLosingStore is a fake third-party store. While node n2 is paused, it acknowledges writes
// without storing them.
type writeLosingStore struct {
	nodes *fake.Cluster

	mu     sync.Mutex // guards values; never held while sleeping
	values map[string]string
}

func (s *writeLosingStore) Get(_ context.Context, key string, _ harness.ReadOptions) (r harness.Reading, err error) {
	time.Sleep(time.Millisecond) // virtual time
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, ok := s.values[key]; ok {
		r.Siblings = []harness.Sibling{{Value: v}}
	}
	return r, nil
}

func (s *writeLosingStore) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	time.Sleep(time.Millisecond)
	asleep, err := s.nodes.Paused(ctx, "n2")
	s.mu.Lock()
	defer s.mu.Unlock()
	if !asleep {
		s.values[key] = value
	}
	return harness.Reading{}, err
}

func (s *writeLosingStore) Delete(context.Context, string, []byte, harness.WriteOptions) (harness.Reading, error) {
	return harness.Reading{}, errors.ErrUnsupported
}

func (s *writeLosingStore) Close() error { return nil }

// newWriteLosingStore returns such a store and its nodes.
func newWriteLosingStore() launch.Env {
	s := &writeLosingStore{nodes: fake.New(3), values: make(map[string]string)}
	open := func(context.Context, thirdparty.Hello) (harness.Client, error) { return s, nil }
	able := harness.Abilities{Can: []string{harness.Get, harness.Put}}
	return launch.Env{ExternalNodes: s.nodes, Store: &target.Store{
		Name: "drowsy", Model: harness.Linearizable, NodesMin: 1, Protocol: thirdparty.NewDriverProtocol(able, open),
	}}
}

// isUsageError reports whether err is ErrInvalid and contains the given text.
func isUsageError(err error, what string) bool {
	return errors.Is(err, engine.ErrInvalid) && strings.Contains(err.Error(), what)
}

// wantRuns checks that a results folder holds exactly these runs, and that "latest" points at the
// last.
func wantRuns(t *testing.T, results string, dirs ...string) {
	t.Helper()
	kept, err := filepath.Glob(filepath.Join(results, "2*"))
	latest, lerr := os.Readlink(filepath.Join(results, "latest"))
	if err := errors.Join(err, lerr); err != nil || !slices.Equal(kept, dirs) ||
		latest != filepath.Base(dirs[len(dirs)-1]) {
		t.Errorf("%v: kept %v, the latest is %s; want %v", err, kept, latest, dirs)
	}
}

// runLosingWrites returns the folder of a run that lost writes.
func runLosingWrites(t *testing.T, m launch.Env) string {
	t.Helper()
	res, err := run(t.Context(), suite.Config{
		Nemesis: "pause", Seed: 4, Time: 30 * time.Second, Rate: 20,
		Results: t.TempDir(),
	}, m)
	if n := len(res.Plan.Schedule); err != nil || res.Verdict != harness.Invalid || n < 3 {
		t.Fatalf("got %s with %d faults, %v: %v; want invalid with at least 3", res.Verdict, n, err, res.Reasons)
	}
	return res.Dir
}

func TestThirdPartyRunIsCheckedAndReplayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newWriteLosingStore()
		dir := runLosingWrites(t, m)
		for _, part := range []string{"", "core-1.jsonl"} { // an excerpt uses the run's model
			res, err := checkStored(t, filepath.Join(dir, part), "")
			if err != nil || res.Verdict != harness.Invalid || res.Findings[0].Checker != "register" {
				t.Errorf("%q judged again: %s, %v: %v; want invalid by the register checker",
					part, res.Verdict, err, res.Reasons)
			}
		}

		_, err := checkStored(t, dir, "cart")
		if !isUsageError(err, "the run is of register") {
			t.Errorf("judged as carts: %v; want a usage error that names the workload", err)
		}

		got, err := replay.Run(t.Context(), replay.Options{Path: dir, Env: m})
		if err != nil || got.Result.Verdict != harness.Invalid || got.Inexact == "" ||
			len(got.Result.Faults) != len(got.Stored.Schedule) {
			t.Errorf("played again: %s, %v: %+v; want an inexact, invalid replay of all faults",
				got.Result.Verdict, err, got.Result.Faults)
		}

		_, err = replay.Run(t.Context(), replay.Options{Path: dir})
		if !isUsageError(err, "a program made drowsy") {
			t.Errorf("played again without its store: %v", err)
		}
	})
}

func TestThirdPartyRunIsShrunkOnItsNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newWriteLosingStore()
		dir := runLosingWrites(t, m)
		results := filepath.Dir(dir)
		shrinking := replay.ShrinkOptions{
			Path: filepath.Join(results, "latest"), Budget: time.Hour,
			Env: withResults(m, results),
		}
		got, err := replay.Shrink(t.Context(), shrinking)
		if err != nil {
			t.Fatal(err)
		}

		size, p := got.Outcome.Case.Size(), got.Result.Plan
		if size.Faults != 1 || size.Time > 5*time.Second || !got.Outcome.Minimal {
			t.Errorf("from %s to %s after %d runs", got.From, size, got.Outcome.Tries)
		}
		if got.Result.Verdict != harness.Invalid || p.Suite != "register-shrunk" ||
			len(p.Schedule) != 1 || p.Time != size.Time {
			t.Errorf("the run that is kept: %s, %+v", got.Result.Verdict, p)
		}

		wantRuns(t, results, dir, got.Result.Dir)
		shrinking.Budget = 0
		again, err := replay.Shrink(t.Context(), shrinking)
		if err != nil || again.Outcome.Tries != 1 || again.Outcome.Case.Size() != size {
			t.Errorf("played again: %v, %+v; want 1 try and %s", err, again.Outcome, size)
		}
	})
}

// If the anomaly does not reproduce, shrinking leaves no new folder and does not change "latest".
func TestFailedShrinkLeavesNoFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := runLosingWrites(t, newWriteLosingStore())
		awake := newWriteLosingStore()
		awake.ExternalNodes = fake.New(3) // the store does not see these nodes pause
		s := replay.ShrinkOptions{Path: dir, Budget: time.Hour, Env: withResults(awake, filepath.Dir(dir))}
		_, err := replay.Shrink(t.Context(), s)
		if !errors.Is(err, shrink.ErrNotShown) || !strings.Contains(err.Error(), "30 runs") {
			t.Errorf("got %v, want ErrNotShown after 30 runs", err)
		}
		wantRuns(t, filepath.Dir(dir), dir)
	})
}

// Faults last longer than the store's failure detection time.
func TestRunUsesTheTimeLimitsOfItsStore(t *testing.T) {
	k := suite.Config{
		Target: "riak", NodesAt: "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3",
		Settings: "notice=1m,settle=10s", Time: 3 * time.Minute, Seed: 7,
	}

	a, err := prepareRun(t, k, launch.Env{})
	if err != nil {
		t.Fatal(err)
	}
	if a.Options.ConvergeLimit != 10*time.Second {
		t.Errorf("it may take %v to settle", a.Options.ConvergeLimit)
	}

	faults := a.Options.Nemesis.Plan(rand.New(rand.NewPCG(1, 2)), fake.New(3).Nodes(), k.Time)
	for _, f := range faults {
		if f.Stop-f.Start < time.Minute {
			t.Errorf("a fault lasts from %v to %v", f.Start, f.Stop)
		}
	}
	if len(faults) < 2 {
		t.Errorf("got %d faults, want at least 2", len(faults))
	}

	for settings, says := range map[string]string{
		"settle=soon": `settle: "soon": want a duration`,
		"type=":       `setting type: ""`,
	} {
		k.Settings = settings
		if err := check(k); !isUsageError(err, says) {
			t.Errorf("%s: got %v, want a usage error with %q", settings, err, says)
		}
	}
}

// A target file and a client are looked up in the current folder, and then in the run's original
// one.
func TestFilesOfAStoredRunAreFoundFromElsewhere(t *testing.T) {
	const store = "name: mine\nport: 1\nprotocol: etcd\n"
	const client = `#!/bin/sh
read hello
echo '{"protocol":1,"can":["get","put"]}'
read none
`

	write := func(dir string) {
		t.Helper()
		err := os.WriteFile(filepath.Join(dir, "store.yaml"), []byte(store), 0o644)
		cerr := os.WriteFile(filepath.Join(dir, "client.sh"), []byte(client), 0o755)
		if err := errors.Join(err, cerr); err != nil {
			t.Fatal(err)
		}
	}

	first, second := t.TempDir(), t.TempDir()
	write(first)
	t.Chdir(first)
	p, dir := storeTestRun(t, suite.Config{
		Target: "./store.yaml", Client: "./client.sh", NodesAt: "n1=127.0.0.1:1", Nemesis: "none",
	})
	t.Chdir(second)
	got, err := launch.LoadStoredTest(dir, p, launch.Env{})
	want := "cd " + first + " && " + p.Repeat
	if err := errors.Join(err, launch.Check(t.Context(), launch.Job{Test: got})); err != nil ||
		commandLine(got) != want {
		t.Errorf("from elsewhere: %v\ngot  %s\nwant %s", err, commandLine(got), want)
	}

	if err := os.RemoveAll(first); err != nil {
		t.Fatal(err)
	}
	if _, err := launch.LoadStoredTest(dir, p, launch.Env{}); !isUsageError(err, "store.yaml") || !isUsageError(err, first) {
		t.Errorf("gone: %v, want a usage error that names store.yaml and %s", err, first)
	}

	write(second)
	if got, err := launch.LoadStoredTest(dir, p, launch.Env{}); err != nil || commandLine(got) != p.Repeat {
		t.Errorf("moved here: %v, %s; want %s", err, commandLine(got), p.Repeat)
	}
}

// storeTestRun returns the plan for the settings, without a schedule, and a folder with the saved
// test.
func storeTestRun(t *testing.T, k suite.Config) (p harness.Plan, dir string) {
	t.Helper()
	a, err := prepareRun(t, k, launch.Env{})
	if err != nil {
		t.Fatal(err)
	}

	o, w := a.Options, a.Options.Workload
	p = harness.Plan{
		Suite: o.Suite, Workload: w.Name, Nemesis: a.Test.Nemesis, Backend: a.Test.Cluster,
		Target: a.Store.Info().Name, Seed: o.Seed, Nodes: engine.NodeNames(a.Test.Nodes),
		Concurrency: o.Concurrency, Time: o.Time, Rate: o.Rate,
		Read: w.Read, Write: w.Write, Store: w.Store, Terms: w.Terms, Repeat: o.Repeat,
	}

	dir = t.TempDir()
	o.Planned(p, dir)
	return p, dir
}

func TestStoredTestRoundTrips(t *testing.T) {
	const weak = "reads=serializable"
	for name, k := range map[string]suite.Config{
		"as it is":    {Target: "etcd", Seed: 7},
		"set":         {Target: "etcd", Settings: weak, Workload: "set", Rate: 3},
		"any value":   {Target: "riak", Settings: "settle=40s,type=mine"},
		"its word":    {Target: "redis", Promises: "lww", Concurrency: 3, Time: time.Minute},
		"ours, there": {Target: "cartwheel", R: 1, W: 2, Quorum: "strict", Settings: "hedged=true"},
	} {
		k.NodesAt, k.Nemesis = threeNodes, "none"
		p, dir := storeTestRun(t, k)
		got, err := launch.LoadStoredTest(dir, p, launch.Env{})
		if err != nil || commandLine(got) != p.Repeat {
			t.Errorf("%s: %v\ngot  %s\nwant %s", name, err, commandLine(got), p.Repeat)
		}
		// No test.json, as in earlier releases.
		if got, err = launch.LoadStoredTest(t.TempDir(), p, launch.Env{}); err != nil {
			t.Fatal(err)
		}
		again, _ := storeTestRun(t, configOf(got))
		again.Repeat, again.Terms.Prefix = p.Repeat, p.Terms.Prefix
		if diff := cmp.Diff(p, again); diff != "" {
			t.Errorf("%s, from its plan (-want +got):\n%s", name, diff)
		}
	}

	where := harness.Where{Target: "etcd", Attach: []string{"project/kv", "more"}, Port: 2379}
	terms := harness.Terms{Model: harness.Linearizable, Where: where}
	got, err := launch.LoadStoredTest(t.TempDir(), harness.Plan{Terms: terms}, launch.Env{})
	if err != nil || !reflect.DeepEqual(got.Where, where) {
		t.Errorf("attached: got %+v, %v; want the cluster %+v", got, err, where)
	}

	terms.Where = harness.Where{}
	got, err = launch.LoadStoredTest(t.TempDir(), harness.Plan{Target: "etcd", Repeat: "x", Terms: terms}, launch.Env{})
	if err != nil || got.Target != "etcd" {
		t.Errorf("without its place: got %+v, %v", got, err)
	}
}

func TestStoredRunKeepsTheImageOfAThirdPartyStore(t *testing.T) {
	for store, want := range map[string]string{"etcd": "mine:2", "": ""} {
		p, dir := storeTestRun(t, suite.Config{Target: store, Cluster: "docker", Image: "mine:2"})
		if got, err := launch.LoadStoredTest(dir, p, launch.Env{}); err != nil || got.Image != want {
			t.Errorf("store %q: got the image %q and %v, want %q", store, got.Image, err, want)
		}
	}
}

func TestCommandIncludesANonDefaultNodeCount(t *testing.T) {
	if p, _ := storeTestRun(t, suite.Config{Target: "etcd", Nodes: 5}); !strings.Contains(p.Repeat, "--nodes 5") {
		t.Errorf("got the command %q, want --nodes 5 in it", p.Repeat)
	}
}

func withResults(env launch.Env, results string) launch.Env {
	env.Results = results
	return env
}

func checkStored(t *testing.T, path, workload string) (harness.Result, error) {
	res, h, err := runner.CheckDir(t.Context(), path, launch.StoredWorkload(t.Context(), path, workload), time.Minute)
	h.Close()
	return res, err
}
