package runner

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/report/label"
)

// decide returns the verdict and its reasons. The first reason is the headline. Any doubt turns a
// valid run into an unknown one; see unverified, incomplete, idle and eventsOf for their sources.
func decide(res harness.Result, doubts []string) (harness.Verdict, []string) {
	store, model := storeName(res.Plan), res.Plan.Terms.Says
	var broken, unsure, checked []string
	passed := 0
	verdicts := make([]harness.Verdict, 0, len(res.Findings)+1)
	for _, f := range res.Findings {
		verdicts = append(verdicts, f.Verdict)
		what := label.Violation(f)
		reason := label.Checker(f.Checker) + ": " + what
		switch {
		case label.Outcome(f) != string(f.Verdict): // it has verified nothing
		case f.Verdict == harness.Valid:
			passed++
			for _, p := range f.Properties {
				// Skip a property that has the model's own name.
				if !slices.Contains(checked, p) && !strings.HasPrefix(model, p) {
					checked = append(checked, p)
				}
			}
		case f.Verdict != harness.Invalid:
			unsure = append(unsure, reason)
		case len(broken) > 0:
			broken = append(broken, reason)
		default:
			violated := model
			if model == "" || len(f.Properties) == 0 {
				violated = label.Guarantee(f.Checker)
			}
			what, remark := label.CutRemark(what) // the remark is too long for a headline
			if broken = []string{store + " violated " + violated + ": " + what}; remark != "" {
				broken = append(broken, remark)
			}
		}
	}
	if len(doubts) > 0 {
		verdicts = append(verdicts, harness.Unknown)
	}
	verdict := harness.Worst(verdicts...)
	if verdict != harness.Valid {
		// A problem with the run is often why a checker is unsure, so it comes first.
		return verdict, slices.Concat(broken, doubts, unsure)
	}
	why := story.Count(passed, "checker", "checkers") + " found nothing wrong"
	if model != "" {
		why = store + " satisfied " + model
	}
	if len(checked) > 0 {
		why += " (" + strings.Join(checked, ", ") + ")"
	}
	why += " in " + story.Count(res.Stats.OK, "successful operation", "successful operations")
	if n := len(res.Plan.Schedule); n > 0 {
		why += " under " + story.Count(n, "verified fault", "verified faults")
	}
	return verdict, []string{why}
}

// storeName returns the subject of a headline.
func storeName(p harness.Plan) string {
	switch {
	case p.Target == "":
		return "the history"
	case p.Target == "cartwheel" && !p.ThirdParty():
		return strings.TrimSpace("the reference store " + p.Terms.Version)
	}
	return strings.TrimSpace(p.Target + " " + p.Terms.Version)
}
