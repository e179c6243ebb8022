package lint

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

// ciSteps returns the arguments of make for each step that .ci/run selects with these arguments.
func ciSteps(t *testing.T, args ...string) (steps []string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), ".ci/run", append([]string{"--list"}, args...)...).Output()
	if err != nil {
		t.Fatalf(".ci/run --list %s: %v", args, err)
	}
	for row := range strings.Lines(string(out)) {
		if words := strings.Fields(row); len(words) > 3 {
			steps = append(steps, strings.Join(words[3:], " "))
		}
	}
	return steps
}

// scheduledSteps returns the steps of a commit, and those of seven nights in a row.
func scheduledSteps(t *testing.T) []string {
	t.Helper()
	steps := ciSteps(t)
	for night := 100; night < 107; night++ {
		steps = append(steps, ciSteps(t, "night", fmt.Sprint(night))...)
	}
	return steps
}

func TestEveryStepOfTheFullRunIsScheduled(t *testing.T) {
	scheduled, full := scheduledSteps(t), ciSteps(t, "full")
	for _, step := range full {
		if !slices.Contains(scheduled, step) {
			t.Errorf("no commit and no night runs make %s", step)
		}
	}
	for _, step := range scheduled {
		if !slices.Contains(full, strings.TrimSuffix(step, " SHORT=1")) {
			t.Errorf(".ci/run full lacks make %s, without SHORT", step)
		}
	}

	for workflow, phrases := range map[string][]string{
		"ci":      {"push:", "run: .ci/run\n"},
		"nightly": {` * * *"`, "run: make nightly SEED=${{ github.run_number }}\n"},
		"weekly":  {` * * 0"`, "run: make " + weeklyStep + "\n"},
	} {
		for _, phrase := range phrases {
			if !strings.Contains(readText(t, ".github/workflows/"+workflow+".yml"), phrase) {
				t.Errorf("the workflow %s lacks %q", workflow, phrase)
			}
		}
	}
}

func TestNightlyJobRunsItsStepsAndEverySuiteWithinAWeek(t *testing.T) {
	testmark.Slow(t)

	f := newFakeCheckout(t)
	var week []string
	for night := 100; night < 107; night++ {
		calls, _ := f.mustMake(fmt.Sprint("nightly SEED=", night))
		if want := fmt.Sprintln("run night", night); !slices.Contains(calls, want) {
			t.Errorf("night %d: got the calls %q, want %q among them", night, calls, want)
		}
		week = append(week, calls...)
	}

	for _, suite := range append(namesOf(t, "suite"), "partition") {
		if !slices.ContainsFunc(week, func(call string) bool { return strings.HasPrefix(call, "tell "+suite+" ") }) {
			t.Errorf("no night runs the suite %s", suite)
		}
	}
}

const weeklyStep = "test NAME=kubernetes"

// recordingGo lists packages as the go command does, but compiles and runs nothing. For each package
// that "go test" would test as a whole, it logs the package and our variables.
const recordingGo = `#!/bin/bash
case " $* " in
" list -e "* | " build "* | *" -short "* | *" -run"* | *" -skip"*) ;;
" test "*)
	variables=$(compgen -e CARTWHEEL_ | xargs)
	for word; do [[ $word != ./* && $word != cartwheel* ]] || packages+=("$word"); done
	"$REAL_GO" list -f "{{.ImportPath}} $variables" "${packages[@]}" >>"$CALLS"
	;;
*) exec "$REAL_GO" "$@" ;;
esac
`

// wholeRuns returns for each package the variables of every "go test" that some steps make without
// leaving out a test.
func wholeRuns(t *testing.T, steps []string) map[string][][]string {
	t.Helper()
	realGo, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	f := fakeCheckout{t, t.TempDir()}
	f.write("go", recordingGo)
	f.write("calls", "")

	for _, step := range steps {
		if !strings.HasPrefix(step, "test NAME=") || strings.HasPrefix(step, "test NAME=race") {
			continue // a build for the race detector lacks some files
		}
		c := exec.CommandContext(t.Context(), "make", strings.Fields(step)...)
		c.Env = slices.DeleteFunc(c.Environ(), func(variable string) bool {
			return regexp.MustCompile(`^(CARTWHEEL_|SHORT=|MAKEFLAGS=)`).MatchString(variable)
		})
		c.Env = append(c.Env, "PATH="+f.dir+":"+os.Getenv("PATH"), "REAL_GO="+realGo,
			"CALLS="+filepath.Join(f.dir, "calls"))
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("make %s: %v\n%s", step, err, out)
		}
	}

	runs := map[string][][]string{}
	for line := range strings.Lines(readText(t, filepath.Join(f.dir, "calls"))) {
		words := strings.Fields(line)
		runs[words[0]] = append(runs[words[0]], words[1:])
	}
	return runs
}

var (
	testVariable = regexp.MustCompile(`os\.(?:Getenv|LookupEnv)\("(CARTWHEEL_\w+)"\)`)
	// These variables start a benchmark, tell a test's child process what to do, say how images get
	// into a Kubernetes cluster, or raise a count.
	optionalVariable = regexp.MustCompile(`^CARTWHEEL_(BENCH_|TEST_|K8S_|FUZZ_CHECK$)`)
	buildConstraint  = regexp.MustCompile(`(?m)^//go:build (.*)$`)
	// Every scheduled build on Linux satisfies these.
	usualConstraints = []string{"!race", "!nodrivers", "amd64 || arm64"}
)

// variablesNeededBy returns the variables without which the tests in a source text may be skipped.
func variablesNeededBy(source string) (needed []string) {
	if strings.Contains(source, "testmark."+"NeedsDocker(") {
		needed = append(needed, "CARTWHEEL_DOCKER")
	}
	for _, m := range testVariable.FindAllStringSubmatch(source, -1) {
		if !optionalVariable.MatchString(m[1]) {
			needed = append(needed, m[1])
		}
	}
	return needed
}

func TestNoTestIsLeftOutOfTheSchedule(t *testing.T) {
	testmark.Slow(t)

	runs := wholeRuns(t, append(scheduledSteps(t), weeklyStep))
	for _, file := range filesEndingIn(t, "_test.go") {
		if strings.Contains(file, "/testdata/") || isInAnotherModule(file) {
			continue
		}

		source := readText(t, file)
		if m := buildConstraint.FindStringSubmatch(source); m != nil && !slices.Contains(usualConstraints, m[1]) {
			t.Errorf("no step is known to build %s, which needs %q", file, m[1])
		}

		needed := variablesNeededBy(source)
		hasNeeded := func(given []string) bool {
			return !slices.ContainsFunc(needed, func(name string) bool { return !slices.Contains(given, name) })
		}
		if !slices.ContainsFunc(runs[path.Join("cartwheel", path.Dir(file))], hasNeeded) {
			t.Errorf("no scheduled step runs all tests of %s, with the variables %q", file, needed)
		}
	}
}

// The examples that are modules of their own are run by the end-to-end tests.
func isInAnotherModule(file string) bool {
	for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if _, err := os.Stat(path.Join(dir, "go.mod")); err == nil {
			return true
		}
	}
	return false
}
