package seeds

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// asWorker is the environment variable that makes the test binary act as a worker. Its value
// selects the behavior.
const asWorker = "SEEDS_TEST_WORKER"

func TestMain(m *testing.M) {
	switch os.Getenv(asWorker) {
	case "":
		os.Exit(m.Run())
	case "victim":
		_ = Work(os.Stdin, os.Stdout, func(Job) Report {
			for {
				_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			}
		})
	case "babbler":
		fmt.Println("hello, world")
		os.Exit(0)
	}
	if err := Work(os.Stdin, os.Stdout, behaveBySeed); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// behaveBySeed passes, fails, panics, hangs or diverges, depending on the seed's last digit.
func behaveBySeed(j Job) Report {
	sum := j.Seed * 7
	switch j.Seed % 10 {
	case 3:
		return Report{Failed: true, Sum: sum, Data: json.RawMessage(`{"why":"three"}`)}
	case 5:
		panic(fmt.Sprintf("five of %d", j.Seed))
	case 7:
		var mu sync.Mutex
		mu.Lock()
		time.AfterFunc(time.Hour, mu.Unlock) // keeps the runtime from detecting a deadlock
		hangHere(&mu)
	case 9:
		sum += uint64(runtime.GOMAXPROCS(0))
		return Report{Failed: j.Seed > 10, Sum: sum}
	}
	return Report{Sum: sum}
}

func hangHere(mu *sync.Mutex) { mu.Lock() }

func workerCommand(kind string) func() *exec.Cmd {
	return func() *exec.Cmd {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), asWorker+"="+kind)
		return cmd
	}
}

func seedsUpTo(n uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for i := range n {
			if !yield(i) {
				return
			}
		}
	}
}

func TestSeedOfKilledWorkerIsRetried(t *testing.T) {
	for kills, want := range map[int]End{workerKillsPerJobMax - 1: Passed, workerKillsPerJobMax: Crashed} {
		started := 0
		sum, err := Run(t.Context(), Options{
			Seeds: seedsUpTo(1), Workers: 1,
			Command: func() *exec.Cmd {
				if started++; started <= kills {
					return workerCommand("victim")()
				}
				return workerCommand("moody")()
			},
		})
		if err != nil || sum.Seeds != 1 || sum.Ends[want] != 1 {
			t.Errorf("after %d kills: got %+v and %v, want one seed that %s", kills, sum, err, want)
		}
	}
}

func TestEverySeedHasItsOutcome(t *testing.T) {
	var outs []Outcome
	sum, err := Run(t.Context(), Options{
		Command: workerCommand("moody"), Seeds: seedsUpTo(20), Workers: 3, Limit: time.Second, Recheck: 1,
		Done: func(o Outcome) bool { outs = append(outs, o); return true },
	})
	if err != nil {
		t.Fatal(err)
	}

	slices.SortFunc(outs, func(a, b Outcome) int { return int(a.Seed) - int(b.Seed) })
	if len(outs) != 20 || sum.Seeds != 20 {
		t.Fatalf("%d outcomes, summary %+v; want 20 outcomes and seeds", len(outs), sum)
	}

	for i, o := range outs {
		want := map[int]End{3: Failed, 5: Crashed, 7: Hung, 9: Diverged}[i%10]
		if i == 19 {
			want = Failed // it also diverges, but the failure takes precedence
		}
		if o.Differs != (i%10 == 9) {
			t.Errorf("seed %d: differs %v; want %v", i, o.Differs, !o.Differs)
		}
		if o.Seed != uint64(i) || o.End != want {
			t.Errorf("seed %d: got %s for seed %d, want %s", i, o.End, o.Seed, want)
		}

		switch want {
		case Failed:
			if i != 19 && string(o.Report.Data) != `{"why":"three"}` || o.Again == nil {
				t.Errorf("seed %d: report %+v, rerun %+v; want the reason \"three\" and a rerun", i, o.Report, o.Again)
			}
		case Crashed:
			if !strings.Contains(o.Stderr, fmt.Sprintf("five of %d", i)) {
				t.Errorf("seed %d: its panic is not shown: %q", i, o.Stderr)
			}
		case Hung:
			if !strings.Contains(o.Stderr, "hangHere") {
				t.Errorf("seed %d: its stacks are not shown: %q", i, o.Stderr)
			}
		case Diverged:
			if o.Again == nil || o.Again.Sum == o.Report.Sum {
				t.Errorf("seed %d: %+v, want a second run with another sum", i, o)
			}
		default:
			if o.Report.Sum != o.Seed*7 || o.Again == nil || o.Stderr != "" {
				t.Errorf("seed %d: %+v, want two runs, the sum %d and no output", i, o, o.Seed*7)
			}
		}
	}

	want := map[End]int{Passed: 12, Failed: 3, Crashed: 2, Hung: 2, Diverged: 1}
	for end, n := range want {
		if sum.Ends[end] != n {
			t.Errorf("%d seeds %s, want %d", sum.Ends[end], end, n)
		}
	}
	if sum.Rechecks != 16 {
		t.Errorf("got %d rechecks, want 16", sum.Rechecks)
	}
}

func TestDoneEndsTheSearch(t *testing.T) {
	sum, err := Run(t.Context(), Options{
		Command: workerCommand("moody"), Seeds: seedsUpTo(math.MaxUint64), Workers: 1,
		Done: func(o Outcome) bool { return o.End == Passed },
	})
	if err != nil || sum.Seeds != 4 || sum.Ends[Failed] != 1 || sum.Rechecks != 0 {
		t.Errorf("got %+v, %v, want an end at seed 3", sum, err)
	}
}

func TestInvalidWorkerCommandIsAnError(t *testing.T) {
	for name, cmd := range map[string]func() *exec.Cmd{
		"missing": func() *exec.Cmd { return exec.Command("./no-such-program") },
		"babbler": workerCommand("babbler"),
	} {
		if sum, err := Run(t.Context(), Options{
			Command: cmd, Seeds: seedsUpTo(5),
			Workers: 2,
		}); err == nil || sum.Seeds != 0 {
			t.Errorf("%s: got %+v, %v, want an error", name, sum, err)
		}
	}
	if _, err := Run(t.Context(), Options{}); err == nil {
		t.Error("Run accepted empty options")
	}
}

func TestCancelledSearchEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	seeds := func(yield func(uint64) bool) {
		yield(1)
		cancel()
		yield(7) // hangs
	}
	sum, err := Run(ctx, Options{Command: workerCommand("moody"), Seeds: seeds, Workers: 1})
	if !errors.Is(err, context.Canceled) || sum.Ends[Hung] != 0 {
		t.Errorf("got %+v, %v; want context.Canceled and no hung seed", sum, err)
	}
}

func TestWorkAnnouncesEachSeed(t *testing.T) {
	var out bytes.Buffer
	err := Work(strings.NewReader(`{"seed":4}{"seed":6,"procs":1}`), &out, func(j Job) Report {
		if j.Seed == 6 && runtime.GOMAXPROCS(0) != 1 {
			return Report{Error: "procs were not set"}
		}
		return Report{Sum: j.Seed}
	})

	want := `{"begin":true,"seed":4}
{"seed":4,"report":{"sum":"4"}}
{"begin":true,"seed":6}
{"seed":6,"report":{"sum":"6"}}
`
	if err != nil || out.String() != want {
		t.Errorf("got %v and\n%swant\n%s", err, &out, want)
	}
	if err := Work(strings.NewReader("rubbish"), &out, behaveBySeed); err == nil {
		t.Error("rubbish was taken for a job")
	}
}

func TestOutputTellsWhyAWorkerEndedBeforeItsJob(t *testing.T) {
	for output, want := range map[string]error{"": errDied, "hello": errProtocol} {
		w, err := startWorker(exec.Command("echo", output))
		if err != nil {
			t.Fatal(err)
		}
		<-w.exited

		if _, err := w.runJob(t.Context(), Job{Seed: 1}, time.Minute); !errors.Is(err, want) {
			t.Errorf("output %q: got %v, want %v", output, err, want)
		}
	}
}
