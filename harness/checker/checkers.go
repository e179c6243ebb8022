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

// Sanity judges every answer by itself: [causality.Sanity].
func Sanity() harness.Checker { return unclaimed(causality.Sanity()) }

// Siblings looks for more siblings than there can be: [causality.Siblings].
func Siblings() harness.Checker { return unclaimed(causality.Siblings()) }

// Recency looks for gets that miss what was acknowledged before: [causality.Recency].
func Recency() harness.Checker { return unclaimed(causality.Recency()) }

// Sessions judges the four guarantees of sessions: [causality.Sessions].
func Sessions() harness.Checker { return unclaimed(causality.Sessions()) }

// Causal judges visibility over all keys at once: [causality.Causal].
func Causal() harness.Checker { return unclaimed(causality.Causal()) }

// MVR judges keys as linearizable multi-value registers: [causality.MVR].
func MVR() harness.Checker { return unclaimed(causality.MVR()) }

// Contexts looks for writes with the context of another key: [causality.Contexts].
func Contexts() harness.Checker { return causality.Contexts() }

// LostWrites looks for acknowledged writes that are gone in the end: [replica.LostWrites].
func LostWrites() harness.Checker { return unclaimed(replica.LostWrites()) }

// Convergence looks for replicas that differ in the end: [replica.Convergence].
func Convergence() harness.Checker { return unclaimed(replica.Convergence()) }

// Copies looks for copies that know less than before: [replica.Copies].
func Copies() harness.Checker { return unclaimed(replica.Copies()) }

// Progress judges whether the store finishes its work after the last fault: [replica.Progress].
func Progress() harness.Checker { return replica.Progress() }

// Audits reports what nodes found wrong with themselves: [replica.Audits].
func Audits() harness.Checker { return unclaimed(replica.Audits()) }

// Elements judges carts by what is in them: [datatype.Elements].
func Elements() harness.Checker { return unclaimed(datatype.Elements()) }

// Counter judges counters that clients keep on siblings: [datatype.SiblingCounter].
func Counter() harness.Checker { return unclaimed(datatype.SiblingCounter()) }

// StoreCounter judges counters that the store keeps: [datatype.StoreCounter].
func StoreCounter() harness.Checker { return datatype.StoreCounter() }

// Set judges sets, in which elements must not get lost: [datatype.Set].
func Set() harness.Checker { return datatype.Set() }

// FreshSet judges linearizable sets: [datatype.FreshSet].
func FreshSet() harness.Checker { return datatype.FreshSet() }

// Contents judges sets of which elements are removed, too: [datatype.Contents].
func Contents(fresh bool) harness.Checker { return datatype.Contents(fresh) }

// ExpiringContents judges sets whose elements remove themselves after a time, by the clocks of the
// nodes: [datatype.ExpiringContents]. If a clock was set wrong, it only measures.
func ExpiringContents(ttl time.Duration) harness.Checker {
	return rightClocks{datatype.ExpiringContents(ttl)}
}

// Episodes reports what a model has found wrong with answers: [datatype.Episodes].
func Episodes() harness.Checker { return datatype.Episodes() }

// List judges linearizable lists: [datatype.List].
func List() harness.Checker { return datatype.List() }

// Register judges linearizable registers with compare-and-set: [register.Register].
func Register() harness.Checker { return register.Register() }

// Linearizable judges registers of unique values by zones and by a search:
// [register.Linearizable].
func Linearizable(b Budget) harness.Checker { return register.Linearizable(b) }

// Zones judges registers of unique values in histories too long to search: [register.Zones].
func Zones() harness.Checker { return register.Zones() }

// Staleness tells how far registers are from linearizable ones: [register.Staleness].
func Staleness() harness.Checker { return unclaimed(register.Staleness()) }

// LastValue judges stores without contexts by what is left in the end: [register.LastValue].
func LastValue() harness.Checker { return register.LastValue() }

// TimedSessions judges sessions of stores without contexts: [register.TimedSessions].
func TimedSessions() harness.Checker { return register.TimedSessions() }

// Availability looks for requests that had to be served: [availability.Availability].
func Availability() harness.Checker { return unclaimed(availability.Availability()) }

// A Budget bounds the search of [Linearizable].
type Budget = register.Budget

// A Search is a question to Porcupine as data, so that another process can answer it.
type Search = register.Search

// A SearchStep is an operation on a register.
type SearchStep = register.SearchStep

// An Answer says whether the operations can be ordered, or why that is not known.
type Answer = register.Answer

// A Searcher answers a search somewhere else: [register.Searcher].
type Searcher = register.Searcher

// WithSearcher has long searches made by s: [register.WithSearcher].
func WithSearcher(ctx context.Context, s Searcher) context.Context {
	return register.WithSearcher(ctx, s)
}

// WithMemory sets the memory of a register's search, in bytes: [register.WithMemory].
func WithMemory(ctx context.Context, bytes int64) context.Context {
	return register.WithMemory(ctx, bytes)
}

// ShareIndex has checkers of siblings share one index of each history: [index.Share].
func ShareIndex(checkers ...harness.Checker) []harness.Checker { return index.Share(checkers...) }

// A Stream judges a history that goes by line by line and is never held as a whole.
type Stream = index.Stream

// NewStream makes a stream for checkers that judge by an index: [index.NewStream].
func NewStream(checkers ...harness.Checker) (*Stream, error) { return index.NewStream(checkers...) }
