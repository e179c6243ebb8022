package main

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/search/hunt"
	"cartwheel/internal/plaintext"
)

// printNextStepsAfterTest prints the commands that follow a test of a user's store.
func (a *app) printNextStepsAfterTest(flags *pflag.FlagSet, res harness.Result) {
	t, err := engine.LoadTest(res.Dir) // unlike the flags, it has no secrets
	if err != nil || !res.Plan.ThirdParty() || res.Found() || a.ci.arguments() != nil {
		return
	}
	if res.Unconnected {
		a.progressf(`next: check the set-up with "cartwheel client check" and the same flags for the store`)
		return
	}
	if res.Verdict == harness.Unknown {
		a.progressf("next: remove the cause, and run the test again; docs/guides/UNKNOWN.md has further advice")
		return
	}
	if res.Plan.Backend == "k8s" || strings.HasPrefix(strings.Join(t.Attach, ","), "k8s:") {
		return // the stored test lacks the flags that reach the cluster
	}

	program := plaintext.ShellWord(cmp.Or(programName(os.Args[0]), "cartwheel"))
	words := []string{program, "hunt"}
	for _, o := range option.Table {
		ofStore := slices.Contains([]string{option.StoreGroup, option.TimeoutsGroup, option.CrashesGroup}, o.Group)
		ownWorkload := o.Name == "workload" && strings.Contains(t.Workload, "/")
		if !flags.Changed(o.Name) || !ownWorkload && (!ofStore || o.In&option.Hunt == 0) {
			continue
		}
		for _, value := range o.Values(t) {
			for _, word := range o.Arguments(value) {
				words = append(words, plaintext.ShellWord(word))
			}
		}
	}

	step := "next:"
	if res.Verdict == harness.Invalid {
		a.progressf("next: before you fix the bug, keep it as a test:\n  %s regress --save %s",
			program, plaintext.ShellWord(res.Dir))
		step = "or"
	}
	a.progressf("%s search with all workloads and faults:\n  %s --budget 10m", step, strings.Join(words, " "))
}

// printNextStepAfterHunt prints the step that follows a hunt of a user's store, unless it runs in
// CI.
func (a *app) printNextStepAfterHunt(r hunt.Result) {
	const workflow = ".github/workflows/cartwheel.yml"
	_, statErr := os.Stat(workflow)
	switch {
	case r.Plan.Target == "" || a.ci.arguments() != nil:
	case r.Verdict == harness.Invalid:
		a.progressf("next: keep each new failure as a test and fix it, or accept it; then hunt again")
	case r.Verdict == harness.Unknown: // the result has the cause and the next step
	case statErr != nil:
		a.progressf("next: hunt every night, see docs/guides/CI.md")
	default:
		a.progressf("next: to hunt every night, set the location of cartwheel in the workflow, and "+
			"commit it with your other files:\n  git add %s", workflow)
	}
}
