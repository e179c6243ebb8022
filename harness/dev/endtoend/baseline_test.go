package endtoend

import (
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

const comparisonArguments = "--client ./client.py --promises eventual --workload unique " +
	"--nemesis kill=terminate --seeds 1 --shrink 0 --workers 1 --time 4s --rate 40 --startup 90s " +
	"--concurrency 2 --value-size 16B --writes 50 --settle 2s --fault-time 300ms --gap-time 1s"

// useNightlyJob chooses the nightly job of the workflow that "init" writes. With lastGood, a person
// has started it.
func (w *workflow) useNightlyJob(lastGood string) {
	w.job, w.env = "hunt", nil
	w.inputs = map[string]string{"arguments": comparisonArguments, "baseline": "last-good", "last-good": lastGood}
	if lastGood == "" {
		w.env = []string{"GITHUB_EVENT_NAME=schedule"}
	}
}

// usePullRequestJob chooses the job for a pull request that adds a bug to the commit with the tag
// base. For a pull request, GitHub checks out a merge into the base.
func (w *workflow) usePullRequestJob(base string) {
	p := w.repository
	p.shell(0, "git checkout -q -b feature "+base)
	p.commit("proposal", badShutdown)
	merge := p.shell(0, "git checkout -q -b merged "+base+" && git merge -q --no-ff --no-edit feature && "+
		"git rev-parse HEAD")
	w.job, w.inputs = "pull-request", map[string]string{
		"arguments": comparisonArguments, "baseline": "pull-request", "state-from": "hunt",
	}
	w.env = []string{"GITHUB_EVENT_NAME=pull_request", "GITHUB_SHA=" + strings.TrimSpace(merge)}
}

// expectSummary runs the job. Its summary must have the phrase.
func (w *workflow) expectSummary(code int, phrase string) {
	w.repository.t.Helper()
	if summary := w.night(code); !strings.Contains(summary, phrase) {
		w.repository.t.Fatalf("the summary lacks %q:\n%s", phrase, summary)
	}
}

func TestTheActionComparesNightsAndPullRequests(t *testing.T) {
	testmark.Slow(t)
	p := newRepository(t)
	ci := workflow{repository: p}

	first := p.commit("first", "")
	ci.useNightlyJob("HEAD")
	ci.expectSummary(valid, "no baseline yet")

	base := p.commit("base", "# a harmless change\n")
	ci.usePullRequestJob("base")
	ci.expectSummary(invalid, "commit "+base)
	if len(ci.caches) != 1 {
		t.Errorf("the pull request has saved its state: %v", ci.caches)
	}

	p.shell(0, "git checkout -q -b unmerged base")
	ci.useNightlyJob("")
	ci.expectSummary(valid, "commit "+first)
}

func TestTheActionLeaksNoDataAndForgetsNoRegression(t *testing.T) {
	testmark.Slow(t)
	p := newRepository(t)
	ci := workflow{repository: p}
	const findArchives = `find results -name '*.tar.gz'; grep -rl 'href="data/' results || true`

	first := p.commit("first", "")
	ci.useNightlyJob("HEAD")
	ci.expectSummary(valid, "last-good is now commit "+first)

	p.commit("bug", badShutdown)
	ci.useNightlyJob("")
	ci.expectSummary(invalid, "last-good stays at commit "+first)
	if found := p.shell(0, "ls results/runs/*/index.html >/dev/null; "+findArchives); found != "" {
		t.Errorf("the artifact has data directories, or links to them:\n%s", found)
	}

	ci.caches = nil
	ci.expectSummary(unknown, "its state was lost")
	ci.expectSummary(unknown, "--last-good COMMIT")
	if len(ci.caches) > 0 {
		t.Errorf("a night without a baseline has saved its state: %v", ci.caches)
	}

	ci.useNightlyJob(first)
	ci.inputs["upload-data"] = "true"
	ci.expectSummary(invalid, "last-good stays at commit "+first)
	p.shell(0, findArchives, ".tar.gz", "index.html")
	p.shell(0, "cat "+ci.caches[0][1]+"/state.json", `"good":"`+first)

	ci.caches = nil
	ci.usePullRequestJob("first")
	ci.expectSummary(invalid, "commit "+first)
}
