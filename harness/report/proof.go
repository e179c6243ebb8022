package report

import (
	"context"
	"html/template"
	"os"
	"path"
	"path/filepath"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/legacy"
)

// proofLogLinesMax limits the log in a proof. The finding below it has the whole log.
const proofLogLinesMax = 8

// proofHistoryBytesMax limits the history that [LoadProof] reads. A hunt's page shows many runs, and
// must be written before the hunt's deadline.
const proofHistoryBytesMax = 16 << 20

// A Proof is the data of the template "violation". It begins the page of a failing run, and shows
// each failure on the page of a hunt.
type Proof struct {
	evidenceView
	Statement string
	Remarks   []string // the checker's further sentences
	Log       []string // what a crashed node has logged
	// ReadsThroughNodes is set if a row is a final read that a node may answer from other replicas.
	ReadsThroughNodes bool
	Lanes             template.HTML // empty on the run's own page, where the finding has the diagram
}

// An evidenceView is the data of the template "evidence".
type evidenceView struct {
	harness.Anomaly
	Link    string // the run's page, or "" on that page itself
	HasPage bool
}

// NewProof shows an anomaly whose run has not been kept.
func NewProof(an harness.Anomaly) *Proof {
	v := &Proof{Anomaly: an}
	sentences, quoted := splitQuotedLogs(an)
	v.Log = quoted[:min(len(quoted), proofLogLinesMax)]
	if len(sentences) > 0 {
		v.Statement, v.Remarks = sentences[0], sentences[1:]
	}
	return v
}

// LoadProof shows the first matching anomaly of a stored run, for a page in the folder base. run is
// the run's folder, relative to base. It returns nil if the run cannot be read, or has no such
// anomaly.
func LoadProof(base, run string, matches func(harness.Anomaly) bool) *Proof {
	dir := filepath.Join(base, filepath.FromSlash(run))
	data, _ := os.ReadFile(filepath.Join(dir, "verdict.json")) // then decoding fails
	res, err := legacy.DecodeResult(data)
	if err != nil {
		return nil
	}

	h, file := batch.Of(nil), filepath.Join(dir, historyFile)
	if info, err := os.Stat(file); err == nil && info.Size() <= proofHistoryBytesMax {
		if whole, _, err := batch.ReadFile(context.Background(), file); err == nil {
			defer whole.Close()
			h = whole
		}
	}

	for _, f := range res.Findings {
		if i := slices.IndexFunc(f.Anomalies, matches); i >= 0 {
			a := newAnalysis(res, h)
			a.link = "./" + path.Join(run, IndexFile)
			v := a.newProof(&f.Anomalies[i])
			v.Lanes = a.drawLaneDiagram(v.Anomaly)
			return v
		}
	}
	return nil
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

// newProof returns nil for a nil anomaly.
func (a *analysis) newProof(an *harness.Anomaly) *Proof {
	if an == nil {
		return nil
	}

	v := NewProof(*an)
	v.Link, v.HasPage = a.link, true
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
