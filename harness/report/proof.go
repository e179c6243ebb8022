package report

import (
	"slices"

	"cartwheel/harness"
)

// proofLogLinesMax limits the log in a proof. The finding below it has the whole log.
const proofLogLinesMax = 8

// A proofView begins the page of a failing run with its first violation.
type proofView struct {
	harness.Anomaly
	Statement string
	Remarks   []string // the checker's further sentences
	Log       []string // what a crashed node has logged
	// ReadsThroughNodes is set if a row is a final read that a node may answer from other replicas.
	ReadsThroughNodes bool
}

// firstViolation returns the anomaly that a report leads with, or nil. It belongs to the finding
// that the headline is about.
func firstViolation(res harness.Result) *harness.Anomaly {
	i := slices.IndexFunc(res.Findings, func(f harness.Finding) bool { return f.Verdict == harness.Invalid })
	if i < 0 || len(res.Findings[i].Anomalies) == 0 {
		return nil
	}
	return &res.Findings[i].Anomalies[0]
}

// newProofView returns nil if the run has no violation.
func (a *analysis) newProofView() *proofView {
	an := firstViolation(a.res)
	if an == nil {
		return nil
	}

	v := &proofView{Anomaly: *an}
	sentences, quoted := splitQuotedLogs(*an)
	v.Log = quoted[:min(len(quoted), proofLogLinesMax)]
	if len(sentences) > 0 {
		v.Statement, v.Remarks = sentences[0], sentences[1:]
	}

	v.ReadsThroughNodes = a.res.Plan.ThirdParty() && slices.ContainsFunc(tableInvocations(*an), func(line int) bool {
		return a.callByLine[line] != nil && isFinalRead(a.callByLine[line].inv)
	})
	return v
}

// tableInvocations returns the lines of the history to which the table of an anomaly links.
func tableInvocations(an harness.Anomaly) (lines []int) {
	if an.Table == nil {
		return nil
	}
	for _, row := range an.Table.Rows {
		if row.Fault == "" {
			lines = append(lines, row.Op)
		}
	}
	return lines
}
