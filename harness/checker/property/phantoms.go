package property

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sort"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

// PhantomsChecker checks [NoPhantoms] for every read, including the final ones. If doubles is set,
// a write of unknown outcome may have been applied twice.
func PhantomsChecker(t Type, doubles bool) harness.Checker {
	return newPerKeyChecker("sanity", t, newPhantomCheck(t, doubles).check)
}

// WithPhantomCheck wraps a checker of registers. If that checker finds a violation, the wrapper
// also reports the reads of values that nobody wrote, or whose write had failed. These then have
// their own kinds of anomaly, so a lost write that is listed as a known failure cannot hide them.
func WithPhantomCheck(c harness.Checker) harness.Checker {
	p := newPhantomCheck(Register, false)
	p.onlyUnwrittenOrFailed = true
	phantoms := newPerKeyChecker("", Register, p.check)
	return batch.Wrap(c, func(ctx context.Context, c harness.Checker, h *batch.History) harness.Finding {
		f := batch.Check(ctx, c, h)
		if f.Verdict != harness.Invalid {
			return f
		}
		return withViolations(f, batch.Check(ctx, phantoms, h))
	})
}

func newPhantomCheck(t Type, doubles bool) phantomCheck {
	p := phantomCheck{
		mayApplyTwice: doubles, unwritten: datatype.PhantomElement, failed: datatype.PhantomElement,
		future: datatype.FutureElement, duplicated: datatype.TwiceElement,
	}
	if t == Register {
		p.unwritten, p.failed = causality.Phantom, causality.FailedVisible
		p.future, p.duplicated = causality.Future, causality.DuplicateSibling
	}
	return p
}

type phantomCheck struct {
	mayApplyTwice, onlyUnwrittenOrFailed  bool
	unwritten, failed, future, duplicated string // kinds of anomalies
}

func (p phantomCheck) check(_ context.Context, keys iter.Seq[*keyHistory], _ *batch.History) harness.Finding {
	found := finding.Collect(finding.Terms{}, p.unwritten, causality.FailedVisible, p.future,
		p.duplicated, datatype.ImpossibleCount, IgnoredCondition)
	reads := 0
	for k := range keys {
		if !p.onlyUnwrittenOrFailed {
			k.findIgnoredConditions(found)
		}

		increments, decrements := p.attemptedSumFunc(k, 1), p.attemptedSumFunc(k, -1)
		repeats := distinctFinalReads{}
		for r := range k.successfulReads() {
			if repeats.seenOrRecord(r) {
				continue
			}

			reads++
			kind, value, why := p.findPhantom(k, r)
			if least, most := decrements(r), increments(r); r.number < least || r.number > most {
				kind, value = datatype.ImpossibleCount, k.describeRead(r)
				why = fmt.Sprintf("although the adds that may have taken effect sum to %d", most)
				if k.decremented {
					why = fmt.Sprintf("although the adds allow only counts from %d to %d", least, most)
				}
			}
			if kind == "" || p.onlyUnwrittenOrFailed && kind != p.unwritten && kind != p.failed {
				continue
			}

			rank := len(r.shown)
			if kind == p.unwritten { // repair may have spread the first such value to the later reads
				rank = r.done.Index
			}
			found.NoteKey(kind, k.name, nil)
			found.AddAt(kind, rank, r.done.Index, func() harness.Anomaly {
				a := harness.Anomaly{Key: k.name, Element: value, Ops: lineIndices(r), Story: []string{
					fmt.Sprintf("%s of key %s showed %s at %s, %s.",
						story.Subject(*r.inv), k.name, story.Value(value), story.Time(r.end), why),
				}}
				if w := k.byValue[value]; w != nil && k.typ != Counter {
					a.Ops = append(a.Ops, lineIndices(w)...)
				}
				return a
			})
		}
	}

	var doubts []string
	if reads == 0 {
		doubts = append(doubts, "no read succeeded")
	}

	all := story.Count(reads, "read", "reads")
	of := "of " + all + " showed "
	return buildFinding(found.WithCases(reads), all, doubts, map[string]float64{"answers": float64(reads)},
		summaryClause{p.unwritten, of + "something that was never written to their key"},
		summaryClause{causality.FailedVisible, of + "a write that had failed"},
		summaryClause{p.future, of + "a write that had not begun"},
		summaryClause{IgnoredCondition, "of the conditional writes took effect against their condition"},
		summaryClause{p.duplicated, of + "a write twice"},
		summaryClause{datatype.ImpossibleCount, of + "a count that the adds cannot explain"})
}

// distinctFinalReads holds the different answers to the final reads of a key. The runner repeats
// these reads while a key is wrong, so their number says nothing about the store.
type distinctFinalReads []*operation

// seenOrRecord reports whether a read is a final read with an answer that is already known. It
// records the answer of any other final read.
func (known *distinctFinalReads) seenOrRecord(read *operation) bool {
	if read.inv.F != harness.ReplicaRead {
		return false
	}
	if slices.ContainsFunc(*known, func(r *operation) bool { return showSameValue(r, read) }) {
		return true
	}
	*known = append(*known, read)
	return false
}

// findPhantom returns the first value of a read that must not be there, if there is one.
func (p phantomCheck) findPhantom(k *keyHistory, read *operation) (kind, value, why string) {
	seen := make(map[string]bool, len(read.shown))
	for _, v := range read.shown {
		w := k.latestWriteOfValue(v, read.end)
		if w == nil {
			w = k.byValue[v]
		}
		switch {
		case w == nil || v == "" && !k.emptyPut:
			return p.unwritten, v, "which no client wrote to this key"
		case w.outcome == harness.Fail:
			return p.failed, v, fmt.Sprintf("although %s had failed", story.Op(*w.inv))
		case w.inv.Time > read.end:
			return p.future, v, fmt.Sprintf("before %s began", story.Op(*w.inv))
		case seen[v] && !p.mayRepeat(w):
			return p.duplicated, v, "twice"
		}
		seen[v] = true
	}
	return "", "", ""
}

func (p phantomCheck) mayRepeat(w *operation) bool {
	return p.mayApplyTwice && w.outcome == harness.Info
}

// attemptedSumFunc returns a function that sums the adds that a read may include: the increments if
// sign is 1, or the decrements if sign is -1.
func (p phantomCheck) attemptedSumFunc(k *keyHistory, sign int) func(read *operation) int {
	var adds []*operation
	sums := []int{0}
	for _, w := range k.ops {
		if k.typ != Counter || !w.isWrite() || w.outcome == harness.Fail || w.number*sign < 0 {
			continue
		}
		sum := sums[len(adds)] + w.number
		if p.mayRepeat(w) {
			sum += w.number
		}
		adds, sums = append(adds, w), append(sums, sum)
	}

	return func(read *operation) int {
		return sums[sort.Search(len(adds), func(i int) bool { return adds[i].inv.Time > read.end })]
	}
}
