//go:build !race

package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/dev/browsertest"
	"cartwheel/harness/history/batch"
	"cartwheel/internal/testmark"
)

func writeFile(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o644)); err != nil {
		t.Fatal(err)
	}
}

func writeRunWithReport(t *testing.T, dir string, res harness.Result, h []harness.Op) {
	t.Helper()
	writeRunFolder(t, dir, res)
	if err := Write(dir, res, batch.Of(h)); err != nil {
		t.Fatal(err)
	}
}

func scenarioHistory() (h []harness.Op) {
	outcome, _ := json.Marshal(script.Outcome{Steps: []string{"writing"}, Began: []time.Duration{0}})
	milk := script.Numbered("milk", 1)
	for _, op := range []harness.Op{
		{F: harness.Put, Key: "cart", Node: "n1", Value: milk, Phase: harness.Load},
		{
			Process: harness.FinalProcess, F: harness.GetLocal, Key: "cart", Node: "n2", Phase: harness.Load,
			Siblings: []harness.Sibling{{Value: milk}}, Owners: fixtureNodes[:3],
		},
		{Process: harness.FinalProcess, F: script.Function, Result: outcome},
	} {
		for _, op.Kind = range []harness.Kind{harness.Invoke, harness.OK} {
			op.Index, op.Time = len(h), time.Duration(len(h)+1)*time.Second
			h = append(h, op)
		}
	}
	return h
}

// writeExampleResults returns a results folder with a job and its runs.
func writeExampleResults(t *testing.T) string {
	t.Helper()
	results, f := t.TempDir(), newFixture()

	valid := exampleResult("valid", 1, false)
	valid.Plan.Nodes, valid.Faults, valid.Findings = fixtureNodes, f.faults, nil
	valid.Phases = f.result().Phases
	writeRunWithReport(t, filepath.Join(results, "valid"), valid, f.lines)

	scenario := exampleResult("scenario", 2, false)
	scenario.Plan.Nodes, scenario.Plan.Title, scenario.Findings = fixtureNodes, "reads restore a replica", nil
	scenario.Phases = valid.Phases // or its page would wait for the run to end
	writeRunWithReport(t, filepath.Join(results, "scenario"), scenario, scenarioHistory())

	failing := f.result()
	failing.Started, failing.Plan.Nemesis = time.Unix(3, 0), "partition=halves+minority+isolate+bridge,pause=coordinator"
	failing.Reasons[0] += browsertest.HostileText
	failing.Faults[0].Fault.Name += browsertest.HostileText
	for i := range f.lines {
		f.lines[i].Element += browsertest.HostileText
	}
	writeFile(t, filepath.Join(results, "failing/logs/n1.log"), []byte("started\n"+browsertest.HostileText+"\n"))
	writeFile(t, filepath.Join(results, "failing/logs/n1.log.times"), []byte("1\n3\n"))
	writeFile(t, filepath.Join(results, "failing/logs/n2.log"), []byte("started too\n"))
	writeFile(t, filepath.Join(results, "failing/logs/n2.log.times"), []byte("2\n"))
	writeRunWithReport(t, filepath.Join(results, "failing"), failing, f.lines)

	err := WriteJob(results, Job{
		Command: "make test-partition", Ended: time.Unix(4, 0), Summary: []string{"1 passed, 1 failed."},
		Failures: []JobFailure{{Lines: []string{"FAILED: cart", browsertest.HostileText}, Page: "failing/index.html"}},
		Groups: []SpecGroup{{Title: "Siblings", Specs: []JobSpec{{
			Name: "cart", Sentence: "no add is lost",
			Simulated: SpecRun{Outcome: "valid", Page: "valid/index.html"},
			Real:      SpecRun{Outcome: "FAILED", Failed: true, Page: "failing/index.html"},
		}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return results
}

func TestPagesInABrowser(t *testing.T) {
	testmark.Slow(t)
	browser, results := browsertest.Start(t), writeExampleResults(t)
	files := browsertest.ServeFiles(t, results)
	open := func(t *testing.T, page string) browsertest.Tab { return browsertest.Open(browser, t, files+"/"+page) }

	t.Run("job", func(t *testing.T) {
		page := open(t, IndexFile)
		page.Expect(`text("h1")`, "failed 1 passed, 1 failed.")
		page.Expect(`text("#failures h3, .specs h2, .specs td:not([data-is]), .specs .pill")`,
			"FAILED: cart|Siblings|cart|no add is lost|valid|FAILED")
		page.Expect(`all(".choice").map(box => box.dataset.link).join()`,
			"valid/index.html,failing/index.html,scenario/index.html")
		page.Expect(`text("a.tile b")`, "all|0|0|1|0")
		page.ExpectHostileText()
		page.ExpectIntactPage()

		page.Run(`all(".specs a")[1].click()`)
		page.Await(`all("#proof").length`)
	})

	t.Run("filter", func(t *testing.T) {
		page := open(t, IndexFile)
		page.Run(`all("a.tile.good")[0].click()`)
		page.Await(`text(".runs .pill") === "valid" && !all("#job").length`)
		page.Expect(`text(".tile.chosen span")`, "valid")
	})

	t.Run("comparison", func(t *testing.T) {
		page := open(t, IndexFile)
		page.Run(`all(".choice").slice(1, 3).forEach(box => box.click())`)
		page.Do(chromedp.Reload()) // the URL keeps the choice
		page.Expect(`text("#compare thead a")`, "cart, seed 4711|scenario, seed 2")
		page.Expect(`all("#compare .differs").some(row => row.textContent === "≠ verdictinvalidvalid")`, "true")
	})

	t.Run("animation", func(t *testing.T) {
		page := open(t, "valid/index.html")
		page.Expect(`all("#play .member").length + " nodes, cut: " + all("#play .cut").length`, "5 nodes, cut: 0")

		page.Run(`(all("#play input")[0].value = 5000, all("#play input")[0].dispatchEvent(new Event("input")))`)
		page.Expect(`all("#play .cut").length`, "6")

		page.Run(`all("#play button")[0].click()`)
		page.Await(`all("#play input")[0].value > 5100`)
	})

	t.Run("failing run", func(t *testing.T) {
		page := open(t, "failing/index.html")
		page.Expect(`text("h1 .verdict")`, "invalid")
		page.ExpectHostileText()
	})

	t.Run("scenario", func(t *testing.T) {
		page := open(t, "scenario/index.html")
		page.Expect(`text("header .title")`, "reads restore a replica")
		page.Expect(`text("#steps td:nth-child(2), #steps td:nth-child(6)")`, "put milk||get-local|milk")
	})

	t.Run("logs", func(t *testing.T) {
		const lines = `text("#rows .row:not([class*=is-]) span:last-child")`
		page := open(t, "failing/logs.html")
		page.Await("document.body.textContent.includes(" + strconv.Quote(browsertest.HostileText) + ")")

		page.Run(`(all("#text")[0].value = "started", all("#text")[0].dispatchEvent(new Event("input")))`)
		page.Await(lines + ` === "started|started too"`)

		page.Run(`all("#logs input")[0].click()`)
		page.Await(lines + ` === "started too"`)
	})

	t.Run("serve", func(t *testing.T) {
		handler, err := Handler(results)
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)

		f, dir := newFixture(), filepath.Join(results, "live")
		var history bytes.Buffer
		_ = writeLines(&history, f.lines[:500], func(harness.Op) bool { return true }) // a Buffer cannot fail
		running, _ := json.Marshal(harness.Result{
			Plan: f.result().Plan, Started: time.Unix(5, 0), Verdict: harness.Unknown, SoFar: "nothing found",
		})
		writeFile(t, filepath.Join(dir, "verdict.json"), running)
		writeFile(t, filepath.Join(dir, historyFile), history.Bytes())

		page := browsertest.Open(browser, t, server.URL)
		page.Expect(`all("#job").length`, "0") // a run is newer than the job
		page.Run(`all(".runs a.unknown")[0].click()`)
		page.Await(`text(".so-far") === "Checkers: nothing found."`)

		if err := Write(dir, f.result(), batch.Of(f.lines)); err != nil {
			t.Fatal(err)
		}
		page.Await(`document.readyState === "complete" && text("h1 .verdict") === "invalid"`)
	})
}
