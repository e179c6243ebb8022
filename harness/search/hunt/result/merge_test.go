package result

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/seeds"
)

func writeFile(t *testing.T, file string, data []byte) {
	t.Helper()
	err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, data, 0o644))
	if err != nil {
		t.Fatal(err)
	}
}

func folderWithParts(t *testing.T, plan Plan, do func(uint64) seeds.Outcome) string {
	dir := t.TempDir()
	for n := range plan.Parts {
		writeFile(t, partFilePath(dir, n), runPart(t, Part{Plan: plan, Number: n}, testOptions(0, do)).Encode())
	}
	return dir
}

func TestAnySplitGivesTheSameGroups(t *testing.T) {
	want := []string{
		`invalid: "no lost writes": lost write, 19 from 8`,
		"shape 0, 10 of 19 from 8",
		"shape 1, 9 of 19 from 13",
		"crashed: panic: index # ? in store/ring.(*Ring).Owner, 10 from 7",
	}
	for _, parts := range []int{1, 2, 7, 30, 97} {
		r, err := Merge(folderWithParts(t, Plan{First: 5, Seeds: 97, Parts: parts, Shrink: 99}, buggyOutcome), false)
		var got []string
		for _, g := range r.Groups {
			got = append(got, fmt.Sprintf("%s, %d from %d", g.Kind, g.Count, g.First.Seed))
			for _, s := range g.Shapes() {
				got = append(got, fmt.Sprintf("%s, %d of %d from %d", s.Shape, s.Count, s.Of, s.Seed))
			}
		}
		if err != nil || !slices.Equal(got, want) || r.Verdict != harness.Invalid ||
			r.Tally.Seen["hinted"] != 68 || r.Done != parts || r.Problems != nil {
			t.Errorf("%d parts: got %v, %q, %+v; want %q, invalid, 68 hinted and all parts done",
				parts, err, got, r, want)
		}
	}
}

func TestMergeReportsMismatchedParts(t *testing.T) {
	plan := Plan{Seeds: 30, Parts: 3, Flags: []string{"--time=3s"}}
	other := plan
	other.Flags = []string{"--time=4s"}
	done := func(p Part) []byte { return runPart(t, p, testOptions(0, passingOutcome)).Encode() }
	for _, c := range []struct {
		file  string
		data  []byte
		seeds int
		says  string
	}{
		{"notes.json", nil, 30, ""},
		{"part-1.json", nil, 20, "missing part numbers: 1"},
		{"part-0.json", done(Part{Plan: plan})[:99], 20, "part-0.json is left out: truncated"},
		{"part-0.json", Part{Plan: plan}.Encode(), 20, "unfinished part numbers: 0"},
		{"part-0.json", done(Part{Plan: other}), 20, `it has "--time=4s", not "--time=3s"`},
		{"part-0.json", done(Part{Plan: plan, Build: "b"}), 20, `its build is "b"`},
		{"part-1.json", done(Part{Plan: plan}), 20, "part 0 is a duplicate"},
		{"a/part-0.json", Part{Plan: plan}.Encode(), 30, "a/part-0.json is left out: part 0 is"},
	} {
		dir, want := folderWithParts(t, plan, passingOutcome), harness.Unknown
		if c.says == "" {
			want = harness.Valid
		}
		writeFile(t, filepath.Join(dir, c.file), c.data)
		r, err := Merge(dir, true)
		if err != nil || r.Verdict != want || r.Tally.Seeds != c.seeds ||
			!strings.Contains(strings.Join(r.Problems, "\n"), c.says) {
			t.Errorf("got %v and %+v, want %d seeds and %q", err, r, c.seeds, c.says)
		}
	}
}

func TestMergedLeadLinksIntoTheFolderOfItsPart(t *testing.T) {
	dir := t.TempDir()
	p := runPart(t, Part{Plan: Plan{Seeds: 3, Parts: 1}}, testOptions(0, passingOutcome))
	p.Tally.Leads = []Lead{{Name: "stale copy", Run: "runs/1"}}
	writeFile(t, filepath.Join(dir, "job-a", "part-0.json"), p.Encode())
	r, err := Merge(dir, false)
	want := []Lead{{Name: "stale copy", Run: "job-a/runs/1"}}
	if err != nil || !slices.Equal(r.Tally.Leads, want) {
		t.Errorf("got %+v and %v, want %+v", r.Tally.Leads, err, want)
	}
}

func TestPartIsClaimedOnce(t *testing.T) {
	dir := t.TempDir()
	for range 2 {
		c, err := LockPart(dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := LockPart(dir, 0); !errors.Is(err, campaign.ErrLocked) {
			t.Errorf("a second lock: got %v; want ErrLocked", err)
		}
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestKnownFailuresThatLeaveNothingTestedAreUnknown(t *testing.T) {
	for _, c := range []struct {
		tally   Tally
		offered string
		want    harness.Verdict
	}{
		{Tally{Known: 2, Operations: 500, Faults: 1}, "fault kill", harness.Valid},
		{Tally{Known: 2, Operations: 500}, "workload set", harness.Valid},
		{Tally{Known: 2, Operations: 500}, "fault kill", harness.Unknown},
		{Tally{Known: 2}, "workload set", harness.Unknown},
	} {
		r := Result{Plan: Plan{Offered: []string{c.offered}}, Tally: c.tally}
		if r.setVerdict(Rules{}); r.Verdict != c.want {
			t.Errorf("%+v: %s, %q; want %s", c, r.Verdict, r.Problems, c.want)
		}
	}
}
