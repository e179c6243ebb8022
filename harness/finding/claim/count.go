package claim

import (
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// A claim counts as checked only if at least one in every checkedOneIn cases was not exempt.
const checkedOneIn = 20

// A CaseCounter counts the cases of one claim, such as the writes whose copies were read.
type CaseCounter struct {
	Name             string // see [harness.ClaimResult]
	Singular, Plural string // what a case is: "write", "writes"

	checked, violated int
	exempt            map[string]int
}

// Pass counts a case that could have violated the claim, and did not.
func (c *CaseCounter) Pass() { c.checked++ }

// Violate counts a case that violated the claim.
func (c *CaseCounter) Violate() {
	c.checked++
	c.violated++
}

// Exempt counts a case that could not have violated the claim. The reason follows a number, as in
// "12 that may have expired", and must be the same text for all cases that it applies to.
func (c *CaseCounter) Exempt(reason string) {
	if c.exempt == nil {
		c.exempt = make(map[string]int)
	}
	c.exempt[reason]++
}

// Result returns the result of the claim. advice tells the user what to do if the claim was not
// checked. The caller sets the result's Unexercised field if the run's own flags prevented the
// check.
func (c *CaseCounter) Result(advice string) harness.ClaimResult {
	r := harness.ClaimResult{Name: c.Name, Checked: c.checked, Exempt: c.exempt}
	total := c.total()

	checked := story.Count(c.checked, c.Singular, c.Plural)
	exempt := story.With("; exempt: ", formatExemptions(c.exempt))
	switch {
	case c.violated > 0:
		r.Outcome = harness.ClaimViolated
		r.Detail = fmt.Sprintf("by %d of %s%s", c.violated, checked, exempt)
	case total == 0:
		r.Outcome = harness.ClaimNotChecked
		r.Detail = "there were no " + c.Plural + story.With("; ", advice)
	case c.checked*checkedOneIn < total:
		r.Outcome = harness.ClaimNotChecked
		r.Detail = fmt.Sprintf("%d of %s could be checked%s%s",
			c.checked, story.Count(total, c.Singular, c.Plural), exempt, story.With("; ", advice))
	default:
		r.Outcome = harness.ClaimHeld
		r.Detail = "checked " + checked + exempt
	}
	return r
}

// total returns the number of cases, with the exempt ones.
func (c *CaseCounter) total() int {
	total := c.checked
	for _, n := range c.exempt {
		total += n
	}
	return total
}

// NotChecked returns the result of a claim that the run should have checked, but did not. why gives
// the cause, and tells the user what to do about it.
func NotChecked(name, why string) harness.ClaimResult {
	return harness.ClaimResult{Name: name, Outcome: harness.ClaimNotChecked, Detail: why}
}

// NotExercised returns the result of a claim that the run's own flags do not exercise.
func NotExercised(name, why string) harness.ClaimResult {
	r := NotChecked(name, why)
	r.Unexercised = true
	return r
}

// NotClaimed returns the result of a kind of convergence, for a store that never repairs.
func NotClaimed(name string) harness.ClaimResult {
	r := NotExercised(name, "the store never repairs its replicas, so a fault may leave them different")
	r.Outcome = harness.ClaimNotClaimed
	return r
}
