//go:build !race

package page

import (
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/dev/browsertest"
	"cartwheel/harness/search/hunt/result"
)

func TestPageInABrowser_Slow(t *testing.T) {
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
