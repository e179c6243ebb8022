// Package anomaly has moved to cartwheel/harness/lab/anomaly.
//
// Deprecated: use cartwheel/harness/lab/anomaly.
package anomaly

import (
	"cartwheel/harness/lab/anomaly"
)

type (
	Band     = anomaly.Band
	Figures  = anomaly.Figures
	Outcome  = anomaly.Outcome
	Scenario = anomaly.Scenario
)

// Catalogue is anomaly.Catalogue.
func Catalogue() []anomaly.Scenario {
	return anomaly.Catalogue()
}
