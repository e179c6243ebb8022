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

	"cartwheel/internal/testmark"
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

// A fakeCheckout is a copy of our Makefile and scripts, with fake programs.
type fakeCheckout struct {
	t   *testing.T
	dir string
}

func (f fakeCheckout) write(name, text string) {
	name = filepath.Join(f.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		f.t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
		f.t.Fatal(err)
	}
}

func newFakeCheckout(t *testing.T) fakeCheckout {
	t.Helper()
	f := fakeCheckout{t, t.TempDir()}
	for _, pattern := range []string{
		"Makefile", "harness/dev/make/*", "harness/lab/bench/workers.sh", "workloads/*/*_suite_test.go",
	} {
		names, _ := filepath.Glob(pattern)
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			f.write(name, string(text))
		}
	}
	for _, name := range []string{
		"path/go", "path/git", "path/protoc", "path/etcd", "bin/cartwheel", "bin/cartwheel-race",
		"bin/tools/tell", "bin/tools/prepare", "harness/lab/bench/release.sh",
		"harness/lab/bench/search.sh", "harness/lab/bench/hunts.sh", "harness/dev/make/vm.sh",
		"path/golangci-lint", "path/shellcheck", "path/flake8", "path/mypy", ".ci/run",
	} {
		f.write(name, fakeProgram)
	}
	f.write("path/chrt", "#!/bin/sh\nshift 2\nexec \"$@\"\n")
	f.write("store/storepb/a.pb.go", "package storepb\n")
	f.write("store/a_test.go", "func FuzzA(\nfunc FuzzB(\n")
	return f
}

// command returns make with the words of a command. fail is the number of the call of a fake program
// that fails, or 0. As in make 3.81, the shell gets no options. As in WSL, the environment has a
// NAME.
func (f fakeCheckout) command(fail int, command string) *exec.Cmd {
	f.write("calls", "")
	c := exec.CommandContext(f.t.Context(), "make",
		append(strings.Fields(command), ".SHELLFLAGS=-c", "RACE=-race", "BUILDS=a,b", "CLUSTER=sim")...)
	c.Dir = f.dir
	c.Env = []string{
		"PATH=" + filepath.Join(f.dir, "path") + ":" + os.Getenv("PATH"),
		"CALLS=" + filepath.Join(f.dir, "calls"), "FAIL=" + strconv.Itoa(fail), "NAME=sim",
	}
	return c
}

// make runs that command, and returns the calls of fake programs.
func (f fakeCheckout) make(fail int, command string) (calls []string, output string, err error) {
	out, err := f.command(fail, command).CombinedOutput()

	log, readErr := os.ReadFile(filepath.Join(f.dir, "calls"))
	if readErr != nil {
		f.t.Fatal(readErr)
	}
	return slices.Collect(strings.Lines(string(log))), string(out), err
}

// mustMake is like make, for a command that must succeed.
func (f fakeCheckout) mustMake(command string) (calls []string, output string) {
	f.t.Helper()
	calls, output, err := f.make(0, command)
	if err != nil {
		f.t.Fatalf("make %s: %v\n%s", command, err, output)
	}
	return calls, output
}

var targetsWithNames = []string{"test", "suite", "bench", "mutants"}

// namesOf returns the names that a target of the Makefile takes.
func namesOf(t *testing.T, target string) (names []string) {
	t.Helper()
	text, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`(?m)^`+target+`/([a-z-]+):`).FindAllStringSubmatch(string(text), -1) {
		names = append(names, m[1])
	}
	if len(names) == 0 {
		t.Fatalf("found no names of make %s", target)
	}
	return names
}

func TestMakeFailsIfAnyStepFails(t *testing.T) {
	testmark.Slow(t)

	commands := []string{"test-partition", "test", "lint", "mutants", "nightly"}
	for _, target := range targetsWithNames {
		for _, name := range namesOf(t, target) {
			commands = append(commands, target+" NAME="+name)
		}
	}

	f := newFakeCheckout(t)
	for _, command := range commands {
		calls, _ := f.mustMake(command)
		if len(calls) == 0 {
			t.Errorf("make %s runs nothing", command)
		}
		for i, call := range calls {
			// The hunt's benchmark runs parts at the same time, and accepts any verdict.
			if command == "bench NAME=hunt" && i > 1 {
				break
			}
			if _, _, err := f.make(i+1, command); err == nil {
				t.Errorf("make %s succeeds although this failed: %s", command, call)
			}
		}
	}
}

func TestMakeSetsNoTimeoutWhereTIMEOrSEEDSDecideTheLength(t *testing.T) {
	f := newFakeCheckout(t)
	for _, command := range []string{"test NAME=replay", "test NAME=checkers", "bench NAME=store", "bench NAME=client"} {
		calls, _ := f.mustMake(command)
		if !slices.ContainsFunc(calls, func(call string) bool {
			return strings.HasPrefix(call, "go test ") && strings.Contains(call, " -timeout 0")
		}) {
			t.Errorf("make %s runs no test without a timeout: %q", command, calls)
		}
	}
}

func TestMakeListsTheNamesIfNAMEIsMissingOrWrong(t *testing.T) {
	f := newFakeCheckout(t)
	for _, command := range []string{
		"suite", "bench", "suite NAME=", "suite NAME=race", "bench NAME=%", "test NAME=kill", "mutants NAME=M48",
	} {
		calls, out, err := f.make(0, command)
		if err == nil || len(calls) > 0 {
			t.Errorf("make %s: got the calls %q and the error %v, want only an error", command, calls, err)
		}
		for _, name := range namesOf(t, strings.Fields(command)[0]) {
			if !regexp.MustCompile(`(?m)^  ` + name + ` +\S`).MatchString(out) {
				t.Errorf("make %s does not describe the name %s:\n%s", command, name, out)
			}
		}
	}
}

func TestMakeTakesNAMEOnlyFromItsOwnCommandLine(t *testing.T) {
	f := newFakeCheckout(t)
	f.write("harness/dev/make/test.sh", `#!/bin/sh
		echo "$1 NAME=${NAME-} SEEDS=${SEEDS-}" >>"$CALLS"
		[ "$1" != race ] || SEEDS=other make test`)

	for command, want := range map[string]string{
		"test":                   "unit NAME= SEEDS=\n",
		"test NAME=race SEEDS=7": "race NAME= SEEDS=7\nunit NAME= SEEDS=7\n",
	} {
		if calls, _ := f.mustMake(command); strings.Join(calls, "") != want {
			t.Errorf("make %s: got the calls %q, want %q", command, calls, want)
		}
	}
}

func TestMakeHelpFitsAScreen(t *testing.T) {
	f := newFakeCheckout(t)
	for _, name := range append([]string{""}, targetsWithNames...) {
		_, out := f.mustMake("help NAME=" + name)
		lines := slices.Collect(strings.Lines(out))
		if len(lines) >= 24 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 100 }) {
			t.Errorf("make help NAME=%s leaves no line for the prompt on a screen of 24x100:\n%s", name, out)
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
