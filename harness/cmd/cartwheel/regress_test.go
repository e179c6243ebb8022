package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/search"
)

func TestPrintedLinesMakeAFailureKnownAndARegressionTest(t *testing.T) {
	const name = "lost-message without faults"
	const file = "cartwheel-regressions/lost-message-without-faults.json"
	write := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	flags := inQueueProject(t, true)
	hunt := append([]string{"hunt", "--seeds", "1", "--state", "state.json"}, flags...)
	write("cartwheel-known.yaml", "- {failure: lost-message under power, reason: another bug}")
	out := expectOutput(t, append(hunt, "--verbose"), exitInvalid, "INVALID: at least ", "were lost ("+name+")",
		"not seen: lost-message under power")
	write("cartwheel-known.yaml", regexp.MustCompile(`- failure: .*\n.*\n`).FindString(out))
	expectOutput(t, hunt, exitValid, "which repeats "+name, "known: "+name, "NO NEW FAILURE")

	expectOutput(t, []string{"regress", "--bisect"}, exitUsage, "cartwheel-regressions")
	save := strings.Fields(regexp.MustCompile(`regress --.*`).FindString(out) + " --count 1")
	expectOutput(t, save, exitValid, "saved "+file, "1 of 1")
	expectOutput(t, []string{"regress"}, exitInvalid, "BACK: "+name)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	write(file, strings.Replace(string(text), flags[1], "n1="+serveList(t, false), 1))
	expectOutput(t, []string{"regress", "--count", "1"}, exitValid, "FIXED: "+name, "about 34%")
	if err := os.Remove("redis_client.py"); err != nil {
		t.Fatal(err)
	}
	expectOutput(t, []string{"regress", "--bisect"}, exitBisectSkip, "redis_client.py")
	write("message_queue.py", "#!/bin/sh\nexit 1\n")
	expectOutput(t, []string{"regress", "--bisect"}, exitBisectSkip, "the workload program ended")
}

func TestTestPrintsAHuntThatWorks(t *testing.T) {
	out := expectOutput(t, append([]string{"test"}, inQueueProject(t, true)...), exitInvalid,
		"cartwheel regress --save results/")
	hunt := strings.Fields(
		regexp.MustCompile(`hunt --.*`).FindString(unwrap(out)) + " --seeds 1 --shrink 0 --time 1m --concurrency 1")
	expectOutput(t, hunt, exitInvalid, "new: lost-message", "keep as a test: ")
}

func TestRegressShowsTheProgressOfItsRuns(t *testing.T) {
	var out, errs strings.Builder
	var r search.RegressionRunner
	defer (&app{out: &out, err: &errs}).showRegressionProgress(&r).Close()

	r.Progress(runner.Progress{Phase: harness.Final, Elapsed: 7 * time.Second, Activity: "read 3 of 9 keys"})
	r.Progressf("a run")
	r.Print("FIXED")
	if want := "    final 7s, read 3 of 9 keys\na run\n"; errs.String() != want || out.String() != "FIXED\n" {
		t.Errorf("got the progress %q and the result %q, want %q and FIXED", &errs, &out, want)
	}
}
