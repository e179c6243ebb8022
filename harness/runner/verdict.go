package runner

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/report/label"
)

// decideVerdict returns the verdict and its reasons. The first reason is the headline. Any doubt
// turns a valid run into an unknown one; see unverifiedFaultDoubts, incompleteRunDoubts,
// noSuccessDoubts and countRequiredEvents for their sources.
func decideVerdict(res harness.Result, doubts []string) (harness.Verdict, []string) {
	store, model := storeName(res.Plan), res.Plan.Terms.Says
	var broken, unsure []string
	verdicts := make([]harness.Verdict, 0, len(res.Findings)+1)
	for _, f := range res.Findings {
		verdicts = append(verdicts, f.Verdict)
		what := label.DescribeViolation(f)
		reason := label.Checker(f.Checker) + ": " + what
		switch {
		case f.Verdict == harness.Valid:
		case f.Verdict != harness.Invalid:
			unsure = append(unsure, reason)
		case len(broken) > 0:
			broken = append(broken, reason)
		default:
			violated := model
			inZone := slices.Contains(f.Properties, string(property.NoStaleReadsInZone))
			if model == "" || len(f.Properties) == 0 || inZone {
				// The violated guarantee is not part of the consistency model.
				violated = label.CheckerGuarantee(f.Checker)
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
	return verdict, validRunReasons(res)
}

// validRunReasons returns the reasons of a valid run: a headline with the amount of evidence, the
// claims that have held, and the claims that were not checked.
func validRunReasons(res harness.Result) []string {
	model := res.Plan.Terms.Says
	var held, unchecked []string
	checkers, whole := 0, len(res.NeverSucceeded) == 0
	byChecker := make(map[string]harness.Finding)
	for _, f := range res.Findings {
		byChecker[f.Checker] = f
		if label.FindingOutcome(f) == string(harness.Valid) && !f.Informational {
			checkers++
		}
	}

	for _, c := range res.Claims {
		f, ofChecker := byChecker[c.Checker]
		// Properties is empty for guarantees that need no claim, such as not crashing.
		names := f.Properties
		if f.Claims != nil {
			names = []string{c.Name}
		}
		if c.Outcome == harness.ClaimHeld {
			held = append(held, names...)
		} else if len(names) > 0 || !ofChecker {
			unchecked = append(unchecked, label.Claim(c))
			ofModel := len(f.Properties) > 0 && c.Name != string(property.NoStaleReadsInZone)
			whole = whole && !ofModel
		}
	}

	var named []string
	for _, name := range held {
		if !slices.Contains(named, name) && !strings.HasPrefix(model, name) {
			named = append(named, name)
		}
	}

	why := story.Count(checkers, "checker", "checkers") + " found nothing wrong"
	switch {
	case model != "" && whole:
		why = storeName(res.Plan) + " satisfied " + model
	case model != "":
		why = storeName(res.Plan) + " satisfied a part of " + model
	}

	why += " in " + story.Count(res.Stats.OK, "successful operation", "successful operations")
	if n := len(res.Plan.Schedule); n > 0 {
		why += " under " + story.Count(n, "verified fault", "verified faults")
	}
	if len(res.NeverSucceeded) > 0 {
		why += "; not tested, because no call succeeded: " + joinFirstNames(res.NeverSucceeded)
	}

	reasons := []string{why}
	if len(named) > 0 {
		reasons = append(reasons, "held: "+strings.Join(named, ", "))
	}
	if len(unchecked) > 0 {
		reasons = append(reasons, "not checked: "+joinFirstNames(unchecked))
	}
	return reasons
}

// joinFirstNames joins the first few names, to keep a summary short.
func joinFirstNames(names []string) string {
	const most = 4
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most-1], ", "), len(names)-most+1)
	}
	return strings.Join(names, ", ")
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
