package scaffold

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"
)

func TestWorkflowComparesCommitsIfItCanBuildThem(t *testing.T) {
	const (
		compares = "map[hunt:[1h last-good  ${{ inputs.last-good }}] pull-request:[10m pull-request hunt ]] true true"
		nightly  = "map[hunt:[1h   ]] false false"
	)
	for _, c := range []struct{ name, text, want string }{
		{"Dockerfile", "FROM scratch", compares},
		{"go.mod", "module shop", compares},
		{"compose.yaml", "services: {db: {build: ., scale: 3}}", compares},
		{"cartwheel.yaml", "binary: ./shop\nrebuild: make", compares},
		{"compose.yaml", "services: {db: {image: shop, scale: 3}}", nightly},
		{"cartwheel.yaml", "binary: ./shop", nightly},
		{"cartwheel.yaml", "module: example.org/shop@v1.0.0", nightly},
	} {
		root := newRepository(t, files{"db/" + c.name: c.text, ".gitmodules": ""})
		writeScaffold(t, root, "db")
		type step struct{ With map[string]string }
		var written struct {
			On   map[string]any
			Jobs map[string]struct {
				Steps          []step
				TimeoutMinutes float64 `yaml:"timeout-minutes"`
			}
		}

		text := readFileOrEmpty(root + "/.github/workflows/cartwheel.yml")
		if err := yaml.Unmarshal([]byte(text), &written); err != nil {
			t.Fatalf("%v:\n%s", err, text)
		}

		jobs := map[string][]string{}
		for name, job := range written.Jobs {
			with := job.Steps[len(job.Steps)-1].With
			jobs[name] = []string{with["budget"], with["baseline"], with["state-from"], with["last-good"]}
			if deadline, err := time.ParseDuration(with["deadline"]); err != nil || deadline.Minutes() >= job.TimeoutMinutes {
				t.Errorf("job %s has the deadline %q, want one below %v minutes", name, with["deadline"], job.TimeoutMinutes)
			}
			if job.Steps[0].With["submodules"] != "recursive" {
				t.Errorf("job %s does not check out submodules", name)
			}
		}

		_, onPullRequests := written.On["pull_request"]
		asksForLastGood := strings.Contains(fmt.Sprint(written.On["workflow_dispatch"]), "inputs:map[last-good:")
		if got := fmt.Sprint(jobs, onPullRequests, asksForLastGood); got != c.want {
			t.Errorf("%s: got %s, want %s", c.text, got, c.want)
		}
	}
}
