package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/search/hunt/result"

	"github.com/spf13/pflag"

	"cartwheel/harness/launch"
	"cartwheel/harness/launch/runflags"
)

// cancelingWriter cancels a command when it prints a text.
type cancelingWriter struct {
	text   string
	cancel func()
}

func (c cancelingWriter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), c.text) {
		c.cancel()
	}
	return len(p), nil
}

func TestHuntOnRealNodesResumesAndGroups(t *testing.T) {
	hunt := append([]string{"hunt", "--seeds", "2", "--set", "password=hunter2"}, inQueueProject(t, true)...)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	noVariables := func(string) (string, bool) { return "", false }
	code := run(ctx, hunt, noVariables, io.Discard, cancelingWriter{"seed 0, queue", cancel})
	if code != exitInvalid {
		t.Fatalf("a hunt that is interrupted after a failure exits with %d", code)
	}
	out := expectOutput(t, hunt, exitInvalid, "resuming after 1 seed", "new: lost-message without faults",
		"2 of 2 runs, first seed 0", "no fault to remove", "2 of the search (2 failed)")
	pages, _ := filepath.Glob("results/hunt-*/hunt.html")
	if len(pages) != 1 {
		t.Fatalf("pages: %q, want one", pages)
	}
	folder := filepath.Dir(pages[0])
	page, _ := os.ReadFile("results/latest/index.html")
	if row := "<td>workload ./message_queue.py</td><td>2</td>"; !strings.Contains(string(page), row) {
		t.Errorf("the page lacks %s", row)
	}

	part, _ := os.ReadFile(filepath.Join(folder, "part-0.json"))
	log, _ := os.ReadFile(filepath.Join(folder, "part-0.log"))
	_, link, _ := strings.Cut(string(page), `<a href="`)
	link, _, _ = strings.Cut(link, `"`)
	link, _, _ = strings.Cut(link, "#")
	if _, err := os.Stat(filepath.Join(folder, link)); err != nil || link == "" {
		t.Errorf("the page links to %q: %v; want an existing file", link, err)
	}
	if strings.Contains(out+string(page)+string(part)+string(log), "hunter2") {
		t.Error("the hunt shows a secret")
	}
	expectOutput(t, append(hunt, "--folder", folder), exitInvalid, "nothing is run now")

	expectOutput(t, append(hunt, "--fail-fast", "--nemesis", "all,-power"), exitInvalid,
		"1 of 1 run, first seed 0 after ", "no fault to remove")

	// A finished hunt is not reused for a new one, and the first run may exceed the budget.
	for range 2 {
		expectOutput(t, append(hunt, "--budget", "1ms"), exitInvalid, "seed 0, queue", "1 run in",
			"the budget of 1ms may not hold")
	}
}

func TestDefaultFaultsAreOffOnlyWhereNoneCanBeInjected(t *testing.T) {
	for args, want := range map[string]string{
		"--target etcd":                             "partition",
		"--nodes-at n1=db:2379":                     "none",
		"--nodes-at n1=db:2379 --ssh n1=db":         "partition",
		"--nodes-at n1=db:2379 --nemesis ./move.sh": "./move.sh",
	} {
		var k launch.Job
		f := pflag.NewFlagSet("hunt", pflag.ContinueOnError)
		runflags.AddTestFlags(f, &k)
		if err := f.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		if runflags.DefaultNoFaultsIfExternal(f, &k); k.Nemesis != want {
			t.Errorf("%s: the nemesis is %q, want %q", args, k.Nemesis, want)
		}
	}
}

func TestHuntRefusesFlagsOfTheOtherKind(t *testing.T) {
	for args, says := range map[string]string{
		"--overtime 1m":                      "add --target",
		"--target etcd --grpc":               "--grpc is for a hunt in simulation",
		"--k8s-copy lib":                     "add --target",
		"--target etcd --baseline last-good": "needs --state",
		"--target etcd --baseline=":          "is empty",
		"--target etcd --last-good HEAD":     "needs --baseline last-good",
		"--state s":                          "add --target",
		"--target etcd --nemesis all,-powr":  `no fault "powr"`,
		"--target etcd --known missing.yaml": "known failures in missing.yaml",
		"--target etcd --budget 0":           "must be positive",
		"--target etcd --workload cart":      "cart needs a store that keeps siblings",
		"--target etcd --nemesis partitoin":  `no nemesis "partitoin"`,
	} {
		expectOutput(t, strings.Fields("hunt "+args), exitUsage, says)
	}
}

func TestSimulatedSearchTakesAnySetting(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	for _, search := range [][]string{{"sim"}, {"hunt", "--results", t.TempDir()}} {
		args := append(search, "--seeds", "1", "--time", "5s", "--workload", "cart", "--nemesis", "none")
		expectOutput(t, append(args, "--set", "speed=9"), exitUsage, `no setting "speed"`)
		expectOutput(t, append(args, "--set", "batch-keys=2", "--settle", "1m"), exitValid, "1 valid")
	}
}

func TestHuntOnRealNodesHasTheDefaultBudgetUnlessItHasSeeds(t *testing.T) {
	for flag, want := range map[string]time.Duration{"--fail-fast": 30 * time.Minute, "--seeds=1": 0} {
		t.Run(flag, func(t *testing.T) {
			expectOutput(t, append([]string{"hunt", flag}, inQueueProject(t, true)...), exitInvalid)
			if r, err := result.Merge("results/latest", false); err != nil || r.Plan.Budget != want {
				t.Errorf("got the budget %v, %v; want %v", r.Plan.Budget, err, want)
			}
		})
	}
}

func TestHuntReadsItsFlagsFromTheEnvironment(t *testing.T) {
	variables := map[string]string{
		"CARTWHEEL_TARGET": "etcd", "CARTWHEEL_BUDGET": "7m", "CARTWHEEL_CLUSTER": "docker",
	}
	a := &app{lookupEnv: func(name string) (string, bool) { return variables[name], true }}
	for args, budget := range map[string]string{"": "7m0s", "--budget 1m": "1m0s", "--grpc": ""} {
		f := a.huntCommand().Flags()
		if err := f.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		real, err := a.wantsRealNodes(f)
		if got := f.Lookup("budget").Value.String(); err != nil || real != (budget != "") || real && got != budget {
			t.Errorf("%q: on real nodes: %t, budget %s, %v; want the budget %q, if on real nodes",
				args, real, got, err, budget)
		}
	}
}
