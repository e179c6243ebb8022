package runner

import (
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/property"
)

// listUntilConverged lists every prefix of the load through every node, until the listings agree
// with the final reads or the deadline has passed. Its results are those of
// [finalReader.rereadUntilConverged].
func (f *finalReader) listUntilConverged(
	ctx context.Context, deadline time.Duration,
) (left int, progressing bool, err error) {
	h, err := f.readHistory()
	if err != nil {
		return 0, false, err
	}

	scans := property.FinalScansToRepeat(f.opts.Workload.Terms, h)
	round := func(ctx context.Context, _ []string) (prefixes []string, err error) {
		failures := make(map[harness.NodeID]int)
		for _, scan := range scans {
			if failures[scan.Node] >= consecutiveFailuresMax || f.isUnresponsive(scan.Node) || ctx.Err() != nil {
				continue
			}
			last, err := f.readListing(ctx, scan)
			if err != nil {
				return nil, err
			}
			if last.Kind != harness.OK || last.Listing != nil && last.Listing.Next != "" {
				failures[scan.Node]++
			}
		}

		h, err := f.readHistory()
		if err != nil {
			return nil, err
		}

		scans = property.FinalScansToRepeat(f.opts.Workload.Terms, h)
		for _, scan := range scans {
			prefixes = append(prefixes, scan.Page.Prefix)
		}
		return prefixes, h.Err()
	}
	return f.rereadUntilConverged(ctx, deadline, round)
}

// readListing reads the pages of one listing, and returns the completion of the last.
func (f *finalReader) readListing(ctx context.Context, scan harness.Op) (done harness.Op, err error) {
	scan.Process, scan.Kind, scan.Phase = harness.FinalProcess, harness.Invoke, harness.Final
	pager := property.Pager{Page: *scan.Page}
	for more := true; more; more = pager.Advance(done) {
		page := pager.Page
		scan.Page = &page
		if _, err := f.journal.Append(scan); err != nil {
			return done, err
		}
		if done, err = f.journal.Append(f.invoke(ctx, scan.Node, scan)); err != nil {
			return done, err
		}
	}
	return done, nil
}
