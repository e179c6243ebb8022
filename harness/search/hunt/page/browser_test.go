//go:build !race

package page

import (
	"testing"

	"github.com/chromedp/chromedp"

	"cartwheel/harness"
	"cartwheel/harness/dev/browsertest"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/testmark"
)

func TestPageInABrowser(t *testing.T) {
	testmark.Slow(t)
	dir := t.TempDir()
	found := result.Group{What: browsertest.HostileText, Count: 3, Problem: browsertest.HostileText}
	err := WritePage(dir, result.Result{
		Plan: result.Plan{Seeds: 10}, Verdict: harness.Invalid, Tally: result.Tally{Seeds: 10, Failures: 3},
		Groups: []result.Group{found},
	})
	if err != nil {
		t.Fatal(err)
	}
	browsertest.Open(browsertest.Start(t), t, browsertest.ServeFiles(t, dir)+"/"+PageFile).ExpectHostileText()
}

func TestEvidenceFitsAPhone(t *testing.T) {
	testmark.Slow(t)
	dir := t.TempDir()
	r, _ := huntWithLostWrite(dir, browsertest.HostileText)
	if err := WritePage(dir, r); err != nil {
		t.Fatal(err)
	}

	tab := browsertest.Open(browsertest.Start(t), t, browsertest.ServeFiles(t, dir)+"/"+PageFile)
	tab.Do(chromedp.EmulateViewport(400, 900))
	tab.ExpectHostileText()
	tab.Expect(`all(".evidence td").some(e => e.getBoundingClientRect().right > 400)`, "false")
}
