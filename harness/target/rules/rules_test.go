package rules

//cartwheel:test slow

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
)

// TestMain runs more tests in parallel than there are CPUs, because they mostly wait for timeouts.
func TestMain(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	m.Run()
}

// results checks a client against a new store, up to the first violated rule. It also returns the
// number of keys that are left in the store.
func results(t *testing.T, l timeLimits, tried []rule, o bridge.Options) (all []Result, left int) {
	t.Helper()
	return resultsWith(t, Claims{}, l, tried, o)
}

func resultsWith(t *testing.T, c Claims, l timeLimits, tried []rule, o bridge.Options) (all []Result, left int) {
	t.Helper()
	store, address := bridgetest.Serve(t)
	o.ExitTimeout = 5 * time.Second // the machine may be busy
	ctx, stop := context.WithCancel(t.Context())
	defer stop()

	h := bridge.Hello{Node: "n1", Address: address, Nodes: map[harness.NodeID]string{"n1": address}}
	err := newClientTester(o, h, c, l).checkRules(ctx, tried, func(r Result) {
		all = append(all, r)
		if !r.OK && !r.Skipped {
			stop()
		}
	})
	if err != nil && ctx.Err() == nil {
		t.Fatalf("got error %v before the check was canceled, want none", err)
	}
	return all, store.Keys()
}

func expectPass(t *testing.T, o bridge.Options, skipped int) {
	t.Helper()
	expectRulesPass(t, allRules(), o, skipped)
}

func expectRulesPass(t *testing.T, tried []rule, o bridge.Options, skipped int) {
	t.Helper()
	patient := timeLimits{
		answer: 10 * time.Second, writeVisible: 5 * time.Second, withheldResponse: 7 * time.Second,
		manyOperations: time.Second,
	}
	all, left := results(t, patient, tried, o)
	all = slices.DeleteFunc(all, func(r Result) bool { return r.OK && r.Rule == unseenValueRule })
	for _, r := range all {
		switch {
		case r.Skipped:
			skipped--
			t.Logf("skipped: %s: %s", r.Rule, r.Problem)
		case !r.OK:
			t.Errorf("BROKEN: %s: %s: %s", r.Rule, r.Problem, r.Remedy)
		}
	}

	if len(all) != len(tried)+4 || skipped != 0 || left != 0 {
		t.Errorf(
			"got %d rules, %d more skipped than wanted, %d keys left",
			len(all),
			-skipped,
			left,
		)
	}
}

func TestExampleClientsFollowAllRules(t *testing.T) {
	t.Parallel()
	dir, err := filepath.Abs("../../../docs/examples")
	if err != nil {
		t.Fatal(err)
	}

	const skipped = 5 // cas, add, append
	for _, name := range []string{"client.py", "siblings_client.py"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectPass(t, bridge.Options{
				Command: []string{filepath.Join(dir, name)}, Env: []string{bridgetest.Python(t)},
			}, skipped)
		})
	}

	t.Run("client.sh", func(t *testing.T) {
		t.Parallel()
		bridgetest.Need(t, "curl", "jq")
		o := bridge.Options{Command: []string{filepath.Join(dir, "client.sh")}}
		simple := slices.IndexFunc(allRules(), func(r rule) bool {
			return r.name == "preserves special characters in values"
		})
		for i, part := range [][]rule{allRules()[:simple], allRules()[simple : simple+2], allRules()[simple+2:]} {
			t.Run(fmt.Sprint("part ", i+1), func(t *testing.T) { // in parallel, as it is slow
				t.Parallel()
				expectRulesPass(t, part, o, []int{skipped, 0, 0}[i])
			})
		}
	})

	t.Run("client.go", func(t *testing.T) {
		t.Parallel()
		expectPass(
			t,
			bridge.Options{Command: []string{bridgetest.Build(t, filepath.Join(dir, "client.go"))}},
			skipped,
		)
	})
}

func TestClientsWithAllFunctionsFollowAllRules(t *testing.T) {
	t.Parallel()
	env := []string{bridgetest.Python(t)}
	t.Run("registers", func(t *testing.T) {
		t.Parallel()
		expectPass(t, bridge.Options{Command: []string{"testdata/full.py"}, Env: env}, 0)
	})
	t.Run("siblings", func(t *testing.T) {
		t.Parallel()
		o := bridge.Options{Command: []string{"testdata/full.py", "siblings"}, Env: env}
		expectPass(t, o, 5)
	})
}

// A seededBug is a seeded bug from testdata/mistakes.txt.
type seededBug struct {
	name, argument, rule, says string
	edits                      [][2]string // lines of full.py, and their replacements
}

func loadSeededBugs(t *testing.T) (all []seededBug) {
	t.Helper()
	text, err := os.ReadFile("testdata/mistakes.txt")
	if err != nil {
		t.Fatal(err)
	}

	_, rest, _ := strings.Cut(string(text), "\n== ")
	for part := range strings.SplitSeq(rest, "\n== ") {
		name, lines, _ := strings.Cut(part, "\n")
		b, last := seededBug{name: name}, byte(' ')
		for line := range strings.Lines(strings.TrimSpace(lines) + "\n") {
			if line[0] == '-' && last != '-' {
				b.edits = append(b.edits, [2]string{})
			}

			last = line[0]
			word, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			switch {
			case last == '-':
				b.edits[len(b.edits)-1][0] += line[1:]
			case last == '+':
				b.edits[len(b.edits)-1][1] += line[1:]
			case word == "argument":
				b.argument = value
			case word == "rule":
				b.rule = value
			case word == "says":
				b.says = value
			default:
				t.Fatalf("mistakes.txt: %s: %s", name, line)
			}
		}
		all = append(all, b)
	}
	return all
}

func TestSeededClientBugsAreDetected(t *testing.T) {
	t.Parallel()
	python := bridgetest.Python(t)
	right, err := os.ReadFile("testdata/full.py")
	if err != nil {
		t.Fatal(err)
	}

	short := timeLimits{
		answer: 10 * time.Second, writeVisible: 200 * time.Millisecond, withheldResponse: 5 * time.Second,
		manyOperations: 10 * time.Second,
	}

	for _, b := range loadSeededBugs(t) {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			wrong := string(right)
			for _, e := range b.edits {
				if !strings.Contains(wrong, "\n"+e[0]) {
					t.Fatalf("not in full.py: %s", e[0])
				}
				wrong = strings.Replace(wrong, "\n"+e[0], "\n"+e[1], 1)
			}

			program := filepath.Join(t.TempDir(), "client.py")
			bridgetest.WriteScript(t, program, wrong)
			o := bridge.Options{Command: []string{program}, Env: []string{python}}
			if b.name == "greets late" {
				o.GreetingTimeout = 2 * time.Second
			}
			if b.argument != "" {
				o.Command = append(o.Command, b.argument)
			}

			all, _ := results(t, short, allRules(), o)
			got := all[len(all)-1]
			text := got.Problem + ": " + got.Remedy
			if got.OK || got.Rule != b.rule || !strings.Contains(text, b.says) {
				t.Errorf("got %q, %s; want the rule %q, with %q", got.Rule, text, b.rule, b.says)
			}
		})
	}
}

func TestUnreachableStoreIsReported(t *testing.T) {
	t.Parallel()
	python := bridgetest.Python(t)
	nowhere, err := closedLoopbackAddress()
	if err != nil {
		t.Fatal(err)
	}
	told := 0
	o := bridge.Options{Command: []string{"testdata/full.py"}, Env: []string{python}}
	err = Claims{}.Try(t.Context(), o, bridge.Hello{Node: "n1", Address: nowhere}, func(Result) { told++ })
	if !errors.Is(err, ErrNoStore) || told != 4 {
		t.Errorf("got %v after %d rules, want ErrNoStore after 4", err, told)
	}
}
