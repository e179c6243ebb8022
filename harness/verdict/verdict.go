package verdict

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
)

// Of derives the verdict of a run from its Findings and AllDoubts: invalid if a checker has found a
// violation, and otherwise unknown if there is any doubt. Code that learns more about a decided run
// changes those facts, and asks again.
func Of(res harness.Result) harness.Verdict {
	switch {
	case slices.ContainsFunc(res.Findings, func(f harness.Finding) bool { return f.Verdict == harness.Invalid }):
		return harness.Invalid
	case len(res.AllDoubts) > 0:
		return harness.Unknown
	}
	return harness.Valid
}

// Decide returns the result with its verdict and the reasons for it. It reads no text.
func (a *Assessment) Decide() harness.Result {
	res := a.Result
	violations, undecided := violationReasons(res), doubt.OfFindings(res.Findings)

	// A problem with the run is often why a checker is undecided, so it comes first.
	res.AllDoubts = slices.Concat(a.troubles, a.questions, a.doubts, undecided)
	lacksOnlyCoverage := len(a.doubts.Except(doubt.Coverage)) == 0
	if len(violations)+len(undecided) > 0 && !lacksOnlyCoverage {
		res.Doubts = a.doubts.Texts()
	}

	switch res.Verdict = Of(res); {
	case res.Verdict == harness.Invalid:
		res.Reasons = a.invalidRunReasons(violations, undecided)
	case res.Verdict == harness.Valid:
		res.Reasons = validRunReasons(res)
	case len(a.troubles) > 0 && res.Stats == harness.Stats{}:
		res.Reasons = append(a.troubles.Texts(), "the run was cut short before any client ran an operation")
		return res
	default:
		res.Thin = lacksOnlyCoverage && len(a.troubles)+len(a.questions)+len(undecided) == 0

		var refusals doubt.List
		refusals.Add(doubt.WritesRefused, a.refusedWrites...)
		res.AllDoubts = slices.Insert(res.AllDoubts, len(a.troubles)+len(a.questions), refusals...)
		res.Reasons = doubt.Of(res).Texts()
	}

	if len(a.outline) > 0 {
		addRoleFaultCoverage(&res)
		addRefusingNodesReason(&res, a.outline)
	}
	res.Unconnected, res.Reasons = len(a.unconnected) > 0, slices.Concat(a.unconnected, res.Reasons, a.remarks)
	if res.Verdict == harness.Valid {
		res.Reasons = append(res.Reasons, a.validRemarks...)
	}
	return res
}

// invalidRunReasons begins with the violations, unless the user must first clean up.
func (a *Assessment) invalidRunReasons(violations []string, undecided doubt.List) []string {
	reasons := slices.Concat(violations, a.questions.Texts(), a.doubts.Texts(), undecided.Texts())
	if len(a.troubles) > 0 && a.troubles[0].Kind == doubt.NotCleanedUp {
		return append(a.troubles.Texts(), reasons...)
	}
	return append(reasons, a.troubles.Texts()...)
}

// violationReasons returns a sentence for each invalid finding. The first is a headline.
func violationReasons(res harness.Result) (reasons []string) {
	for _, f := range res.Findings {
		if f.Verdict != harness.Invalid {
			continue
		}
		if len(reasons) > 0 {
			reasons = append(reasons, label.Reason(f))
			continue
		}
		if f.Checker == script.Function {
			return unmetExpectationReasons(res.Plan, f)
		}

		violated := res.Plan.Terms.Guarantee
		inZone := slices.Contains(f.Properties, string(property.NoStaleReadsInZone))
		onlyDiffer := slices.Contains(f.Properties, finalstate.ClaimName(res.Plan.Terms.Repair != harness.RepairNever))
		if violated == "" || len(f.Properties) == 0 || inZone || onlyDiffer {
			// The violated guarantee is not part of the consistency model, or the model holds without it.
			violated = label.InSentence(label.CheckerClaim(f))
		}

		what, remark := label.Headline(f)
		if reasons = []string{StoreName(res.Plan) + " violated " + violated + ": " + what}; remark != "" {
			reasons = append(reasons, remark)
		}
	}
	return reasons
}

// validRunReasons returns the reasons of a valid run: a headline with the amount of evidence, the
// claims that have held, and the claims that were not checked.
func validRunReasons(res harness.Result) []string {
	model := res.Plan.Terms.Guarantee
	var held, unchecked, unclaimed []string
	checkers, whole := 0, len(res.NeverSucceeded) == 0
	byChecker := make(map[string]harness.Finding)
	for _, f := range res.Findings {
		byChecker[f.Checker] = f
		if label.FindingOutcome(f) == string(harness.Valid) && !f.Informational {
			checkers++
		}
	}

	for _, c := range res.Claims {
		f := byChecker[c.Checker]
		// Properties is empty for guarantees that need no claim, such as not crashing.
		names := f.Properties
		isOfTargetFile := c.Checker == "" && c.FormAccepted == nil
		if f.Claims != nil || isOfTargetFile {
			names = []string{c.Name}
		}
		switch {
		case c.Outcome == harness.ClaimHeld:
			for _, c.Name = range names {
				held = append(held, label.ClaimName(c))
			}
		case c.Outcome == harness.ClaimNotClaimed:
			unclaimed = append(unclaimed, c.Name)
		default:
			unchecked = append(unchecked, label.Claim(c))
			ofModel := len(f.Properties) > 0 && c.Name != string(property.NoStaleReadsInZone) &&
				c.Name != finalstate.UndisturbedConvergence
			whole = whole && !ofModel
		}
	}

	var named []string
	for _, name := range held {
		if !slices.Contains(named, name) && !strings.HasPrefix(model, name) {
			named = append(named, name)
		}
	}

	why := story.Count(checkers, "checker", "checkers") + " found nothing wrong with " + StoreName(res.Plan)
	switch {
	case model != "" && whole:
		why = StoreName(res.Plan) + " satisfied " + model
	case model != "":
		why = StoreName(res.Plan) + " satisfied a part of " + model
	}

	if slices.Contains(unclaimed, string(property.Convergence)) {
		why += ", apart from convergence,"
	}
	why += " in " + story.Count(res.Stats.OK, "successful operation", "successful operations")
	if n := len(res.Plan.Schedule); n > 0 {
		why += " under " + story.Count(n, "verified fault", "verified faults")
	}
	if len(res.NeverSucceeded) > 0 {
		why += "; not tested, because no call succeeded: " + JoinFirstNames(res.NeverSucceeded)
	}

	reasons := []string{why}
	if len(named) > 0 {
		reasons = append(reasons, "held: "+strings.Join(named, ", "))
	}
	if excused := claim.DescribeExemptions(res.Claims); excused != "" {
		reasons = append(reasons, "excused: "+excused)
	}
	if len(unchecked) > 0 {
		reasons = append(reasons, "not checked: "+JoinFirstNames(unchecked))
	}
	if len(unclaimed) > 0 {
		reasons = append(reasons, "not claimed: "+JoinFirstNames(unclaimed))
	}
	return reasons
}

// JoinFirstNames joins the first few names, to keep a summary short.
func JoinFirstNames(names []string) string {
	const most = 4
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most-1], ", "), len(names)-most+1)
	}
	return strings.Join(names, ", ")
}

// StoreName returns the name by which a verdict refers to the store of a run.
func StoreName(p harness.Plan) string {
	switch {
	case p.Target == "":
		return "the history"
	case p.Target == harness.ReferenceStoreName && !p.ThirdParty():
		return strings.TrimSpace("the reference store " + p.Terms.Version)
	}
	return strings.TrimSpace(p.Target + " " + p.Terms.Version)
}

// addRefusingNodesReason adds to a result's reasons the damaged nodes that refuse to serve. In a
// valid run, they are named in the headline.
func addRefusingNodesReason(res *harness.Result, h []harness.Op) {
	incidents, _ := crash.Incidents(h) // the checker of crashes reports the error
	hasCrashed := func(n harness.NodeID) bool { return crash.EndedInCrash(incidents, n) }
	isViolation := func(f harness.Finding) bool { return f.Checker == crash.Name && f.Verdict == harness.Invalid }

	switch remark := nodestate.FromHistory(h).DescribeDamagedAndDown(hasCrashed); {
	case remark == "":
	case res.Verdict == harness.Valid:
		res.Reasons[0] += "; " + remark
	case slices.ContainsFunc(res.Findings, isViolation):
		res.Reasons = append(res.Reasons, remark)
	default:
		res.Reasons = append(res.Reasons, remark+", which is allowed")
	}
}
