package endtoend

import (
	"strings"
	"testing"
)

func TestTheActionComparesNightsAndPullRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("about a dozen runs")
	}
	const arguments = "--client ./client.py --promises eventual --workload unique " +
		"--nemesis kill=terminate --seeds 1 --shrink 0 --workers 1 --time 4s --rate 40 " +
		"--concurrency 2 --value-size 16B --writes 50 --settle 2s --fault-time 300ms --gap-time 1s"
	p := newRepository(t)
	ci := workflow{repository: p}
	expect := func(code int, phrase string) {
		t.Helper()
		if summary := ci.night(code); !strings.Contains(summary, phrase) {
			t.Fatalf("the summary lacks %q:\n%s", phrase, summary)
		}
	}
	nightly := map[string]string{"arguments": arguments, "baseline": "last-good"}

	first := p.commit("first", "")
	ci.job, ci.inputs = "hunt", nightly
	expect(valid, "no baseline yet")

	// For a pull request, GitHub checks out a merge into the base.
	base := p.commit("base", "# a harmless change\n")
	p.shell(0, "git checkout -q -b feature")
	p.commit("bug", badShutdown)
	merge := p.shell(0, "git checkout -q -b merged base && git merge -q --no-ff --no-edit feature && "+
		"git rev-parse HEAD")
	ci.job, ci.inputs = "pull-request", map[string]string{
		"arguments": arguments, "baseline": "pull-request", "state-from": "hunt",
	}
	ci.env = []string{"GITHUB_EVENT_NAME=pull_request", "GITHUB_SHA=" + strings.TrimSpace(merge)}
	expect(invalid, "commit "+base)
	if len(ci.caches) != 1 {
		t.Errorf("the pull request has saved its state: %v", ci.caches)
	}

	p.shell(0, "git checkout -q -b unmerged base")
	ci.job, ci.inputs, ci.env = "hunt", nightly, nil
	expect(valid, "commit "+first)
}
