package lint

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// The first major versions of actions that run on Node.js 24, as their release notes say. GitHub's
// runners no longer have Node.js 20.
var oldestActions = map[string]int{
	"actions/checkout": 5, "actions/setup-go": 6, "actions/upload-artifact": 6,
	"actions/cache/restore": 5, "actions/cache/save": 5,
}

func TestWorkflowsUseSupportedActionsAndInstallLintTools(t *testing.T) {
	files, err := filepath.Glob(".github/workflows/*.yml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no workflows: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var workflow struct {
			Jobs map[string]struct {
				Steps []struct{ Uses, Run string }
			}
		}
		if err := yaml.Unmarshal(text, &workflow); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		for name, job := range workflow.Jobs {
			hasTools := false
			for _, step := range job.Steps {
				if step.Uses != "" {
					checkUses(t, file+", job "+name, step.Uses)
				}
				hasTools = hasTools || strings.Contains(step.Run, "protobuf-compiler shellcheck flake8 mypy")
				lints := strings.Contains(step.Run, ".ci/run") || strings.Contains(step.Run, "make lint")
				if lints && !hasTools {
					t.Errorf("%s, job %s: %q needs protoc and the linters, which nothing has installed", file, name,
						step.Run)
				}
			}
		}
	}
}

// Half of a job's time is left for builds, downloads and slower runners.
func TestMatrixFindingsFitTheirJobs(t *testing.T) {
	var matrix struct {
		Jobs map[string]struct {
			Minutes  int `yaml:"timeout-minutes"`
			Strategy struct{ Matrix struct{ Stores []string } }
			Steps    []struct{ Run string }
		}
	}
	var recorded map[string]map[string]struct{ Seconds []int }
	for file, into := range map[string]any{
		".github/workflows/matrix.yml":           &matrix,
		"harness/target/builtin/reproduced.json": &recorded,
	} {
		text, err := os.ReadFile(file)
		if err := errors.Join(err, yaml.Unmarshal(text, into)); err != nil {
			t.Fatal(err)
		}
	}
	seconds := map[string]int{} // of one run of each finding and control, by store
	for name, runs := range recorded {
		for _, r := range runs {
			seconds[path.Dir(name)] += slices.Max(r.Seconds)
		}
	}
	for name, parts := range map[string][]string{
		"findings": matrix.Jobs["findings"].Strategy.Matrix.Stores, "official": {"cassandra"},
	} {
		job, count := matrix.Jobs[name], 0
		_, flag, _ := strings.Cut(fmt.Sprint(job.Steps), "--count ")
		if _, err := fmt.Sscan(flag, &count); err != nil || len(parts) == 0 {
			t.Fatalf("job %s runs no findings: %v", name, err)
		}
		for _, part := range parts {
			total := 0
			for store := range strings.FieldsSeq(part) {
				total += count * seconds[store]
			}
			if total == 0 || total/60 > job.Minutes/2 {
				t.Errorf("%s takes %d of the job's %d minutes", part, total/60, job.Minutes)
			}
		}
	}
}

// The action runs in other people's jobs, so its inputs must never be expanded into shell code.
func TestActionIsWellFormed(t *testing.T) {
	text, err := os.ReadFile("action.yml")
	if err != nil {
		t.Fatal(err)
	}
	var action struct {
		Name, Description string
		Inputs            map[string]struct {
			Description string
			Default     *string
			Required    bool
		}
		Runs struct {
			Using string
			Steps []struct {
				Name, Uses, Run, Shell, If string
				Env, With                  map[string]string
			}
		}
	}
	if err := yaml.Load(text, &action, yaml.WithKnownFields()); err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	for _, step := range action.Runs.Steps {
		if step.Uses != "" {
			checkUses(t, "action.yml", step.Uses)
		}
		if strings.HasPrefix(step.Uses, "actions/setup-") {
			t.Errorf("%s changes the toolchain of the caller's job", step.Uses)
		}
		if (step.Run == "") != (step.Shell == "") || (step.Run == "") != (step.Uses != "") {
			t.Errorf("step %q: want either an action, or commands and their shell", step.Name)
		}
		if strings.Contains(step.Run, "${{") {
			t.Errorf("step %q: its commands contain an expression: pass it by env", step.Name)
		}
		if out, err := exec.CommandContext(t.Context(), "bash", "-n", "-c",
			step.Run).CombinedOutput(); err != nil {
			t.Errorf("step %q: %v\n%s", step.Name, err, out)
		}
		for _, values := range []map[string]string{step.Env, step.With} {
			for _, value := range values {
				for _, m := range regexp.MustCompile(`inputs\.([a-z-]+)`).FindAllStringSubmatch(value, -1) {
					used[m[1]] = true
					if _, ok := action.Inputs[m[1]]; !ok {
						t.Errorf("step %q: there is no input %s", step.Name, m[1])
					}
				}
			}
		}
	}
	for name, input := range action.Inputs {
		if !used[name] || input.Description == "" || input.Required == (input.Default != nil) {
			t.Errorf("input %s: want a description, a use, and a default unless it is required", name)
		}
	}
}

func TestActionExpandsNothingInItsArguments(t *testing.T) {
	out, code := runStep(t, "test the store", "cartwheel", `printf '[%s]' "$@"; exit 2`, "SERVICE=db",
		"GITHUB_STEP_SUMMARY=page.md", `ARGUMENTS=--client './my client.py $(id)' --time 2m`)
	want := "[test][--attach][cartwheel-test/db][--results][results][--junit][results/junit.xml]" +
		"[--summary][page.md][--client][./my client.py $(id)][--time][2m]"
	if out != want || code != 2 {
		t.Errorf("got %s and exit code %d, want %s and 2", out, code, want)
	}
}

func TestActionLetsACancellationReachCartwheel(t *testing.T) {
	for _, budget := range []string{"", "1h"} {
		out, _ := runStep(t, "test the store", "cartwheel", "echo $PPID", "BUDGET="+budget)
		if out != fmt.Sprintln(os.Getpid()) {
			t.Errorf("budget %q: cartwheel is a child of process %s", budget, out)
		}
	}
}

func TestActionSearchesNewSeedsIfItHasABudget(t *testing.T) {
	out, _ := runStep(t, "test the store", "cartwheel", `echo "$@"`, "BUDGET=1h",
		"GITHUB_RUN_NUMBER=7", "ARGUMENTS=--target etcd")
	if !strings.HasPrefix(out, "hunt --attach cartwheel-test ") ||
		!strings.HasSuffix(out, " --first 700000 --budget 1h --target etcd\n") {
		t.Errorf("got %s, want an attached hunt from seed 700000 with the given arguments", out)
	}
}

func TestActionPassesItsBaselineOn(t *testing.T) {
	for baseline, want := range map[string]string{
		"":          " --budget 1h --target etcd\n",
		"last-good": " --budget 1h --baseline last-good --target etcd\n",
	} {
		out, _ := runStep(t, "test the store", "cartwheel", `echo "$@"`, "BUDGET=1h",
			"BASELINE="+baseline, "ARGUMENTS=--target etcd")
		if !strings.HasSuffix(out, want) {
			t.Errorf("got %s, want it to end with %s", out, want)
		}
	}
}

func TestActionRefusesABaselineThatItCannotUse(t *testing.T) {
	for want, env := range map[string][]string{
		"needs a budget":  {"BASELINE=last-good", "BUDGET="},
		"needs the event": {"BASELINE=pull-request", "BUDGET=10m", "GITHUB_EVENT_NAME=push"},
	} {
		out, code := runStep(t, "test the store", "cartwheel", "true", env...)
		if code == 0 || !strings.Contains(out, want) {
			t.Errorf("%s: got exit code %d and %q, want %q", env, code, out, want)
		}
	}
}

func TestActionLeavesTheChoiceOfFilesToCompose(t *testing.T) {
	out, _ := runStep(t, "test the store", "cartwheel", `echo "$@"`, "START=cartwheel", "FILE=")
	if !strings.HasPrefix(out, "test --compose . ") {
		t.Errorf("got %s, want a test of the compose file", out)
	}
	for _, step := range []string{"start the nodes", "stop the nodes"} {
		out, _ := runStep(t, step, "docker", `echo "${COMPOSE_FILE-unset}" >&2`, "COMPOSE_FILE=")
		if !strings.HasPrefix(out, "unset") {
			t.Errorf("%s: COMPOSE_FILE is %q; want it unset", step, out)
		}
	}
}

func TestActionWaitsForSetupAndFailsOnlyOnErrors(t *testing.T) {
	// The status texts are those of State.String in the Docker Engine.
	const docker = `case "$*" in
*--wait*) exit 1 ;;
"compose ps --all --quiet tables") echo c7 ;;
"wait c7") echo "waited" >&2 ;;
*health=starting) ;;
ps*) printf 'db-1: Up 3 seconds\nother-1: %s\n' "$STATUS" ;;
esac`
	for status, want := range map[string]int{
		"Exited (0) 1 second ago": 0, "Up 9 seconds (healthy)": 0,
		"Exited (137) 1 second ago": 1, "Up 9 seconds (unhealthy)": 1,
	} {
		out, code := runStep(t, "start the nodes", "docker", docker, "SETUP=tables", "STATUS="+status)
		if code != want || !strings.HasPrefix(out, "waited\n") ||
			strings.Contains(out, "other-1") != (want != 0) {
			t.Errorf("%s: got exit code %d, want %d:\n%s", status, code, want, out)
		}
	}
}

// runStep runs a step of the action as GitHub does, with a script in place of one program.
func runStep(t *testing.T, name, program, script string, env ...string) (output string, code int) {
	t.Helper()
	text, err := os.ReadFile("action.yml")
	if err != nil {
		t.Fatal(err)
	}
	var action struct {
		Runs struct{ Steps []struct{ Name, Run string } }
	}
	if err := yaml.Unmarshal(text, &action); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+script),
		0o755); err != nil {
		t.Fatal(err)
	}
	for _, step := range action.Runs.Steps {
		if step.Name == name {
			c := exec.CommandContext(t.Context(), "bash", "-eo", "pipefail", "-c", step.Run)
			c.Env = append([]string{"PATH=" + dir + ":" + os.Getenv("PATH")}, env...) // not those of our own job
			out, _ := c.CombinedOutput()
			return string(out), c.ProcessState.ExitCode()
		}
	}
	t.Fatalf("the action has no step %q", name)
	return "", 0
}

// checkUses reports an action that GitHub's runners cannot run.
func checkUses(t *testing.T, where, uses string) {
	t.Helper()
	action, version, _ := strings.Cut(uses, "@v")
	major, err := strconv.Atoi(version)
	if oldest, known := oldestActions[action]; !known || err != nil || major < oldest {
		t.Errorf("%s: %s is not known to run", where, uses)
	}
}
