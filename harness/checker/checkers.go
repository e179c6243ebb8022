package checker

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
)

// Sanity checks each response in isolation: [causality.Sanity].
func Sanity() harness.Checker { return withBasicGuarantees(causality.Sanity()) }

// Siblings finds reads with more siblings than are possible: [causality.Siblings].
func Siblings() harness.Checker { return withBasicGuarantees(causality.Siblings()) }

// Recency finds stale reads, which miss an earlier acknowledged write: [causality.Recency].
func Recency() harness.Checker { return withBasicGuarantees(causality.Recency()) }

// Sessions checks the four session guarantees: [causality.Sessions].
func Sessions() harness.Checker { return withBasicGuarantees(causality.Sessions()) }

// Causal checks causal consistency across all keys: [causality.Causal].
func Causal() harness.Checker { return withBasicGuarantees(causality.Causal()) }

// MVR checks that keys are linearizable multi-value registers: [causality.MVR].
func MVR() harness.Checker { return withBasicGuarantees(causality.MVR()) }

// LostWrites finds acknowledged writes that are missing from the final reads: [replica.LostWrites].
func LostWrites() harness.Checker { return withBasicGuarantees(replica.LostWrites()) }

// Convergence finds replicas that differ in the final reads: [replica.Convergence].
func Convergence() harness.Checker { return withBasicGuarantees(replica.Convergence()) }

// Copies finds replicas whose state regressed: [replica.Copies].
func Copies() harness.Checker { return withBasicGuarantees(replica.Copies()) }

// Audits reports the invariant violations that nodes found in themselves: [replica.Audits].
func Audits() harness.Checker { return withBasicGuarantees(replica.Audits()) }

// Elements checks the final contents of carts: [datatype.Elements].
func Elements() harness.Checker { return withBasicGuarantees(datatype.Elements()) }

// Counter checks counters that clients build on siblings: [datatype.SiblingCounter].
func Counter() harness.Checker { return withBasicGuarantees(datatype.SiblingCounter()) }

// ExpiringContents checks sets whose elements expire by the nodes' clocks:
// [datatype.ExpiringContents]. It exempts the keys that were in use after a clock was skewed.
func ExpiringContents(ttl time.Duration) harness.Checker {
	return exceptAfterClockSkew(datatype.ExpiringContents(ttl))
}

// Staleness measures how far registers are from being linearizable: [register.Staleness].
func Staleness() harness.Checker { return withBasicGuarantees(register.Staleness()) }

// Availability finds requests that the store should have served but did not:
// [availability.Availability].
func Availability() harness.Checker { return withBasicGuarantees(availability.Availability()) }
