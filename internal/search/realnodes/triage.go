package realnodes

import (
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/report/label"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
)

// announce prints a violation that a run has found while it goes on. Its name needs the whole run.
func (h *Hunt) announce(seed uint64, p runner.Progress) {
	if p.Violation == nil {
		return
	}
	symptom := failure.Symptom{Anomaly: *p.Violation}.String()
	h.mu.Lock()
	seen := h.triage.Mentions(symptom)
	h.mu.Unlock()
	if !seen {
		h.Say("  seed %d: %s", seed, p.Note)
	}
}

// judge names the failures of an attempt, and prints those that the hunt has not seen before.
// earlier has the kinds of fault that its nodes had in other runs.
func (h *Hunt) judge(r round, a *attempt, earlier []string) {
	h.mu.Lock()
	before := slices.Clone(h.triage.New)
	failures := h.triage.Sort(failure.Instances(a.Result, earlier))
	h.planner.avoid(h.names())
	h.resumes = h.resumes || slices.ContainsFunc(failures, func(f failure.Failure) bool {
		return h.earlier.Failures[f.Name].Shrinks > 0
	})
	h.mu.Unlock()
	for _, f := range failures {
		lead := label.Lead(f.Anomaly)
		a.failures = append(a.failures, hunt.Group{
			Kind: hunt.Kind{
				End: string(harness.Invalid), Checker: f.Checker, What: f.Kind, Site: f.Site,
				Name: f.Name,
			},
			First: h.example(r, *a), Says: strings.Join(lead, "\n"),
			Unsure: f.Unsure, Beside: f.Beside,
		})
		switch {
		case f.Known:
			h.Say("  seed %d: %s, known", r.Seed, f.Name)
		case slices.Contains(before, f.Name):
			h.Say("  seed %d: %s, again", r.Seed, f.Name)
		default:
			lines := append(lead, "report: "+filepath.Join(a.Dir, report.IndexFile))
			h.Say("  seed %d: %s, new\n    %s", r.Seed, f.Name, strings.Join(lines, "\n    "))
		}
	}
	if slices.ContainsFunc(a.failures, h.isNew) {
		h.fail()
	}
}

// withKnownHang takes a run in which a node still timed out at the end. The checker reports a hang
// only if it can rule out other causes, such as a skewed clock. But a known hang that needs no
// fault is the likeliest, and would otherwise make most hunts unknown.
func (h *Hunt) withKnownHang(res harness.Result) harness.Result {
	i := slices.IndexFunc(res.Findings, func(f harness.Finding) bool {
		return f.Checker == "liveness" && f.Verdict == harness.Unknown
	})
	if i < 0 || nodesFailed(res) || h.known.EntryOf(failure.Name(property.Hang, nil)) == "" {
		return res
	}
	res.Findings = slices.Clone(res.Findings)
	f := &res.Findings[i]
	f.Anomalies = []harness.Anomaly{{Kind: property.Hang, Story: []string{f.Summary}}}
	f.Verdict = harness.Invalid
	res.Verdict = harness.Invalid
	return res
}

// names returns those of all known and new failures. The caller holds the lock.
func (h *Hunt) names() []string { return append(h.known.Names(), h.triage.New...) }

func (h *Hunt) isNew(g hunt.Group) bool { return g.Name != "" && h.known.Failures[g.Name] == "" }

func (h *Hunt) example(r round, a attempt) hunt.Example {
	return hunt.Example{Seed: r.Seed, Repeat: a.Plan.Repeat, Run: h.relative(a.Dir)}
}

// doubts returns why an attempt would be unknown without its failures, since accepting them does
// not accept what else went wrong. Nodes that have crashed or do not serve are explanation enough,
// as is a run that the hunt cut off.
func (a attempt) doubts() []string {
	if a.Verdict == harness.Unknown && !a.Thin && !a.cut {
		return a.Reasons
	}
	if a.Verdict != harness.Invalid || a.interrupted || nodesFailed(a.Result) {
		return nil
	}
	doubts := slices.Clone(a.Doubts)
	if a.Trouble != "" {
		doubts = append(doubts, a.Trouble)
	}
	for _, f := range a.Findings {
		if f.Verdict == harness.Unknown {
			doubts = append(doubts, label.Checker(f.Checker)+": "+f.Summary)
		}
	}
	return doubts
}

// preventedByFailure marks the claims that a run has not checked as ones that it could not check.
// The result still lists them, but a store whose accepted failure ends every run can pass.
func preventedByFailure(claims []harness.ClaimResult) []harness.ClaimResult {
	claims = slices.Clone(claims)
	for i, c := range claims {
		if c.Missed() && c.Checker != "" {
			claims[i].Unexercised = true
			claims[i].Detail = "a node crashed or did not serve"
		}
	}
	return claims
}

// nodesFailed reports whether nodes of a run have crashed, or did not serve.
func nodesFailed(res harness.Result) bool {
	return slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
		return f.Verdict == harness.Invalid && (f.Checker == "crashes" || f.Checker == "liveness")
	})
}
