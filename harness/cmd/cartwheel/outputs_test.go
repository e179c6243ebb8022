package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Flags of short simulations. The first loses a write.
const (
	shortLossyLoad = " --workload cart-lww --nemesis none --time 1s --rate 100 --nodes 3"
	shortTest      = "test --cluster sim --seed 1" + shortLossyLoad
	shortSim       = "sim --first 1 --seeds 1 --workers 1" + shortLossyLoad
	shortHunt      = "hunt --seeds 1 --workers 1 --shrink 0" + shortLossyLoad
)

// An outputCase is a command line whose last word is a file or a folder that the command writes.
type outputCase struct {
	command string   // without the last word
	files   []string // the names that it writes into the folder; none if it writes one file
	// The command leaves the user's files alone without refusing, and does its work.
	goesOn bool
	// The command needs Docker or a build, so only its refusals are tested.
	onlyRefusals bool
}

var (
	reportFiles = []string{
		"index.html", "history.jsonl", "core-1.jsonl", "porcupine.html", "logs.html", "logs-merged",
	}
	resultsFiles = []string{"index.html", "latest"}
)

// outputCases run in the folder of [enterOutputsProject].
var outputCases = []outputCase{
	{command: "check --model register stale.jsonl --report", files: reportFiles},
	{command: "check stale.jsonl --workload register --report", files: reportFiles},
	{command: "check run --report", files: reportFiles},
	{command: "check --model register stale.jsonl --junit"},
	{command: "check --model register stale.jsonl --summary"},
	{command: shortTest + " --junit"},
	{command: shortTest + " --summary"},
	{command: shortSim + " --junit"},
	{command: shortSim + " --summary"},
	{command: shortHunt + " --junit"},
	{command: shortHunt + " --summary"},
	{command: "hunt merge parts --junit"},
	{command: "hunt merge parts --summary"},
	{command: shortHunt + " --folder", files: []string{"hunt.html", "part-0.json", "part-0.log", "part-0.json.tmp"}},
	{command: "hunt merge", files: []string{"hunt.html"}, onlyRefusals: true},
	{command: "man", files: []string{"cartwheel.1", "cartwheel-hunt-merge.1"}},
	{command: "findings redis/failover --record", onlyRefusals: true},
	{command: "mutants M14 --document", onlyRefusals: true},
	{command: shortTest + " --results", files: resultsFiles, goesOn: true},
	{command: shortSim + " --results", files: resultsFiles, goesOn: true},
	{command: shortHunt + " --results", files: resultsFiles, goesOn: true},
	{command: "replay run --results", files: resultsFiles, goesOn: true},
	{command: "shrink run --budget 0s --results", files: resultsFiles, goesOn: true},
	{command: "paper clocks --runs 1 --results", files: resultsFiles, goesOn: true},
	{command: "init", files: []string{"cartwheel.yaml"}, goesOn: true},
}

// usersText is JSON, so that a command that reads its output first gets past the syntax.
const usersText = `{"mine":{"keep":true}}` + "\n"

// enterOutputsProject changes into a new folder with a user's history, two stored runs and a hunt.
// from is such a folder to copy, or "".
func enterOutputsProject(t *testing.T, from string) (dir string) {
	dir = t.TempDir()
	t.Chdir(dir)
	if from != "" {
		mustSucceed(t, os.CopyFS(".", os.DirFS(from)))
		return dir
	}

	t.Setenv(beCartwheel, "1")
	putFile(t, "stale.jsonl", staleRead("k", "a", "b"))
	for _, name := range []string{"run", "other-run"} {
		mustWork(t, shortTest)
		folder, err := filepath.EvalSymlinks("results/latest")
		mustSucceed(t, errors.Join(err, os.Rename(folder, name), os.RemoveAll("results")))
	}
	mustWork(t, shortHunt+" --folder parts")
	return dir
}

func TestOutputsReplaceOnlyEarlierOutput(t *testing.T) {
	project := enterOutputsProject(t, "")

	for _, c := range outputCases {
		t.Run(c.flag(), func(t *testing.T) {
			enterOutputsProject(t, project)
			if c.files == nil {
				c.testFile(t)
			} else {
				c.testFolder(t)
			}

			if !c.onlyRefusals {
				mustWork(t, c.command+" twice")
				mustWork(t, c.command+" twice")
			}
		})
	}
}

func TestOutputsThatCannotBeWrittenAreRefusedBeforeTheWork(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "mine.json", usersText)

	mustRefuse(t, shortTest+" --junit new --summary ./new", "./new")
	mustRefuse(t, "hunt --target etcd --junit new --state new", "new")
	mustRefuse(t, shortHunt+" --folder mine.json", "mine.json")
}

func (c outputCase) testFile(t *testing.T) {
	putFile(t, "mine.json", usersText)
	mustSucceed(t, os.Symlink("mine.json", "link"))
	for _, path := range []string{
		"stale.jsonl", "mine.json", "link", "other-run", "other-run/junit.xml", "other-run/verdict.json",
		"parts/part-0.json",
	} {
		mustRefuse(t, c.command+" "+path, path)
	}

	if !c.onlyRefusals {
		putFile(t, "empty", "")
		mustWork(t, c.command+" empty")
		if readFiles(t)["empty"] == "" {
			t.Error("an empty file was not filled")
		}
	}
}

func (c outputCase) testFolder(t *testing.T) {
	for what, put := range map[string]func(path string) error{
		"file":          func(path string) error { return os.WriteFile(path, []byte(usersText), 0o644) },
		"link":          func(path string) error { return os.Symlink("../other-run/index.html", path) },
		"dangling-link": func(path string) error { return os.Symlink("../unmounted/file", path) },
	} {
		for _, name := range c.files {
			path := filepath.Join(what, name)
			mustSucceed(t, errors.Join(os.MkdirAll(what, 0o755), put(path)))
			if !c.goesOn {
				mustRefuse(t, c.command+" "+what, path)
				mustSucceed(t, os.Remove(path))
			}
		}
		if c.goesOn {
			mustKeepFiles(t, c.command+" "+what)
		}
	}

	switch {
	case strings.HasPrefix(c.command, "check"):
		mustRefuse(t, c.command+" other-run", "other-run")
	case !c.onlyRefusals:
		mustKeepFiles(t, c.command+" other-run")
	}
}

// flag returns the command's name and the flag of its output, such as "hunt merge --junit".
func (c outputCase) flag() string {
	words := strings.Fields(c.command)
	name := words[0]
	if slices.Contains(words, "merge") {
		name += " merge"
	}
	if last := words[len(words)-1]; strings.HasPrefix(last, "--") {
		return name + " " + last
	}
	return name
}

func TestOutputCasesHaveEveryFlagThatNamesAPath(t *testing.T) {
	notOutputs := []string{
		"allow-damage", "anomaly", "atomic-conditions", "compose", "data", "durability", "k8s-copy", "k8s-registry",
		"keep-data", "log-file", "overlay", "schedule", "ssh-config", "target", "workload", "serve --results",
	}
	// These need Docker, a build or a parent process. They write only files that they create
	// exclusively, or into folders that such a command has made.
	untested := []string{
		"anomaly --results", "findings --results", "mutants --results", "mutants --resume", "regress --results",
		"regress --save", "sim --shrink-in",
	}
	listed := slices.Concat(notOutputs, untested, []string{"hunt --state"}) // it has a test of its own
	for _, c := range outputCases {
		listed = append(listed, c.flag())
	}
	namesPath := regexp.MustCompile(`(?i)\b(file|folder|director|path|write|save|append)`)

	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			flag := strings.TrimPrefix(c.CommandPath(), "cartwheel ") + " --" + f.Name
			if strings.HasPrefix(f.Value.Type(), "string") && namesPath.MatchString(f.Usage) &&
				!slices.Contains(listed, f.Name) && !slices.Contains(listed, flag) {
				t.Errorf("%s may name a path: add it to outputCases, or to notOutputs", flag)
			}
		})
		for _, below := range c.Commands() {
			visit(below)
		}
	}
	visit(new(app).rootCommand())
}

func TestReportKeepsTheHistoriesInItsFolder(t *testing.T) {
	enterOutputsProject(t, "")
	const imported, stored = "check --model register ", "check --workload register "

	putFile(t, "own/history.jsonl", staleRead("k", "a", "b"))
	mustRefuse(t, imported+"own/history.jsonl --report own", "own/history.jsonl")
	mustRefuse(t, "check run/core-1.jsonl --report run", "run")
	mustKeepFiles(t, "check run --report run", "run/index.html", "run/logs.html")

	// An original in our format, beside its report.
	mustSucceed(t, os.Rename("other-run/history.jsonl", "own/history.jsonl"))
	putFile(t, "own/core-notes.jsonl", usersText)
	mustKeepFiles(t, "check own --workload cart-lww --report own")
	mustRefuse(t, imported+"stale.jsonl --report own", "own/history.jsonl")
	mustRefuse(t, stored+"own/core-1.jsonl --report own", "own/core-1.jsonl")

	// An original that has replaced a report's copy.
	mustWork(t, imported+"stale.jsonl --report out")
	mustRefuse(t, imported+"out/history.jsonl --report out", "out/history.jsonl")
	putFile(t, "out/history.jsonl", readFiles(t)["run/history.jsonl"])
	mustRefuse(t, imported+"stale.jsonl --report out", "out/history.jsonl")

	// The page of an earlier release has no checksum.
	putFile(t, "out/index.html",
		regexp.MustCompile(`<meta name="history-copy".*\n`).ReplaceAllString(readFiles(t)["out/index.html"], ""))
	mustWork(t, imported+"stale.jsonl --report out")
}

// Only a hunt on real nodes has a state, so this test needs a store.
func TestStateReplacesOnlyEarlierState(t *testing.T) {
	hunt := "hunt --seeds 1 --shrink 0 " + strings.Join(inQueueProject(t, true), " ")
	putFile(t, "empty", "")
	mustWork(t, hunt+" --state empty --folder other")
	mustWork(t, hunt+" --state empty")

	putFile(t, "mine.json", usersText)
	mustSucceed(t, os.Symlink("mine.json", "link"))
	before := readFiles(t)
	for _, path := range []string{"redis_client.py", "mine.json", "link", "other", "other/part-0.json"} {
		expectOutput(t, strings.Fields(hunt+" --state "+path), exitUsage, "--state "+path+" is not")
	}
	if diff := cmp.Diff(before, readFiles(t)); diff != "" {
		t.Errorf("the refused hunts have changed files (-before +after):\n%s", diff)
	}
}

func TestSummaryIsAppendedToMarkdown(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "stale.md", staleRead("k", "a", "b"))
	mustRefuse(t, "check --model register stale.md --summary stale.md", "stale.md")

	env := map[string]string{"GITHUB_STEP_SUMMARY": "step_summary_1"}
	for _, name := range []string{"notes.md", "step_summary_1"} {
		putFile(t, name, "# Tonight\n")
		_, _, stderr := cartwheel(env, "check", "--model", "register", "stale.md", "--summary", name)
		if got := readFiles(t)[name]; !strings.HasPrefix(got, "# Tonight\n### ") {
			t.Errorf("%s: got %q, want the heading and then the summary\n%s", name, got, stderr)
		}
	}
}

// mustRefuse runs a command that must refuse a path, before it prints or changes anything.
func mustRefuse(t *testing.T, command, path string) {
	t.Helper()
	before := readFiles(t)
	code, out, stderr := cartwheel(nil, strings.Fields(command)...)
	if code != exitUsage || out != "" || !strings.HasPrefix(stderr, "error: refusing to overwrite "+path+": ") {
		t.Errorf("%s: got exit code %d, want %d and only a refusal of %s:\n%s%s",
			command, code, exitUsage, path, out, stderr)
	}
	if diff := cmp.Diff(before, readFiles(t)); diff != "" {
		t.Fatalf("%s has changed files (-before +after):\n%s", command, diff)
	}
}

// mustKeepFiles runs a command that may add files, but must change none besides the listed ones.
func mustKeepFiles(t *testing.T, command string, except ...string) {
	t.Helper()
	before := readFiles(t)
	mustWork(t, command)
	after := readFiles(t)
	for path, content := range before {
		if after[path] != content && !slices.Contains(except, path) && !strings.HasPrefix(path, "results/") {
			t.Errorf("%s has changed or removed %s", command, path)
		}
	}
}

// mustWork runs a command that must end with a verdict and without an error.
func mustWork(t *testing.T, command string) {
	t.Helper()
	code, out, stderr := cartwheel(nil, strings.Fields(command)...)
	if code > exitUnknown || strings.Contains(stderr, "error: ") {
		t.Fatalf("%s: got exit code %d, want a verdict and no error:\n%s%s", command, code, out, stderr)
	}
}

// readFiles returns all that is below the working directory: a file's content, or a link's target.
func readFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	mustSucceed(t, filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		var data []byte
		switch {
		case err != nil:
		case d.IsDir():
			files[path] = "a folder"
		case d.Type() == fs.ModeSymlink:
			files[path], err = os.Readlink(path)
		default:
			data, err = os.ReadFile(path)
			files[path] = string(data)
		}
		return err
	}))
	return files
}

func putFile(t *testing.T, path, text string) {
	t.Helper()
	mustSucceed(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)))
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
