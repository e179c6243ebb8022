package claim

import (
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/finding/exemption"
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

// Exempt counts a case that could not have violated the claim.
func (c *CaseCounter) Exempt(id exemption.ID) {
	if c.exempt == nil {
		c.exempt = make(map[string]int)
	}
	c.exempt[string(id)]++
}

// Result returns the result of the claim. advice tells the user what to do if the claim was not
// checked.
func (c *CaseCounter) Result(advice string) harness.ClaimResult {
	r := harness.ClaimResult{Name: c.Name, Checked: c.checked, Exempt: c.exempt}
	total := c.checked + countExempt(c.exempt)

	checked := story.Count(c.checked, c.Singular, c.Plural)
	exempt := story.With("; exempt: ", formatExemptions(c.exempt))
	switch {
	case c.violated > 0:
		r.Outcome = harness.ClaimViolated
		r.Detail = fmt.Sprintf("by %d of %s%s", c.violated, checked, exempt)
	case total == 0:
		r.Outcome = harness.ClaimNotChecked
		r.Detail = "there were no " + c.Plural + story.With("; ", advice)
	case !HasEnoughCases(c.checked, c.exempt):
		r.Outcome = harness.ClaimNotChecked
		r.Detail = fmt.Sprintf("%d of %s could be checked%s%s",
			c.checked, story.Count(total, c.Singular, c.Plural), exempt, story.With("; ", advice))
	default:
		r.Outcome = harness.ClaimHeld
		r.Detail = "checked " + checked + exempt
	}
	return r
}

// HasEnoughCases reports whether a claim without a violation has held.
func HasEnoughCases(checked int, exempt map[string]int) bool {
	return checked > 0 && checked*checkedOneIn >= checked+countExempt(exempt)
}

// NotChecked returns the result of a claim for which the run had no case.
func NotChecked(name, why string) harness.ClaimResult {
	return harness.ClaimResult{Name: name, Outcome: harness.ClaimNotChecked, Detail: why}
}

// PartlyChecked turns a result that has held into one whose cases were not of every sort.
func PartlyChecked(held harness.ClaimResult, why string) harness.ClaimResult {
	held.Outcome, held.Detail = harness.ClaimNotChecked, why
	return held
}

// Undecided returns the result of a claim that the store may have violated, or whose check has not
// worked. why gives the cause, and tells the user what to do about it.
func Undecided(name, why string) harness.ClaimResult {
	r := NotChecked(name, why)
	r.Undecided = true
	return r
}

// NotExercised returns the result of something that is no claim of the store, and that the run has not
// tested, such as a form of keys. Checkers do not use it.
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
