package result

import (
	"encoding/json"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/search/seeds"
)

func TestRunCountsUnderEachFailureAndOnlyNewOnesFail(t *testing.T) {
	p := Part{Plan: Plan{Shrink: 1, Known: map[string]string{"a": "r"}}}
	add := func(end seeds.Outcome, f RunSummary, want harness.Verdict, names ...string) {
		t.Helper()
		for _, name := range names {
			f.Failures = append(f.Failures, Group{Name: name, Checker: string(want)})
		}
		end.Report.Data, _ = json.Marshal(f)
		p.Add(end, func(uint64) string { return "" })
		if got := p.Tally.Verdict(Rules{}, true); got != want {
			t.Errorf("got %s for %+v, want %s", got, p.Tally, want)
		}
	}

	add(seeds.Outcome{End: seeds.Passed}, RunSummary{EndedEarly: true}, harness.Unknown)
	add(seeds.Outcome{End: seeds.Failed}, RunSummary{Known: true}, harness.Valid, "a")
	add(seeds.Outcome{End: seeds.Failed}, RunSummary{Known: true}, harness.Unknown, "a", "")
	add(seeds.Outcome{End: seeds.Failed}, RunSummary{}, harness.Invalid, "a", "b", "c")
	if g := p.Groups; len(g) != 4 || g[0].Count != 3 || len(g[2].Samples) != 1 ||
		len(g[0].Samples)+len(g[1].Samples)+len(g[3].Samples) > 0 {
		t.Errorf("got %+v, want 4 groups, 3 runs in the first, and a sample only in the third", g)
	}
}
