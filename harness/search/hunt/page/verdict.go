package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
)

func (p huntPage) hasBaseline() bool { return p.Plan.Baseline.Name != "" }

// Label returns the verdict. It is never VALID if a failure has occurred.
func (p huntPage) Label() string {
	switch {
	case p.hasBaseline() && p.Verdict == harness.Invalid:
		return "REGRESSION"
	case p.hasBaseline() && p.Verdict == harness.Valid:
		return "NO REGRESSION"
	case p.Verdict == harness.Valid && len(p.Failures()) > 0:
		return "NO NEW FAILURE"
	}
	word, _ := p.Tally.VerdictText(p.Verdict)
	return word
}

// Headline returns the short sentence that follows the verdict.
func (p huntPage) Headline() string {
	switch {
	case p.Plan.Target == "":
		_, failures := p.Tally.VerdictText(p.Verdict)
		return fmt.Sprintf("%d of %s tried: %d valid, %d unknown, %s in the reference store",
			p.Tally.Seeds, story.Count(p.Plan.Seeds, "seed", "seeds"), p.Tally.Valid, p.Tally.Unknown, failures)
	case p.Verdict == harness.Invalid:
		return p.whyInvalid()
	case p.Verdict == harness.Valid:
		return p.whyValid() + p.openLeadsClause()
	}
	cause, _ := p.whyUnknown()
	return firstLineOf(cause)
}

func firstLineOf(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// whyInvalid begins with the harm of the worst failure, if its checker has counted that.
func (p huntPage) whyInvalid() string {
	failing := slices.DeleteFunc(p.Failures(), func(f namedFailure) bool { return !f.FailsHunt() })
	if len(failing) == 0 {
		return report.FormatCount(p.Tally.Failures, "run", "runs") + " failed"
	}

	name, status, others := failing[0].Name, "new", len(failing)-1
	if p.hasBaseline() {
		status = "new or far more frequent since " + p.Plan.Baseline.Name
	}

	switch harm := p.describeHarm(failing[0].group); {
	case harm != "" && others > 0:
		return fmt.Sprintf("%s (%s); %s %s", harm, name,
			report.FormatCount(others, "other failure is", "other failures are"), status)
	case harm != "":
		return fmt.Sprintf("%s (%s)", harm, name)
	case others > 0:
		return fmt.Sprintf("%s and %s are %s", name, report.FormatCount(others, "other failure", "other failures"),
			status)
	}
	return name + " is " + status
}

// describeHarm says what a failure has done in its worst run, or returns "". For a regression it
// compares the worst replays of one test on both builds.
func (p huntPage) describeHarm(g result.Group) string {
	switch c := g.Comparison; {
	case !p.hasBaseline():
		return g.Harm
	case c.Harm == "":
		return ""
	case c.BaselineSize == 0:
		return c.Harm + ", against none with " + p.Plan.Baseline.Name
	default:
		return fmt.Sprintf("%s, against at most %s with %s", c.Harm, report.GroupDigits(c.BaselineSize),
			p.Plan.Baseline.Name)
	}
}

func (p huntPage) whyValid() string {
	failures := p.Failures()
	if len(failures) == 0 {
		return "no failure of " + p.Plan.Target + " was found in " + report.FormatCount(p.totalRuns(), "run", "runs")
	}

	byStatus, firstTime := map[string]int{}, 0
	for _, f := range failures {
		byStatus[f.Status]++
		if f.FirstTime {
			firstTime++
		}
	}

	var counts []string
	for _, status := range []string{statusUndecided, statusInBaseline, statusKnown} {
		if n := byStatus[status]; n > 0 {
			counts = append(counts, fmt.Sprint(n, " ", status))
		}
	}

	text := fmt.Sprintf("%s has %s (%s)", p.Plan.Target,
		report.FormatCount(len(failures), "failure", "failures"), strings.Join(counts, ", "))
	if firstTime > 0 {
		text += "; " + report.FormatCount(firstTime, "was", "were") + " found for the first time"
	}
	return text
}

// whyUnknown returns the main reason why a hunt is inconclusive, and what to do about it.
func (p huntPage) whyUnknown() (cause, next string) {
	longer := "hunt again with a larger --budget, more --seeds or a longer --time"
	if p.Plan.Target == "" {
		longer = "hunt again with more --seeds or a longer --time"
	}
	unknown := slices.IndexFunc(p.Groups, func(g result.Group) bool { return g.End == string(harness.Unknown) })
	missed := slices.IndexFunc(p.Claims(), harness.ClaimResult.Missed)
	failures := p.Failures()

	switch {
	case len(failures) > 0 && failures[0].Status == statusSuspected:
		return failures[0].group.Suspicion(),
			"read that failure's report, or hunt again with a longer --overtime, and --deadline if it has one"
	case p.HasOnlyPresumedFailures():
		return "a possible failure (" + failures[0].Name + ") depends on what an answer of the store means",
			"look up in the store's source or manual what that answer means, and follow the failure's advice"
	case p.BaselineProblem != "" && p.Plan.LastGood != nil:
		return p.BaselineProblem, "hunt once with --last-good COMMIT, which names a commit that has passed, or with " +
			`--last-good HEAD to accept all present failures; for a job, see "Run in CI" in the manual`
	case p.BaselineProblem != "":
		return p.BaselineProblem, "give --baseline a version of the store that builds and starts"
	case p.Done < p.Plan.Parts:
		return "the hunt did not finish", "fix the error that stopped it, if any; the same command then resumes the hunt"
	case unknown >= 0:
		g := p.Groups[unknown]
		next = "repeat that run alone" + story.With(": ", g.First.Repeat)
		if g.First.Run != "" {
			next = "read that run's report, which has the nodes' logs: " + p.reportPath(g.First.Run)
		}
		// Every checker of every workload may add a reason. The run's own entry lists them all.
		firstReason, _, _ := strings.Cut(strings.TrimPrefix(g.Problem, "UNKNOWN: "), "; ")
		return fmt.Sprintf("the run of seed %d could not be checked: %s",
			g.First.Seed, cmp.Or(firstReason, g.What)), next
	case missed >= 0:
		return fmt.Sprintf("no run could check the claim %q",
			label.Claim(p.Claims()[missed])), `fix what the line "not checked in any run" reports, or ` + longer
	case len(p.Problems) == 0:
		return "no run completed all its checks", longer
	case len(p.Tally.MissingEvents(result.Rules{SeedsPerEventMin: p.Plan.SeedsPerEventMin})) > 0:
		return p.Problems[0], longer
	case p.NoFaultVerified && len(p.Problems) == 1:
		return p.Problems[0], "read in a run's report why its faults were not verified, or choose other faults"
	}
	return p.Problems[0], "fix that problem, and run the hunt again"
}

// Next returns the next step after an inconclusive hunt, or "" after any other.
func (p huntPage) Next() string {
	if p.Verdict != harness.Unknown {
		return ""
	}
	cause, next := p.whyUnknown()
	if p.Plan.Target == "" { // the headline of a simulation has only counts
		return firstLineOf(cause) + "; " + next
	}
	return next
}

// totalRuns returns the number of runs, including control runs and replays.
func (p huntPage) totalRuns() int { return p.Tally.Seeds + p.Tally.Extra }

// Scope returns lines that say how much a hunt on real nodes has tested, and against which baseline.
func (p huntPage) Scope() []string {
	if p.Plan.Target != "" && p.Verdict == harness.Valid { // a pass is worth only as much as was tried
		return slices.Concat(p.briefScope(), p.untestedLines(), p.gapLines())
	}
	return p.briefScope()
}

// briefScope is [huntPage.Scope] without what was not tried. Its first line has the harm of the
// main failure, if the headline lacks it.
func (p huntPage) briefScope() (lines []string) {
	if p.Plan.Target == "" {
		return nil
	}
	if urgent := p.UrgentFailures(); len(urgent) > 0 && urgent[0].group.Harm != "" && p.describeHarm(urgent[0].group) == "" {
		lines = append(lines, "In the worst run with "+urgent[0].Name+": "+urgent[0].group.Harm+".")
	}
	if b := p.Plan.Baseline; b.SamePrograms {
		lines = append(lines, "Warning: the code has changed since "+b.Name+", but the nodes of both builds "+
			"run the same programs. If the change affects the store, one build was not made from its own "+
			"code, and this hunt cannot show a regression.")
	}

	lines = append(lines, p.runCounts())
	switch b := p.Plan.Baseline; {
	case b.First:
		lines = append(lines, "There was no baseline yet, so no failure counts as a regression.")
	case b.Identical:
		lines = append(lines,
			"This build is identical to the baseline, "+b.Name+", so no failure had to be replayed.")
	case p.hasBaseline() && p.BaselineProblem == "":
		lines = append(lines, "The baseline is "+b.Name+". Only a regression fails the hunt.")
	}

	return append(lines, p.lastGoodCommitLines()...)
}

// lastGoodCommitLines says which commit is the last good one after the hunt, and why.
func (p huntPage) lastGoodCommitLines() (lines []string) {
	status, baseline := p.Plan.LastGood, p.Plan.Baseline
	if status == nil || baseline.Commit == "" && !baseline.First {
		return nil
	}

	if status.Lost != "" {
		lines = append(lines, fmt.Sprintf("The last good commit %.7s no longer exists, so the older %s took its place.",
			status.Lost, baseline.Name))
	}

	switch why := p.WhyLastGoodStays(); {
	case why == "":
		return append(lines, fmt.Sprintf("last-good is now commit %.7s.", status.Head))
	case baseline.First:
		return append(lines, "There is still no last-good, because "+why+".")
	default:
		return append(lines, "last-good stays at "+baseline.Name+", because "+why+".")
	}
}

// runCounts counts the verdicts only for the search. The others are mostly replays, which are meant to
// pass on one build and to fail on the other.
func (p huntPage) runCounts() string {
	t := p.Tally
	var verdicts []string
	add := func(n int, what string) {
		if n > 0 {
			verdicts = append(verdicts, fmt.Sprint(n, " ", what))
		}
	}

	add(t.Valid, "valid")
	add(t.Seeds-t.Valid-t.Known-t.Unknown-t.EndedEarly, "failed")
	add(t.Known, "with known failures")
	add(t.Unknown-t.LackingCoverage, "unknown")
	add(t.LackingCoverage, "only partly checked")
	add(t.EndedEarly, "cut off")

	text := fmt.Sprintf("%s, %s in %v: %d of the search",
		p.Plan.Target, story.Count(p.totalRuns(), "run", "runs"), p.Took.Round(time.Second), t.Seeds)
	if len(verdicts) > 0 {
		text += " (" + strings.Join(verdicts, ", ") + ")"
	}
	if t.Extra > 0 {
		text += ", and " + report.FormatCount(t.Extra, "control run or replay", "control runs or replays")
	}
	return text
}

// Warnings returns what a reader must know before trusting the verdict, apart from the headline.
func (p huntPage) Warnings() []string { return p.warningsWith(p.uncheckedClaims(true)...) }

func (p huntPage) warningsWith(uncheckedClaims ...string) []string {
	warnings := slices.Concat(p.Problems, uncheckedClaims)
	for _, g := range p.Groups {
		if text := p.failureSizeWarning(g); text != "" {
			warnings = append(warnings, "warning: "+g.Name+": "+text)
		}
	}
	headline := p.Headline()
	return slices.DeleteFunc(warnings, func(text string) bool { return text == headline })
}

// Claims returns the result of each claim over all runs. It omits the features that only failed
// runs have used: those features were checked, and the claims of their checkers have the results.
func (p huntPage) Claims() []harness.ClaimResult {
	return slices.DeleteFunc(p.Tally.ClaimResults(), func(c harness.ClaimResult) bool {
		// A claim keeps the reason of only one run, which may not have had the claim's workload.
		ranAndFailed := func(r property.Requirement) bool {
			return r.Claim == c.Name && p.Tally.Tried[result.WorkloadRowName(r.Workload)].Invalid > 0
		}
		return c.Unexercised && slices.ContainsFunc(property.WorkloadRequirements(), ranAndFailed)
	})
}

// uncheckedClaims returns a line for each reason why claims were not checked in any run. missed
// selects the claims that the hunt should have checked, and otherwise those that it could not
// check.
func (p huntPage) uncheckedClaims(missed bool) (lines []string) {
	var reasons []string
	claims := map[string][]string{} // by reason
	for _, c := range p.Claims() {
		if c.Outcome == harness.ClaimNotClaimed && !missed {
			lines = append(lines, "not claimed: "+label.Claim(c))
		}
		if c.Outcome != harness.ClaimNotChecked || c.Missed() != missed {
			continue
		}
		if claims[c.Detail] == nil {
			reasons = append(reasons, c.Detail)
		}
		claims[c.Detail] = append(claims[c.Detail], label.Claim(c))
	}

	for _, why := range reasons {
		lines = append(lines, "not checked in any run: "+strings.Join(claims[why], ", ")+": "+why)
	}
	return lines
}
