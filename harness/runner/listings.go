package runner

import (
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/property"
)

// listings lists every prefix of the load through every node, until the listings agree with the
// final reads or the deadline has passed. Its results are those of [finalReads.converge].
func (f *finalReads) listings(ctx context.Context, deadline time.Duration) (left int,
	progressing bool, err error,
) {
	h, err := f.readBack()
	if err != nil {
		return 0, false, err
	}
	scans := property.UnsettledListings(f.o.Workload.Terms, h)
	round := func(ctx context.Context, _ []string) (prefixes []string, err error) {
		failures := make(map[harness.NodeID]int)
		for _, scan := range scans {
			if failures[scan.Node] >= failuresMax || f.isSilent(scan.Node) || ctx.Err() != nil {
				continue
			}
			if h, err = f.list(ctx, scan, h); err != nil {
				return nil, err
			}
			last := h[len(h)-1]
			if last.Kind != harness.OK || last.Listing != nil && last.Listing.Next != "" {
				failures[scan.Node]++
			}
		}
		scans = property.UnsettledListings(f.o.Workload.Terms, h)
		for _, scan := range scans {
			prefixes = append(prefixes, scan.Page.Prefix)
		}
		return prefixes, nil
	}
	return f.converge(ctx, deadline, round)
}

// list reads the pages of one listing, and appends their lines to the journal and to h.
func (f *finalReads) list(ctx context.Context, scan harness.Op, h []harness.Op,
) ([]harness.Op, error) {
	scan.Process, scan.Kind, scan.Phase = harness.FinalProcess, harness.Invoke, harness.Final
	pager := property.Pager{Page: *scan.Page}
	for more := true; more; {
		page := pager.Page
		scan.Page = &page
		inv, err := f.journal.Append(scan)
		if err != nil {
			return h, err
		}
		done, err := f.journal.Append(f.invoke(ctx, scan.Node, scan))
		if err != nil {
			return h, err
		}
		h = append(h, inv, done)
		more = pager.Advance(done)
	}
	return h, nil
}
