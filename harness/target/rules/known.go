package rules

import (
	"cmp"

	"cartwheel/harness/verdict/failure"
)

// The kinds of deviations that only this package reports. Runs avoid the keys and the values that a
// single node changes.
const (
	changedKey   = "changed-key"
	changedValue = "changed-value"
)

// A storeDeviation is a broken rule whose cause may be the store, and not the client.
type storeDeviation struct {
	error
	knownFailureName string // its name in a list of known failures
}

func (d storeDeviation) Unwrap() error { return d.error }

// excuseIfKnown marks an error as a deviation with this kind of anomaly. If the anomaly is a known
// failure of the store, it notes the deviation and returns nil, so that the check goes on.
func (t *clientTester) excuseIfKnown(anomaly string, err error) error {
	name := failure.Name(anomaly, nil)
	known := cmp.Or(t.claims.Known, &failure.Known{})
	for _, entry := range known.Names() {
		if s := failure.Parse(entry); s.Symptom == anomaly && len(s.Kinds) == 0 {
			t.knownFailure = cmp.Or(t.knownFailure, &Result{
				OK: true, Problem: problemText(err), Failure: entry,
				Accepted: known.Failures[known.EntryOf(entry)],
			})
			return nil
		}
	}
	return storeDeviation{err, name}
}
