package property

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
)

var (
	_ optional.IndexSharer = Check{}
	_ optional.Wrapper     = Check{}
)

// A Property is one guarantee of a consistency model. Its text appears in verdicts.
type Property string

// Properties.
const (
	// Linearizability: every operation takes effect at one instant between its call and its answer.
	Linearizability Property = "linearizability"
	// NoPhantoms: a read shows only what was written before it ended, and shows it once.
	NoPhantoms Property = "no phantom values"
	// NoLostWrites: an acknowledged write remains until a later write replaces it.
	NoLostWrites Property = "no lost writes"
	// NoLostKeys: a key with an acknowledged write ends up with one of its writes. A set, list or
	// counter keeps all its adds, see [AllowsAnyWinner].
	NoLostKeys Property = "no lost keys"
	// Convergence: all nodes eventually return the same value.
	Convergence Property = "convergence"
	// ReadYourWrites: a client's reads reflect its own acknowledged writes.
	ReadYourWrites Property = "read-your-writes"
	// MonotonicReads: a client's reads reflect what it has read before.
	MonotonicReads Property = "monotonic reads"
	// NoStaleReads: a read shows every write that was acknowledged before it began, or one that may
	// have replaced it.
	NoStaleReads Property = "no stale reads"
	// NoStaleReadsInZone is [NoStaleReads] for reads and writes through the nodes of one zone. It
	// is a claim of its own, and is not part of any model.
	NoStaleReadsInZone Property = "no stale reads within a zone"
	// ExactSiblings: siblings are concurrent, and there are no more siblings than there were
	// concurrent writers.
	ExactSiblings Property = "no false siblings"
)

// OfModel returns the properties of a consistency model, or nothing for an unknown one.
func OfModel(model harness.ConsistencyModel) []Property {
	if slices.Contains(isolation.Models(), model) {
		return []Property{Property(isolation.Title(model))}
	}
	if model.HasQuorum() {
		return append(OfModel(model.Base()), NoStaleReads)
	}
	return map[harness.ConsistencyModel][]Property{
		harness.Linearizable:  {Linearizability},
		harness.SessionOrder:  {NoPhantoms, NoLostWrites, Convergence, ReadYourWrites, MonotonicReads},
		harness.SiblingsKept:  {NoPhantoms, NoLostWrites, Convergence, ExactSiblings},
		harness.EventuallyOne: {NoPhantoms, NoLostWrites, Convergence},
		harness.LastWriteWins: {NoPhantoms, NoLostKeys, Convergence},
	}[model]
}

// AllowsAnyWinner reports whether a key of a data type may end up with any one of its writes. That
// is so under last-write-wins, but only for writes that replace a value: clocks explain no lost
// add.
func AllowsAnyWinner(t harness.Terms, data Type) bool {
	return t.Model.Base() == harness.LastWriteWins && (data == Register || t.Rewrites)
}

// A Check is a checker with the properties that it verifies. Its findings name these properties.
type Check struct {
	harness.Checker
	Properties []Property

	terms harness.Terms // set by [ChecksForModel]
}

// WithProperties declares which properties a checker verifies.
func WithProperties(c harness.Checker, properties ...Property) Check {
	return Check{Checker: c, Properties: properties}
}

// ChecksForModel returns the checks that belong to a store's model. It fails if they leave one of the
// model's properties unchecked. Convergence comes last, so that any other violation is the headline.
func ChecksForModel(terms harness.Terms, offered []Check) ([]harness.Checker, error) {
	wanted := OfModel(terms.Model)
	missing := slices.Clone(wanted)
	var selected, last []harness.Checker
	for _, c := range offered {
		beyond := func(p Property) bool { return !slices.Contains(wanted, p) }
		if slices.ContainsFunc(c.Properties, beyond) {
			continue
		}

		if c.terms = terms; slices.Contains(c.Properties, Convergence) {
			last = append(last, c)
		} else {
			selected = append(selected, c)
		}
		missing = slices.DeleteFunc(missing, func(p Property) bool {
			return slices.Contains(c.Properties, p)
		})
	}

	if len(missing) > 0 {
		return nil, fmt.Errorf("cannot check %s, which the consistency model %s includes", missing[0], terms.Model)
	}
	return append(selected, last...), nil
}

// Check runs the checker.
func (c Check) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

// CheckBatches implements [batch.Checker].
func (c Check) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	f := batch.Check(ctx, c.Checker, h)
	if slices.Equal(c.Properties, []Property{Convergence}) {
		f = doubtLateConvergence(f, h.Outline())
	} else {
		f = allowForUnreadReplicas(ctx, c.terms, c.WithOwnIndex(), h, f)
	}

	for _, p := range c.Properties {
		name := string(p)
		if p == Convergence {
			name = finalstate.ClaimName(c.terms.Repair != harness.RepairNever)
		}
		f.Properties = append(f.Properties, name)
	}
	if f.Verdict == harness.Invalid && !slices.Contains(c.Properties, Linearizability) {
		return allowForSlowConvergence(f, h, c.terms.Repair)
	}
	return f
}

// WithOwnIndex returns the checker to use when minimizing a counterexample. That checker shares no
// index with other checkers, and ignores how long the run waited for convergence.
func (c Check) WithOwnIndex() harness.Checker {
	if shared, ok := c.Checker.(optional.IndexSharer); ok {
		return shared.WithOwnIndex()
	}
	return c.Checker
}

// Rewrap implements [optional.Wrapper].
func (c Check) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	c.Checker = change(c.Checker)
	return c
}
