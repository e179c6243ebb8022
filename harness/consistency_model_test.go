package harness

import (
	"strings"
	"testing"
)

func TestParsePromiseAcceptsEllesNames(t *testing.T) {
	for name, want := range map[string]ConsistencyModel{
		":serializable": Serializable, "conflict-serializable": Serializable, "PL-3": Serializable,
		"strong-serializable": StrictSerializable, ":PL-SS": StrictSerializable,
		"PL-SI": SnapshotIsolation, "PL-2.99": "repeatable-read", "PL-2": ReadCommitted,
		"PL-1": "read-uncommitted", "strong-PL-1": "strong-read-uncommitted",
		"strong-PL-2": "strong-read-committed", ":linearizable": Linearizable,
		"strong-session-PL-1": "strong-session-read-uncommitted",
		"strong-session-PL-2": "strong-session-read-committed",
	} {
		if got, err := ParseConsistencyModel(name); got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %s", name, got, err, want)
		}
	}
	for name, want := range map[string]string{
		":cursor-stability": "cannot check Elle's", "PL-2+": "cannot check Elle's",
		"serialisable": "unknown consistency model", "": "unknown consistency model",
	} {
		if _, err := ParseConsistencyModel(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", name, err, want)
		}
	}
}
