package main

import (
	"cmp"
	"fmt"
	"strings"

	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/rules"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/text/plaintext"
)

// A rulePrinter prints and counts the results of "client check".
type rulePrinter struct {
	*app
	mask          func(string) string
	knownFile     string
	builtInClient bool // the user cannot change the client

	passed, accepted, broken, skipped int
}

// ruleTitleOverrides rewords the rules whose names are exported constants, which must keep their
// values.
var ruleTitleOverrides = map[string]string{
	bridge.Greets: "answers the first line of its input before it connects to the store",
	bridge.Names:  `lists valid function names in "can"`,
	bridge.Words:  "uses only the fields and outcomes of the protocol in its answers",
	bridge.Stays:  "keeps running until its input ends",
	bridge.Ends:   "exits when its input ends",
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
	default:
		p.broken++
		p.print("BROKEN   %s", r.Rule)
		p.printDetail("What happened: %s", r.Problem)
		p.printRemedy(r)
	}

	if r.Transcript != "" {
		p.printDetail("The last requests (>) and the client's answers (<):\n%s", r.Transcript)
	}
}

func (p *rulePrinter) printRemedy(r rules.Result) {
	if p.builtInClient {
		r.Remedy = `read the store's log, and check the settings that "cartwheel targets NAME" lists for the client`
	}
	if r.Failure == "" {
		p.printDetail("What to do: %s", r.Remedy)
		return
	}
	p.printDetail("If the client is the cause: %s", r.Remedy)
	p.printDetail("If the store is the cause, fix the store, or accept this behaviour in %s:\n%s",
		p.knownFile, strings.TrimSpace(failure.FormatKnownEntry(r.Failure)))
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
		return
	}
	p.print("The check passed: the client follows every rule that could be checked.")
}
