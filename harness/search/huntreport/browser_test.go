//go:build !race

package huntreport

import (
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/dev/browsertest"
	"cartwheel/harness/search/hunt"
)

func TestPageInABrowser(t *testing.T) {
	dir := t.TempDir()
	found := hunt.Group{Kind: hunt.Kind{What: browsertest.HostileText}, Count: 3, Problem: browsertest.HostileText}
	err := WritePage(dir, hunt.Result{
		Plan: hunt.Plan{Seeds: 10}, Verdict: harness.Invalid, Tally: hunt.Tally{Seeds: 10, Failures: 3},
		Groups: []hunt.Group{found},
	})
	if err != nil {
		t.Fatal(err)
	}
	browsertest.Open(browsertest.Start(t), t, browsertest.ServeFiles(t, dir)+"/"+PageFile).ExpectHostileText()
}
