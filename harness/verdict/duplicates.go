package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
)

// markDuplicates sets [harness.Anomaly.Duplicate]. If all examples of a kind are duplicates, but
// some other key's violation is none, that becomes a further example. Otherwise a known failure
// would hide it.
func markDuplicates(findings []harness.Finding) {
	type kindOfKey struct{ kind, key string }
	violated := make(map[kindOfKey]bool)
	for _, f := range findings {
		for _, a := range f.Anomalies {
			for _, one := range append([]harness.Anomaly{a}, a.ByKey...) {
				violated[kindOfKey{one.Kind, one.Key}] = true
			}
		}
	}

	isOwnViolation := func(a harness.Anomaly) bool {
		return !slices.ContainsFunc(anomalykind.Of(a.Kind).Causes, func(cause string) bool {
			return a.Key != "" && violated[kindOfKey{cause, a.Key}]
		})
	}

	for i, f := range findings {
		var examples []harness.Anomaly
		for _, a := range f.Anomalies {
			isOwnExample := func(other harness.Anomaly) bool { return other.Kind == a.Kind && isOwnViolation(other) }
			own := slices.IndexFunc(a.ByKey, isOwnViolation)
			if own >= 0 && !slices.ContainsFunc(f.Anomalies, isOwnExample) {
				examples = append(examples, a.ByKey[own])
			}

			a.ByKey, a.Duplicate = nil, !isOwnViolation(a)
			examples = append(examples, a)
		}
		findings[i].Anomalies = examples
	}
}
