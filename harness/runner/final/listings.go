package final

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
)

// A lister lists the prefixes of the load through every node.
type lister struct {
	*keyReader
	scans map[string][]harness.Op // by prefix: the first scan of its listing through each node
}

// awaitListingsConverged waits until the listings agree with the final reads. If they do not, a late
// write may have outdated those reads, so converged values are read again for a second comparison.
func (f *keyReader) awaitListingsConverged(
	ctx context.Context, deadline time.Duration, valuesConverged bool,
) (left int, mayConverge bool, err error) {
	left, mayConverge, err = f.listUntilConverged(ctx, deadline, false)
	if err != nil || left == 0 || mayConverge || !valuesConverged || ctx.Err() != nil {
		return left, mayConverge, err
	}

	left, mayConverge, err = f.awaitValuesConverged(ctx, deadline, nil)
	if err != nil || mayConverge {
		return left, mayConverge, err
	}
	return f.listUntilConverged(ctx, deadline, true)
}

// listUntilConverged is [keyReader.rereadUntilConverged] for listings, which must agree with the
// final reads. It counts prefixes instead of keys.
func (f *keyReader) listUntilConverged(
	ctx context.Context, deadline time.Duration, haveDisagreed bool,
) (left int, mayConverge bool, err error) {
	scans, err := f.unconvergedScans()
	if err != nil {
		return 0, false, err
	}

	l := lister{f, scans}
	prefixes, mayConverge, err := f.rereadUntilConverged(ctx, deadline, slices.Sorted(maps.Keys(scans)),
		convergenceCheck{
			readRound: l.listRound, repeat: l.repeatListings, isOfPrefixes: true, haveDisagreed: haveDisagreed,
			trustsFirstRound: f.equal.coverAll(f.load.Keys),
		})
	return len(prefixes), mayConverge, err
}

// unconvergedScans returns [property.FinalScansToRepeat], by prefix.
func (f *keyReader) unconvergedScans() (map[string][]harness.Op, error) {
	h, err := f.History()
	if err != nil {
		return nil, err
	}

	scans := make(map[string][]harness.Op)
	for _, scan := range property.FinalScansToRepeat(f.opts.Workload.Terms, h) {
		scans[scan.Page.Prefix] = append(scans[scan.Page.Prefix], scan)
	}
	return scans, h.Err()
}

// listRound lists prefixes, and returns those that have not converged.
func (l lister) listRound(ctx context.Context, prefixes []string) (wrong []string, err error) {
	// A listing that was right is not recorded again, because it might fail this time.
	scans, err := l.unconvergedScans()
	if err != nil {
		return nil, err
	}

	l.forgetAnswers()
	failures := make(map[harness.NodeID]int)
	for _, prefix := range prefixes {
		for _, scan := range scans[prefix] {
			if failures[scan.Node] >= consecutiveFailuresMax || l.isUnresponsive(scan.Node) || ctx.Err() != nil {
				continue
			}

			keys, last := l.readListing(ctx, scan, func(line harness.Op) { err = cmp.Or(err, l.appendLines(line)) })
			if err != nil {
				return nil, err
			}
			if endsListing(last) {
				l.answers.add(prefix, keys)
			} else {
				failures[scan.Node]++
			}
		}
	}
	return l.unconvergedPrefixes(prefixes)
}

// repeatListings lists prefixes once more, and returns those that turn out not to have converged.
func (l lister) repeatListings(ctx context.Context, prefixes []string) (wrong []string, err error) {
	var changed []string
	for _, prefix := range sampleKeys(l.rand, prefixes, len(prefixes)) {
		for _, scan := range l.scans[prefix] {
			if !l.takesRepeatedReads(scan.Node) || ctx.Err() != nil {
				continue
			}

			var lines []harness.Op
			sent := l.Now()
			keys, last := l.readListing(ctx, scan, func(line harness.Op) { lines = append(lines, line) })
			if !l.countOutcome(last, l.Now()-sent) {
				l.recordSideRequest(last) // the prefix has already been listed
				continue
			}

			if endsListing(last) && l.answers.add(prefix, keys) {
				changed = append(changed, prefix)
				if err := l.appendLines(lines...); err != nil {
					return nil, err
				}
			}
		}
	}
	return l.unconvergedPrefixes(slices.Compact(changed))
}

func (l lister) unconvergedPrefixes(prefixes []string) ([]string, error) {
	if len(prefixes) == 0 {
		return nil, nil
	}

	scans, err := l.unconvergedScans()
	return selectKeys(prefixes, func(prefix string) bool { return len(scans[prefix]) > 0 }), err
}

// readListing reads the pages of one listing, and passes their lines to record. It returns a text
// that identifies the listed keys, and the completion of the last page.
func (l lister) readListing(
	ctx context.Context, scan harness.Op, record func(harness.Op),
) (keys string, last harness.Op) {
	scan.Process, scan.Kind, scan.Phase = harness.FinalProcess, harness.Invoke, harness.Final
	pager := property.Pager{Page: *scan.Page}

	var listed []string
	for more := true; more; more = pager.Advance(last) {
		scan.Page = new(pager.Page)
		record(scan)
		last = l.invoke(ctx, scan.Node, scan)
		record(last)

		l.CountStep()
		if last.Listing != nil {
			listed = append(listed, last.Listing.Keys...)
		}
	}

	slices.Sort(listed)
	return fmt.Sprintf("%q", listed), last
}

func endsListing(done harness.Op) bool {
	return done.Kind == harness.OK && (done.Listing == nil || done.Listing.Next == "")
}
