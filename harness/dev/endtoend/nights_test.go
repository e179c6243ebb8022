package endtoend

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"cartwheel"
	"cartwheel/internal/testmark"
)

// The bugs of the store. Both lose writes.
const (
	noSync      = `os.environ["ENGINE"] = "lazy"` + "\n"
	badShutdown = `shutdown = lambda: os.truncate("/data/journal", 0)` + "\n"
)

func storeWith(bugs string) string {
	return `import os, runpy, signal
os.environ["ENGINE"], shutdown = "dsync", lambda: None
` + bugs + `signal.signal(signal.SIGTERM, lambda *_: (shutdown(), os._exit(0)))
runpy.run_path("/bin/store", run_name="__main__")
`
}

// newRepository returns a Git repository with everything but the code of the store.
func newRepository(t *testing.T) project {
	p := newProject(t, map[string]string{
		".gitignore":    "results\ncartwheel-regressions\n",
		"compose.yaml":  "name: nights\nservices:\n  kv: {build: ., ports: ['8000'], volumes: [/data]}\n",
		".dockerignore": "*\n!main.py\n",
		"Dockerfile": "FROM " + standIn + "\nCOPY main.py /\nRUN python3 -m py_compile /main.py\n" +
			`CMD ["python3", "/main.py"]`,
	})
	p.env = append(p.env, "PATH="+prefix+"/bin:"+os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=/dev/null")
	p.shell(0, "git init -q && git config user.name test && git config user.email test@example.com")
	return p
}

// commit commits and tags a store with the given bugs, and returns the short hash of the commit.
func (p project) commit(tag, bugs string) string {
	p.write("main.py", storeWith(bugs))
	p.shell(0, "git add -A && git commit -q --allow-empty -m "+tag+" && git tag "+tag)
	return p.shell(0, "git rev-parse HEAD")[:7]
}

func TestFourNightsAndABisection(t *testing.T) {
	testmark.Slow(t)
	const a, b = "lost-write under power", "lost-write under kill"
	p := newRepository(t)
	saveCommand := regexp.MustCompile(`cartwheel regress .*`)
	ci := workflow{repository: p}

	p.commit("first", noSync)
	summary := ci.night(invalid, "new: "+a)
	p.shell(0, saveCommand.FindString(summary), "3 of 3")
	p.write("cartwheel-known.yaml", regexp.MustCompile(`- failure: .*\n(  .*\n)+`).FindString(summary))
	p.commit("listed", noSync)
	ci.night(valid, "known: "+a)

	p.commit("broken", noSync+"(\n")
	p.expect(125, "regress --bisect")
	p.commit("repaired", noSync)
	p.commit("culprit", noSync+badShutdown)
	p.commit("later", noSync+badShutdown)
	summary = ci.night(invalid, "known: "+a, "new: "+b)
	p.shell(0, saveCommand.FindString(summary))
	p.expect(invalid, "regress", "BACK: "+a, "BACK: "+b)
	p.shell(0, `git bisect start later first
git checkout -q broken
git bisect run cartwheel regress --bisect cartwheel-regressions/lost-write-under-kill*.json
test "$(git rev-parse refs/bisect/bad)" = "$(git rev-parse culprit)"
git bisect log
git bisect reset`, "git bisect skip")

	p.commit("fixed", "")
	ci.night(valid, "not seen since ", ": "+a, ": "+b)
	// A parallel test cannot set its PATH, so the Go test of the store is another process.
	p.env = append(p.env, "SELF="+os.Args[0], "STORE_REPOSITORY="+p.dir)
	p.shell(0, `"$SELF" -test.v -test.run TestRegressionsOfTheStore`, "FIXED: "+a, "FIXED: "+b)
}

func TestRegressionsOfTheStore(t *testing.T) {
	dir := os.Getenv("STORE_REPOSITORY")
	if dir == "" {
		t.Skip("a part of TestFourNightsAndABisection")
	}
	cartwheel.Regress(t, dir)
}

// shell runs a script as GitHub does. It must exit with the code and print the phrases.
func (p project) shell(code int, script string, phrases ...string) string {
	p.t.Helper()
	c := exec.CommandContext(p.t.Context(), "bash", "-eo", "pipefail", "-c", script)
	c.Dir = p.dir
	c.Env = append(c.Environ(), p.env...)
	out, err := c.CombinedOutput()
	if c.ProcessState.ExitCode() != code {
		p.t.Fatalf("%s: %v, want exit status %d:\n%s", script, err, code, out)
	}
	for _, phrase := range phrases {
		if !strings.Contains(string(out), phrase) {
			p.t.Fatalf("%s does not print %q:\n%s", script, phrase, out)
		}
	}
	return string(out)
}

// A workflow runs the steps of action.yml in a new clone each night. It imitates GitHub's cache and
// artifacts, and takes the installed command in place of the first step.
type workflow struct {
	repository project
	nights     int
	caches     [][2]string // key and folder, the oldest first

	job    string            // its ID
	inputs map[string]string // replace the usual inputs of the action
	env    []string          // variables that GitHub sets for the event
}

var unlessDataIsUploaded = regexp.MustCompile(`\$\{\{ inputs.upload-data != 'true' && '(.*)' \|\| '' }}`)

// night returns the job's summary, and puts its artifact into the repository. The summary and the
// JUnit file must have the phrases.
func (w *workflow) night(code int, phrases ...string) string {
	t, job := w.repository.t, w.repository
	t.Helper()
	var action struct {
		Inputs map[string]struct{ Default string }
		Runs   struct {
			Steps []struct {
				Name, Uses, Run, If string
				Env, With           map[string]string
			}
		}
	}
	text, err := os.ReadFile("../../../action.yml")
	if err == nil {
		err = yaml.Unmarshal(text, &action)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.nights++
	temp, number := t.TempDir(), fmt.Sprint(w.nights)
	values := []string{
		"${{ github.job }}", w.job,
		"${{ inputs.state-from || github.job }}", cmp.Or(w.inputs["state-from"], w.job),
	}
	for name, value := range w.inputs {
		values = append(values, "${{ inputs."+name+" }}", value)
	}
	values = append(values,
		"${{ inputs.start }}", "cartwheel", "${{ inputs.budget }}", "8m", "${{ inputs.arguments }}",
		"--client ./client.py --promises eventual --workload unique "+
			"--nemesis power=all,kill=terminate "+
			"--seeds 3 --shrink 0 --workers 1 --time 5s --rate 40 --concurrency 2 --value-size 16B "+
			"--writes 50 --settle 2s --fault-time 300ms --gap-time 2s",
		"${{ runner.temp }}", temp, "${{ github.run_id }}", number,
	)
	for name, input := range action.Inputs {
		values = append(values, "${{ inputs."+name+" }}", input.Default)
	}
	expand := strings.NewReplacer(values...).Replace
	job.dir = t.TempDir()
	job.env = append([]string{
		"RUNNER_TEMP=" + temp, "GITHUB_RUN_NUMBER=" + number, "GITHUB_STEP_SUMMARY=" + temp + "/job.md",
	}, job.env...)
	job.env = append(append(job.env, "GITHUB_EVENT_NAME=workflow_dispatch"), w.env...)
	job.shell(0, fmt.Sprintf("git clone -q --depth 1 %q .", "file://"+w.repository.dir))
	copyFolder := func(from, to string) {
		job.shell(0, fmt.Sprintf("rm -rf %[2]q && cp -r %[1]q %[2]q", from, to))
	}
	failed := false
	for _, step := range action.Runs.Steps[1:] {
		uses, _, _ := strings.Cut(step.Uses, "@")
		switch path := expand(step.With["path"]); {
		case strings.Contains(step.If, "inputs.start != 'cartwheel'"):
		case strings.Contains(step.If, "inputs.state-from == ''") && w.inputs["state-from"] != "":
		case failed && !strings.Contains(step.If, "always()"):
		case uses == "actions/cache/restore":
			for _, c := range w.caches {
				if strings.HasPrefix(c[0], expand(step.With["restore-keys"])) {
					copyFolder(c[1], path)
				}
			}
		case uses == "actions/cache/save":
			if _, err := os.Stat(path); err == nil {
				w.caches = append(w.caches, [2]string{expand(step.With["key"]), path})
			}
		case uses == "actions/upload-artifact":
			if w.inputs["upload-data"] == "true" {
				path = unlessDataIsUploaded.ReplaceAllString(path, "")
			}
			patterns := strings.Split(unlessDataIsUploaded.ReplaceAllString(path, "$1"), "!")
			job.shell(0, "shopt -s globstar; rm -rf "+strings.Join(strings.Fields(strings.Join(patterns[1:], " ")), " "))
			copyFolder(strings.TrimSpace(patterns[0]), filepath.Join(w.repository.dir, "results"))
		default:
			for name, value := range step.Env {
				job.env = append(job.env, name+"="+expand(value))
			}
			t.Logf("night %d:\n%s", w.nights, job.shell(code, step.Run))
			failed = code != 0
		}
	}
	job.shell(0, "cat results/junit.xml", phrases...)
	return job.shell(0, `cat "$GITHUB_STEP_SUMMARY"`, phrases...)
}
