// These tests only start other programs, so "make test-race" need not repeat them.

//go:build !race

package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// fakeProgram replaces go and every other program that a recipe runs. It logs its command line,
// prints plausible output, and fails on logged call number $FAIL. Mere queries are not logged.
const fakeProgram = `#!/bin/sh
call="${0##*/} $*"
case $call in
"go list ./...") printf 'a\nb\n'; exit ;;
"go list -e "*) exit ;;
"go list "*) echo a; exit ;;
"go env "* | prepare* | "git log "* | "git status "* | "git archive "*) exit ;;
"go test "*) echo "figure of a test" ;;
esac
echo "$call" >>"$CALLS"
test "$FAIL" -ne $(($(wc -l <"$CALLS")))
`

// fakeCheckout returns a function that runs make on a copy of our Makefile and scripts, with fake
// programs. fail is the number of the call that fails, or 0. As in make 3.81, the shell gets no
// options.
func fakeCheckout(t *testing.T) func(fail int, args ...string) (calls []string, err error) {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, pattern := range []string{
		"Makefile", "harness/dev/make/*", "harness/search/hunt/bench.sh", "workloads/*/*_suite_test.go",
	} {
		names, _ := filepath.Glob(pattern)
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			write(name, string(text))
		}
	}
	for _, name := range []string{
		"path/go", "path/git", "path/protoc", "path/etcd", "bin/cartwheel", "bin/cartwheel-race",
		"bin/tools/tell", "bin/tools/prepare", "harness/lab/bench/release.sh",
		"harness/lab/bench/search.sh", "harness/lab/bench/hunts.sh", "harness/dev/make/vm.sh",
		"path/golangci-lint", "path/shellcheck", "path/flake8", "path/mypy",
	} {
		write(name, fakeProgram)
	}
	write("path/chrt", "#!/bin/sh\nshift 2\nexec \"$@\"\n")
	write("store/storepb/a.pb.go", "package storepb\n")
	write("store/a_test.go", "func FuzzA(\nfunc FuzzB(\n")
	return func(fail int, args ...string) ([]string, error) {
		write("calls", "")
		c := exec.CommandContext(t.Context(), "make",
			append(args, ".SHELLFLAGS=-c", "RACE=-race", "BUILDS=a,b", "CLUSTER=sim")...)
		c.Dir = dir
		c.Env = []string{
			"PATH=" + filepath.Join(dir, "path") + ":" + os.Getenv("PATH"),
			"CALLS=" + filepath.Join(dir, "calls"), "FAIL=" + strconv.Itoa(fail),
		}
		out, err := c.CombinedOutput()
		if err != nil && fail == 0 {
			t.Fatalf("make %s: %v\n%s", args, err, out)
		}
		calls, rerr := os.ReadFile(filepath.Join(dir, "calls"))
		if rerr != nil {
			t.Fatal(rerr)
		}
		return slices.Collect(strings.Lines(string(calls))), err
	}
}

func TestMakeFailsIfAnyStepFails(t *testing.T) {
	if testing.Short() {
		t.Skip(`it runs make hundreds of times, so it is left to "make lint"`)
	}

	text, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	targets := regexp.MustCompile(`(?m)^((?:test|bench|lint|fuzz|mutants|nightly)[a-z-]*):.*## `).
		FindAllStringSubmatch(string(text), -1)
	if len(targets) == 0 {
		t.Fatal("found no targets")
	}
	run := fakeCheckout(t)
	for _, m := range targets {
		calls, _ := run(0, m[1])
		if len(calls) == 0 {
			t.Errorf("make %s runs nothing", m[1])
		}
		for i, call := range calls {
			// The hunt's benchmark runs parts at the same time, and accepts any verdict.
			if m[1] == "bench-hunt" && i > 1 {
				break
			}
			if _, err := run(i+1, m[1]); err == nil {
				t.Errorf("make %s succeeds although this failed: %s", m[1], call)
			}
		}
	}
}

func TestMakeSetsNoTimeoutWhereTIMEOrSEEDSDecideTheLength(t *testing.T) {
	run := fakeCheckout(t)
	for _, target := range []string{"test-replay", "bench-store", "bench-client", "fuzz-check"} {
		calls, _ := run(0, target)
		if !slices.ContainsFunc(calls, func(call string) bool {
			return strings.HasPrefix(call, "go test ") && strings.Contains(call, " -timeout 0")
		}) {
			t.Errorf("make %s runs no test without a timeout: %q", target, calls)
		}
	}
}

// The command pauses in the middle of a line until the reader has seen a progress tick.
func TestScriptsLoseNoOutputOfASilentCommand(t *testing.T) {
	c := exec.CommandContext(t.Context(), "bash", "-c", `. harness/dev/make/common.sh
		slow() { printf 'a\nb'; until [ -e "$TICKED" ]; do sleep 0.1; done; printf 'c\nd'; return 7; }
		show() { echo "[$1]"; }
		ticked() { touch "$TICKED"; }
		follow show ticked slow`)
	c.Env = append(c.Environ(), "TICKED="+filepath.Join(t.TempDir(), "ticked"))
	out, _ := c.CombinedOutput()
	if want := "[a]\n[bc]\n[d]\n"; string(out) != want || c.ProcessState.ExitCode() != 7 {
		t.Errorf("got %q and %v, want %q and exit status 7", out, c.ProcessState, want)
	}
}
