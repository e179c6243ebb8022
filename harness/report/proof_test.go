package report

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/verdict/evidence"
)

func TestFailingPageBeginsWithItsProof(t *testing.T) {
	f := newFixture()
	res := f.result()
	res.Findings[1].Anomalies[0].Faults = []string{"f1"}
	_, html := writeReport(t, res, f.lines)

	_, body, _ := strings.Cut(html, "</style>")
	beforePlots, _, _ := strings.Cut(body, "<svg")
	header, _, _ := strings.Cut(beforePlots, "</header>")
	rest := header
	for _, want := range []string{
		"An acknowledged write was lost", `id="proof"`, `href="#fault-f1"`, "add eggs", "final read", res.Plan.Repeat,
	} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order in %s", want, header)
		}
	}

	if got := regexp.MustCompile(`#fault-f[34]`).FindString(header); got != "" {
		t.Errorf("the proof names %s, want no fault that came after the write was missed", got)
	}
	if !strings.Contains(body, `<i class="mark lost">`) || !strings.Contains(body, "stroke:var(--lost)") {
		t.Error("the timeline does not mark the lost write")
	}
}

func TestLoadProofLinksItsTableAndLanesToTheRunsPage(t *testing.T) {
	f, base := newFixture(), t.TempDir()
	res, dir := f.result(), filepath.Join(base, "run")
	evidence.AddTables(res, f.lines)
	data, err := json.Marshal(res)
	err = errors.Join(err, saveHistory(dir, f.lines), os.WriteFile(filepath.Join(dir, "verdict.json"), data, 0o644))
	if err != nil {
		t.Fatal(err)
	}

	isLost := func(a harness.Anomaly) bool { return a.Kind == "lost-write" }
	files := fstest.MapFS{"other.html": {Data: []byte(`{{template "violation" .}}`)}}
	page, err := RenderPage(files, "other.html", LoadProof(base, "run", isLost))
	table, lanes, _ := strings.Cut(string(page), `<svg class="lanes"`)
	const link = `href="./run/index.html#op-`
	if err != nil || !strings.Contains(table, link) || !strings.Contains(lanes, link) ||
		strings.Contains(string(page), `href="#`) {
		t.Errorf("got %v and %s, want a table and lanes whose links all lead to the run", err, page)
	}
	if got := LoadProof(base, "removed", isLost); got != nil {
		t.Errorf("got %+v for a run without a folder, want nil", got)
	}
}

func TestProofShowsTheRequestsOfProbes(t *testing.T) {
	args, err := json.Marshal(nodestate.ProbeRequest{Key: "u103"})
	if err != nil {
		t.Fatal(err)
	}

	sent := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: nodestate.ProbeOp, Action: harness.Put,
		Value: "v9", Node: "n2", Args: args, Phase: harness.Final,
	}
	refused := sent
	refused.Index, refused.Time, refused.Kind, refused.Error = 1, time.Second, harness.Fail, "bad block"

	h := []harness.Op{sent, refused}
	res := harness.Result{Verdict: harness.Invalid, Findings: []harness.Finding{{
		Verdict: harness.Invalid, Anomalies: []harness.Anomaly{{Kind: "unwritable-key", Ops: []int{1}}},
	}}}
	_, html := writeReport(t, res, h)
	for _, want := range []string{"<td>n2</td><td>put v9, key u103</td><td>failed: bad block</td>", `id="op-0"`} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestRowOfAScanShowsItsListing(t *testing.T) {
	row := opRowOf(call{
		inv:  &harness.Op{F: harness.Scan, Page: &harness.Page{Prefix: "p0-"}},
		done: &harness.Op{Kind: harness.OK, Listing: &harness.Listing{Keys: []string{"p0-7", "p0-21"}}},
	}, true)
	if row.Key != "p0-…" || row.Saw != "[p0-7, p0-21]" {
		t.Errorf("got the key %q and the result %q, want the prefix and the listed keys", row.Key, row.Saw)
	}
}

func TestFinalReadsOfThirdPartyStoresAreNotCalledReplicas(t *testing.T) {
	f := newFixture()
	res := f.result()
	for _, res.Plan.Terms.Model = range []harness.ConsistencyModel{"", "siblings"} {
		_, html := writeReport(t, res, f.lines)
		throughNodes := res.Plan.ThirdParty()
		if strings.Contains(html, "an ordinary read through one node") != throughNodes ||
			strings.Contains(html, "state of the replicas") == throughNodes {
			t.Errorf("third party %t: the page describes the final reads of the other kind of store", throughNodes)
		}
	}
}

func TestOnlyChecksThatDecideTheVerdictAreUnfolded(t *testing.T) {
	passed := harness.Finding{Checker: "passed", Verdict: harness.Valid}
	unclaimed := harness.Finding{Checker: "unclaimed", Verdict: harness.Valid, Unsatisfied: true}
	failed := harness.Finding{Checker: "failed", Verdict: harness.Invalid, Anomalies: []harness.Anomaly{{}}}
	for want, findings := range map[string][]harness.Finding{
		"passed": {unclaimed, passed},
		"failed": {unclaimed, passed, failed},
	} {
		p, err := newPage(newAnalysis(harness.Result{Findings: findings}, batch.Of(nil)), nil)
		if err != nil {
			t.Fatal(err)
		}

		got := p.MainFindings()
		if len(got) != 1 || got[0].Checker != want || len(p.OtherFindings()) != len(findings)-1 {
			t.Errorf("got %d unfolded checks, want only %q", len(got), want)
		}
	}
}
