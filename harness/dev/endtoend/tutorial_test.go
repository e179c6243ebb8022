package endtoend

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"cartwheel/internal/testmark"
)

// shownCommand matches a command of a guide, with its continuation lines.
var shownCommand = regexp.MustCompile(`(?m)^\$ ((?:.*\\\n)*.*)`)

// The guide to CI continues the tutorial, and the guide to scenarios exports its failure.
func TestTutorialWorksAsPrinted(t *testing.T) {
	testmark.Slow(t)
	p := newProject(t, nil)
	p.limit = 40 * time.Minute // more than the default budget of a hunt
	p.env = append(p.env, "PYTHON_IMAGE="+standIn, "PATH="+prefix+"/bin:"+os.Getenv("PATH"),
		"GIT_CONFIG_GLOBAL="+p.dir+"/gitconfig")
	p.write("gitconfig", "[user]\nname = Reader\nemail = reader@example.com\n")
	manual := prefix + "/share/doc/cartwheel"
	if out, err := exec.Command("../packaging/manual.sh", manual).CombinedOutput(); err != nil {
		t.Fatalf("installing the manual: %v\n%s", err, out)
	}
	var page []byte
	for _, guide := range []string{"TUTORIAL.md", "CI.md"} {
		text, err := os.ReadFile(manual + "/docs/guides/" + guide)
		if err != nil {
			t.Fatal(err)
		}
		page = append(page, text...)
	}
	results := []struct { // of the tutorial's cartwheel commands, in order
		code int
		says string
	}{
		{valid, "wrote cartwheel.yaml"},
		{valid, "The check passed"},
		{valid, "VALID: dynamo satisfied eventual consistency"},
		{invalid, "missing fsync of a file"},
		{valid, "saved cartwheel-regressions/lost-write-under-power.json"},
		{valid, "FIXED"},
		{invalid, "REGRESSION"},
	}
	for _, m := range shownCommand.FindAllStringSubmatch(string(page), -1) {
		command := m[1]
		switch program, args, _ := strings.Cut(command, " "); program {
		case "cd":
			p.dir = filepath.Join(p.dir, args)
		case "cartwheel":
			if len(results) == 0 || !strings.Contains(string(page), results[0].says) {
				t.Fatalf("the tutorial and this test expect different results of %s", command)
			}
			t.Logf("$ %s\n%s", command, p.expect(results[0].code, args, results[0].says))
			results = results[1:]
			if strings.HasPrefix(args, "regress --save") {
				p.expect(valid, "export --scenario results/latest", "the scenario failed in 3 of 3 runs")
			}
		default:
			c := exec.CommandContext(t.Context(), "sh", "-c", command)
			c.Dir = p.dir
			c.Env = append(c.Environ(), p.env...)
			if out, err := c.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", command, err, out)
			}
		}
	}
	if len(results) > 0 {
		t.Errorf("the tutorial has no commands for %v", results)
	}
}

// A store that reads one replica converges all the same, so only the quorum model finds it.
func TestQuorumModelTellsTheTutorialStoreFromOneThatReadsLocally(t *testing.T) {
	testmark.Slow(t)
	const quorumRead = "sorted(quorum(key, NOTHING))"
	for name, c := range map[string]struct {
		read, says string
		code       int
	}{
		"correct": {quorumRead, "satisfied quorum consistency", valid},
		"local":   {"read_or_fall_back(key)", "reads were stale", invalid},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, nil)
			p.env = append(p.env, "PYTHON_IMAGE="+standIn)
			if err := os.CopyFS(p.dir, os.DirFS("../../../docs/examples/dynamo")); err != nil {
				t.Fatal(err)
			}
			source, err := os.ReadFile(p.dir + "/store.py")
			if err != nil {
				t.Fatal(err)
			}
			p.write("store.py", "def read_or_fall_back(key):\n"+
				"    try: return "+quorumRead+"\n"+
				"    except OSError: return [merge(key, NOTHING)] * 2\n"+
				strings.Replace(string(source), quorumRead, c.read, 1))
			p.expect(valid, "test --compose compose.yaml --client ./client.py --promises eventual "+
				"--nemesis partition=isolate --seed 1 --rate 20 --time 20s --timeout 3s --settle 10s --verbose",
				"use --promises quorum")
			p.expect(c.code, "check --promises quorum results/latest", c.says)
		})
	}
}
