package main

import (
	"cmp"
	"fmt"
	"strings"

	"cartwheel/harness/bridge"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/target/rules"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// A rulePrinter prints and counts the results of "client check".
type rulePrinter struct {
	*app
	mask       func(string) string
	knownFile  string
	builtIn    *rules.BuiltIn // nil for a client program
	firstCause rules.Cause

	passed, accepted, broken, skipped int
}

// ruleTitleOverrides rewords the rules whose names are exported constants, which must keep their
// values.
var ruleTitleOverrides = map[string]string{
	bridge.RuleGreetsFirst:    "answers the first line of its input before it connects to the store",
	bridge.RuleKnownFunctions: `lists valid function names in "can"`,
	bridge.RuleResponseFormat: "uses only the fields and outcomes of the protocol in its answers",
	bridge.RuleRunsUntilEOF:   "keeps running until its input ends",
	bridge.RuleExitsAtEOF:     "exits when its input ends",
}

func (p *rulePrinter) printResult(r rules.Result) {
	r.Rule = cmp.Or(ruleTitleOverrides[r.Rule], r.Rule)
	switch {
	case r.Skipped:
		p.skipped++
		p.print("skipped  %s", r.Rule)
		p.printDetail("%s", r.Problem)
	case r.Accepted != "":
		p.accepted++
		p.print("accepted %s", r.Rule)
		p.printDetail("What happened: %s", r.Problem)
		p.printDetail("This is the store's known failure %q: %s", r.Failure, r.Accepted)
	case r.OK:
		p.passed++
		p.print("ok       %s", r.Rule)
	case r.Repeats:
		p.broken++
		p.print("BROKEN   %s (for a reason above)", r.Rule)
		return
	default:
		p.broken++
		p.firstCause = cmp.Or(p.firstCause, r.Cause)
		p.print("BROKEN   %s", r.Rule)
		p.printDetail("What happened: %s", r.Problem)
		p.printRemedy(r)
	}

	if r.Transcript != "" {
		p.printDetail("The last requests (>) and the client's answers (<):\n%s", r.Transcript)
	}
}

func (p *rulePrinter) printRemedy(r rules.Result) {
	switch {
	case r.Cause == rules.CauseCluster, r.Cause == rules.CauseStore, r.Cause == rules.CauseDescriptionOrStore:
	case r.Cause == rules.CauseClusterOrStore:
		r.Remedy = "look in the nodes' logs for whether they reach each other"
	case p.builtIn != nil && p.builtIn.Described:
		r.Remedy = `compare the field "api" of the target file with the store's answers: see docs/reference/API.md`
	case p.builtIn != nil:
		r.Remedy = `read the store's log, and check the settings that "cartwheel targets NAME" lists for the client. ` +
			`If the store lacks this function, list the others in the field "functions" of the target file`
	}

	entry := strings.TrimSpace(failure.FormatKnownEntry(r.Failure))
	switch {
	case r.Failure == "":
		p.printDetail("What to do: %s", r.Remedy)
	case r.Cause == rules.CauseStore:
		p.printDetail("What to do: %s, or accept this behaviour in %s:\n%s", r.Remedy, p.knownFile, entry)
	default:
		client := "client"
		if p.builtIn != nil && p.builtIn.Described {
			client = "target file"
		}
		p.printDetail("If the %s is the cause: %s", client, r.Remedy)
		p.printDetail("If the store is the cause, fix the store, or accept this behaviour in %s:\n%s",
			p.knownFile, entry)
	}
}

// printDetail prints indented lines below a rule.
func (p *rulePrinter) printDetail(format string, args ...any) {
	const margin = "           "
	p.print("%s%s", margin, plaintext.EscapeAndIndent(p.mask(fmt.Sprintf(format, args...)), margin+"  "))
}

func (p *rulePrinter) printSummary() {
	counts := fmt.Sprintf("%d passed, %d broken, %d skipped", p.passed, p.broken, p.skipped)
	if p.accepted > 0 {
		counts += fmt.Sprintf(", %d accepted", p.accepted)
	}
	p.print("\n%s", counts)
	if p.broken > 0 {
		p.print("The check failed: %s broken. Begin with the first one, because later rules\n"+
			"depend on earlier ones, and then run this command again.", story.Count(p.broken, "rule is", "rules are"))
		p.print("The cause of the first one is %s.", p.firstCause)
		return
	}
	p.print("The check passed: the client follows every rule that could be checked.")
}
