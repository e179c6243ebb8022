package checker

import (
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/index"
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

// Contexts finds writes that used the context of another key: [causality.Contexts].
func Contexts() harness.Checker { return causality.Contexts() }

// LostWrites finds acknowledged writes that are missing from the final reads: [replica.LostWrites].
func LostWrites() harness.Checker { return withBasicGuarantees(replica.LostWrites()) }

// Convergence finds replicas that differ in the final reads: [replica.Convergence].
func Convergence() harness.Checker { return withBasicGuarantees(replica.Convergence()) }

// Copies finds replicas whose state regressed: [replica.Copies].
func Copies() harness.Checker { return withBasicGuarantees(replica.Copies()) }

// Progress checks that the store finishes its background work after the last fault:
// [replica.Progress].
func Progress() harness.Checker { return replica.Progress() }

// Audits reports the invariant violations that nodes found in themselves: [replica.Audits].
func Audits() harness.Checker { return withBasicGuarantees(replica.Audits()) }

// Elements checks the final contents of carts: [datatype.Elements].
func Elements() harness.Checker { return withBasicGuarantees(datatype.Elements()) }

// Counter checks counters that clients build on siblings: [datatype.SiblingCounter].
func Counter() harness.Checker { return withBasicGuarantees(datatype.SiblingCounter()) }

// StoreCounter checks the store's native counters: [datatype.StoreCounter].
func StoreCounter() harness.Checker { return datatype.StoreCounter() }

// Set checks that sets lose no elements: [datatype.Set].
func Set() harness.Checker { return datatype.Set() }

// FreshSet checks that sets are linearizable: [datatype.FreshSet].
func FreshSet() harness.Checker { return datatype.FreshSet() }

// Contents checks sets with both adds and removes: [datatype.Contents].
func Contents(fresh bool) harness.Checker { return datatype.Contents(fresh) }

// ExpiringContents checks sets whose elements expire by the nodes' clocks:
// [datatype.ExpiringContents]. If a clock was skewed, its anomalies are only measured.
func ExpiringContents(ttl time.Duration) harness.Checker {
	return clockSkewExemptChecker{datatype.ExpiringContents(ttl)}
}

// Episodes reports responses that contradict the model of a model-based test sequence:
// [datatype.Episodes].
func Episodes() harness.Checker { return datatype.Episodes() }

// List checks that lists are linearizable: [datatype.List].
func List() harness.Checker { return datatype.List() }

// Register checks that compare-and-set registers are linearizable: [register.Register].
func Register() harness.Checker { return register.Register() }

// Linearizable checks registers of unique values, by zones and by a search:
// [register.Linearizable].
func Linearizable(b Budget) harness.Checker { return register.Linearizable(b) }

// Zones checks registers of unique values in histories too long to search: [register.Zones].
func Zones() harness.Checker { return register.Zones() }

// Staleness measures how far registers are from being linearizable: [register.Staleness].
func Staleness() harness.Checker { return withBasicGuarantees(register.Staleness()) }

// LastValue checks the final values of stores without contexts: [register.LastValue].
func LastValue() harness.Checker { return register.LastValue() }

// TimedSessions checks the session guarantees of stores without contexts: [register.TimedSessions].
func TimedSessions() harness.Checker { return register.TimedSessions() }

// Availability finds requests that the store should have served but did not:
// [availability.Availability].
func Availability() harness.Checker { return withBasicGuarantees(availability.Availability()) }

// A Budget bounds the search of [Linearizable].
type Budget = register.Budget

// A Search is a serializable query for Porcupine, so that another process can run it.
type Search = register.Search

// A SearchStep is an operation on a register.
type SearchStep = register.SearchStep

// An Answer is the result of a search: whether the operations are linearizable, or why that is
// unknown.
type Answer = register.Answer

// A Searcher runs a search elsewhere, such as in a child process: [register.Searcher].
type Searcher = register.Searcher

// WithSearcher delegates long searches to s: [register.WithSearcher].
func WithSearcher(ctx context.Context, s Searcher) context.Context {
	return register.WithSearcher(ctx, s)
}

// WithMemory limits the memory of a register's search, in bytes: [register.WithMemory].
func WithMemory(ctx context.Context, bytes int64) context.Context {
	return register.WithMemory(ctx, bytes)
}

// ShareIndex makes sibling checkers share one index of each history: [index.Share].
func ShareIndex(checkers ...harness.Checker) []harness.Checker { return index.Share(checkers...) }

// A Stream checks a history line by line, without holding it in memory.
type Stream = index.Stream

// NewStream returns a stream for index-based checkers: [index.NewStream].
func NewStream(checkers ...harness.Checker) (*Stream, error) { return index.NewStream(checkers...) }
