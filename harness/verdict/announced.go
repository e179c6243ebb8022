package verdict

import (
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/history/batch"
)

// Announced has the violations that were certain before the run had ended. They stand even
// if the run is stopped, or its last check does not finish. It is safe for concurrent use.
type Announced struct {
	mu       sync.Mutex
	findings []harness.Finding // the first of each checker
	times    []time.Time       // when each was added
}

// Add keeps some anomalies of an invalid finding, if they are the checker's first.
func (s *Announced) Add(f harness.Finding, certain []harness.Anomaly) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(certain) == 0 || indexOfChecker(s.findings, f.Checker) >= 0 {
		return
	}

	counts := make(map[string]int)
	for _, a := range certain {
		counts[a.Kind] = f.Counts[a.Kind]
	}
	if len(counts) < len(f.Counts) { // the summary includes mere suspicions
		f.Summary = label.Statement(certain[0])
	}

	f.Anomalies, f.Counts = certain, counts
	s.findings, s.times = append(s.findings, f), append(s.times, time.Now())
}

// WithdrawSince forgets the findings that were added at or after a time.
func (s *Announced) WithdrawSince(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier, _ := slices.BinarySearchFunc(s.times, t, time.Time.Compare)
	s.findings, s.times = s.findings[:earlier], s.times[:earlier]
}

// All may be called on nil.
func (s *Announced) All() []harness.Finding {
	if s == nil {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.findings)
}

func indexOfChecker(findings []harness.Finding, checker string) int {
	return slices.IndexFunc(findings, func(f harness.Finding) bool { return f.Checker == checker })
}

// KeepAnnounced puts announced findings in the place of those that are undecided, unless they may
// follow from what the run has broken.
func (a *Assessment) KeepAnnounced(announced []harness.Finding, h *batch.History) {
	for _, f := range announced {
		i := indexOfChecker(a.Findings, f.Checker)
		if i < 0 || a.Findings[i].Verdict != harness.Unknown {
			continue
		}

		kept := []harness.Finding{f}
		if excuseBreakages(kept, a.breakages, h); kept[0].Verdict == harness.Invalid {
			a.explainFindings(kept, h)
			a.Findings[i] = kept[0]
			a.Claims = a.collectClaims(h)
		}
	}
}
