package lint

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

func TestActionWritesUnmaskedFilesOnlyIfAsked(t *testing.T) {
	for _, c := range []struct{ upload, arguments, want string }{
		{"false", "--target etcd", "keeps [0]"},
		{"false", "--keep-data 0", "keeps [0]"},
		{"false", "--keep-data=0.5GB", "need upload-data"},
		{"false", "--target etcd --keep-data 64MB", "need upload-data"},
		{"false", "--capture", "need upload-data"},
		{"true", "--capture", "keeps []"},
	} {
		for _, budget := range []string{"", "1h"} {
			out, code := runStep(t, "test the store", "cartwheel", `echo "keeps [$CARTWHEEL_KEEP_DATA]"`,
				"UPLOAD_DATA="+c.upload, "ARGUMENTS="+c.arguments, "BUDGET="+budget)
			if !strings.Contains(out, c.want) || (code == 0) != strings.HasPrefix(c.want, "keeps") {
				t.Errorf("%+v, budget %q: got exit code %d and %q", c, budget, code, out)
			}
		}
	}
}

func TestJobsUploadUnmaskedFilesOnlyIfAsked(t *testing.T) {
	var action struct {
		Inputs map[string]struct{ Default string }
		Runs   struct {
			Steps []struct{ With map[string]string }
		}
	}
	var gitlab struct {
		Hunt struct {
			Variables map[string]string
			Artifacts struct{ Exclude []string }
		} `yaml:".hunt"`
	}
	for file, into := range map[string]any{"action.yml": &action, "docs/examples/gitlab-ci.yml": &gitlab} {
		text, err := os.ReadFile(file)
		if err := errors.Join(err, yaml.Unmarshal(text, into)); err != nil {
			t.Fatal(err)
		}
	}
	upload, keep := action.Inputs["upload-data"].Default, gitlab.Hunt.Variables["CARTWHEEL_KEEP_DATA"]
	if upload != "false" || keep != "0" {
		t.Errorf("got upload-data %q and CARTWHEEL_KEEP_DATA %q, want false and 0", upload, keep)
	}

	path := action.Runs.Steps[len(action.Runs.Steps)-1].With["path"]
	unlessAsked := regexp.MustCompile(`\$\{\{ inputs.upload-data != 'true' && '(.*)' \|\| '' }}`)
	exclusions := func(replacement string) []string {
		return strings.Split(unlessAsked.ReplaceAllString(path, replacement), "!")[1:]
	}

	const masked = "r/index.html r/logs/data.log"
	const all = "r/data/n1.tar.gz " + masked + " r/n1.pcap runs/r/data/n1.tar.gz"
	for _, c := range []struct {
		job, want string
		excluded  []string
	}{
		{"the action", masked, exclusions("$1")},
		{"the action with upload-data", all, exclusions("")},
		{"GitLab", masked, gitlab.Hunt.Artifacts.Exclude},
	} {
		// Both services read * and ** as Bash does with globstar.
		list := exec.CommandContext(t.Context(), "bash", "-O", "globstar", "-ec", `
			for file in $1; do mkdir -p "results/${file%/*}" && touch "results/$file"; done
			rm -rf $2
			cd results && find * -type f | LC_ALL=C sort | xargs`, "bash", all, strings.Join(c.excluded, " "))
		list.Dir = t.TempDir()
		if got, err := list.CombinedOutput(); err != nil || string(got) != c.want+"\n" {
			t.Errorf("%s uploads %s (%v), want %s", c.job, got, err, c.want)
		}
	}
}

func TestActionStartsWithoutStateOnlyByHand(t *testing.T) {
	for _, c := range []struct {
		event, state, env string
		code              int
		want              string
	}{
		{"schedule", "missing", "BASELINE=", 2, "UNKNOWN: "},
		{"schedule", "empty", "BASELINE=v1.0", 2, "UNKNOWN: "},
		{"schedule", "saved", "BASELINE=", 0, "hunt "},
		{"schedule", "missing", "BUDGET=", 0, "test "},
		{"schedule", "missing", "BASELINE=last-good", 0, "--baseline last-good"},
		{"schedule", "saved", "LAST_GOOD=HEAD", 254, "not for every night"},
		{"workflow_dispatch", "missing", "BASELINE=", 0, "hunt "},
		{"workflow_dispatch", "missing", "LAST_GOOD=HEAD", 0, "--last-good HEAD"},
	} {
		dir := t.TempDir()
		err := errors.Join(os.WriteFile(dir+"/empty", nil, 0o644), os.WriteFile(dir+"/saved", []byte("{}"), 0o644))
		if err != nil {
			t.Fatal(err)
		}

		out, code := runStep(t, "test the store", "cartwheel", `echo "$@"`, "BUDGET=1h", "GITHUB_EVENT_NAME="+c.event,
			"STATE="+filepath.Join(dir, c.state), "GITHUB_STEP_SUMMARY="+dir+"/summary", c.env)
		summary, _ := os.ReadFile(dir + "/summary")
		if code != c.code || !strings.Contains(out, c.want) || code == 2 && string(summary) != out {
			t.Errorf("%+v: got exit code %d, %q and the summary %q", c, code, out, summary)
		}
	}
}
