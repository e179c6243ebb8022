package main

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/plaintext"
)

// nextStepsAfterTest returns the commands that follow a test of a user's store. An unknown run has
// its own advice.
func (a *app) nextStepsAfterTest(flags *pflag.FlagSet, res harness.Result) (next []report.Command) {
	t, err := engine.LoadTest(res.Dir) // unlike the flags, it has no secrets
	if err != nil || !res.Plan.ThirdParty() || res.Found() || a.ci.arguments() != nil {
		return nil
	}
	if res.Plan.Backend == "k8s" || strings.HasPrefix(strings.Join(t.Attach, ","), "k8s:") {
		return nil // the stored test lacks the flags that reach the cluster
	}

	program := plaintext.ShellWord(cmp.Or(programName(os.Args[0]), "cartwheel"))
	var store strings.Builder
	for _, o := range option.Table {
		ofStore := slices.Contains([]string{option.StoreGroup, option.TimeoutsGroup, option.CrashesGroup}, o.Group)
		ownWorkload := o.Name == "workload" && strings.Contains(t.Workload, "/")
		isDefault := o.Name == "target" && t.Target == launch.DefaultTargetFile(".") && !flags.Changed("client")
		if !flags.Changed(o.Name) || isDefault || !ownWorkload && (!ofStore || o.In&option.Hunt == 0) {
			continue
		}
		for _, value := range o.Values(t) {
			for _, word := range o.Arguments(value) {
				store.WriteString(" " + plaintext.ShellWord(word))
			}
		}
	}

	switch {
	case res.Unconnected:
		return []report.Command{{
			Purpose: "next, check the set-up, with the same flags for the store", Line: program + " client check",
		}}
	case res.Verdict == harness.Unknown:
		return nil
	case res.Verdict == harness.Invalid:
		save := program + " regress --save " + plaintext.ShellWord(res.Dir)
		next = []report.Command{{Purpose: "keep as a test", Line: save}}
	}
	return append(next, report.Command{
		Purpose: "search with all workloads and faults", Line: program + " hunt" + store.String() + " --budget 10m",
	})
}

// nextStepAfterHunt returns the step that follows a hunt of a user's store that has passed, unless
// it runs in CI. Other hunts have their own commands or advice.
func (a *app) nextStepAfterHunt(r result.Result) []string {
	const workflow = ".github/workflows/cartwheel.yml"
	if r.Plan.Target == "" || r.Verdict != harness.Valid || a.ci.arguments() != nil {
		return nil
	}
	if _, err := os.Stat(workflow); err != nil {
		return []string{"next: hunt every night, see docs/guides/CI.md"}
	}
	return []string{
		"next: to hunt every night, set the location of cartwheel in the workflow, and commit it with your other files:",
		"  git add " + workflow,
	}
}
