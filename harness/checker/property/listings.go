package property

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that [ListingsChecker] finds.
const (
	UnlistedKey      = "unlisted-key"       // a key with a value is missing
	TruncatedListing = "truncated-listing"  // only keys after the last listed one are missing
	ListedDeleted    = "listed-deleted-key" // a deleted key is there
	ListedExpired    = "listed-expired-key" // a key whose value has expired is there
	ListedPhantom    = "listed-phantom-key" // a key was never written, or lacks the prefix
	ListedTwice      = "listed-twice"
	UnorderedListing = "unordered-listing"
	OverfullPage     = "overfull-page" // it has more keys than its limit
)

// ListingsChecker returns the checker of a store's claims about scans. A listing is not a snapshot:
// it reads each key at some time between the call of its first page and the answer of its last. If
// listings claim a quorum model or linearizability, no such read may be stale. Otherwise only the
// last listing through each node must agree with the final reads.
func ListingsChecker(t harness.Terms) (harness.Checker, error) { return listingChecker(t, false) }

// ExpiringListingsChecker is [ListingsChecker] for a workload that lists keys only to see when they
// expire. The checker allows repeated keys and overfull pages, which the workload for listings
// checks. It also passes if no scan has succeeded.
func ExpiringListingsChecker(t harness.Terms) (harness.Checker, error) {
	t.Listings.Repeats = true
	t.Listings.ExceedsLimit = true
	return listingChecker(t, true)
}

func listingChecker(t harness.Terms, optional bool) (harness.Checker, error) {
	p := t.Listings.Model
	weak := []harness.ConsistencyModel{"", harness.EventuallyOne, harness.SiblingsKept, harness.LastWriteWins}
	if !forbidsStaleReads(p) && !slices.Contains(weak, p) {
		return nil, fmt.Errorf("cannot check listings against %s: claim eventual or quorum", p)
	}
	return batch.NewChecker("listings", func(ctx context.Context, h *batch.History) harness.Finding {
		h = h.SkipKeysIdleSince(0) // a new listing also shows idle keys
		c := newListingCheck(t, h)
		for lines := range h.BatchesBy(c.shortestPrefix) {
			if ctx.Err() != nil {
				break
			}
			c.loadBatch(lines)
			c.checkBatch(ctx)
		}

		if optional && c.counts.all == 0 {
			return c.findingWithoutScans()
		}
		return c.buildFinding()
	}), nil
}

// findingWithoutScans is the finding of a run that needs no scan, and in which none has succeeded.
func (c *listingCheck) findingWithoutScans() harness.Finding {
	f := harness.Finding{Verdict: harness.Valid, Unchecked: true, Summary: "no scan succeeded"}
	f.Claims = []harness.ClaimResult{claim.NotChecked(c.listedKeyCases.Name, f.Summary)}
	if last := c.lastFailure.Error; last != "" {
		f.Warnings = []string{fmt.Sprintf("every scan failed, the last with %q", last)}
	}
	return f
}

func forbidsStaleReads(p harness.ConsistencyModel) bool {
	return p.HasQuorum() || p == harness.Linearizable
}

// listingCheck is the state of one check.
type listingCheck struct {
	harness.Listings
	expiryModel
	*scanSummary
	terms      harness.Terms
	faults     []timeline.Window
	losses     timeline.Spans
	converging bool // the run stopped waiting too early

	// The current batch.
	keys  []*keyHistory
	acked map[*keyHistory]*ackedWrites
	all   []*listing
	final map[prefixOnNode]*listing

	counts                      listingCounts
	found                       *finding.Collector
	listedKeyCases              claim.CaseCounter // counts each key of each listing
	wellFormedCases, orderCases claim.CaseCounter // these count whole listings
}

// listingCounts counts the listings of all batches.
type listingCounts struct {
	all, paged, stale int
	// The final listings that are required, and those of them that decide nothing.
	final, failed, endless, unsettled int
}

func newListingCheck(t harness.Terms, h *batch.History) *listingCheck {
	outline := h.Outline()
	c := &listingCheck{
		Listings:    t.Listings,
		expiryModel: newExpiryModel(t.TTLGranularity, outline),
		scanSummary: summarizeScans(h, nodestate.FromHistory(outline)),
		terms:       t,
		faults:      timeline.Windows(outline),
		losses:      timeline.Attempts(outline).DiskLosses(),
		converging:  mayStillConverge(outline),
		found: finding.Collect(finding.Terms{}, UnlistedKey, TruncatedListing, ListedDeleted,
			ListedExpired, ListedPhantom, ListedTwice, UnorderedListing, OverfullPage),
	}

	c.listedKeyCases = claim.CaseCounter{Name: ListedKeysClaim(t), Singular: "listed key", Plural: "listed keys"}
	c.wellFormedCases = claim.CaseCounter{Name: "well-formed listings", Singular: "listing", Plural: "listings"}
	c.orderCases = claim.CaseCounter{Name: "ordered listings", Singular: "listing", Plural: "listings"}
	return c
}

// ConvergentListingsClaim names the claim that the final listings agree with the final reads.
const ConvergentListingsClaim = "convergent listings"

// ListedKeysClaim returns the name of what a store claims about the keys in its listings.
func ListedKeysClaim(t harness.Terms) string {
	if forbidsStaleReads(t.Listings.Model) {
		return "no stale listings"
	}
	return ConvergentListingsClaim
}

// loadBatch replaces the current batch. It must have all the keys that its listings may show.
func (c *listingCheck) loadBatch(lines []harness.Op) {
	c.keys, _ = groupByKey(Register, lines) // no error: any response is a valid register value
	c.all, c.final = c.listingsOf(lines)

	t := c.terms
	anyWinner := c.Model.Base() == harness.LastWriteWins || t.Model.Base() == harness.LastWriteWins
	model := t.Model
	if model == harness.Linearizable && c.Model != harness.Linearizable {
		model = harness.Quorum // an indeterminate write may reach listings later than gets
	}

	c.acked = make(map[*keyHistory]*ackedWrites)
	for _, k := range c.keys {
		if !t.MayApplyTwice {
			c.confirmIndeterminateWrites(k, model)
		}
		c.acked[k] = c.indexAckedWrites(k, anyWinner)
	}
}

func (c *listingCheck) checkBatch(ctx context.Context) {
	c.counts.all += len(c.all)
	c.counts.addFinal(c.final)

	fresh := forbidsStaleReads(c.Model)
	for _, l := range c.all {
		if ctx.Err() != nil {
			break
		}
		if len(l.lines) > 2 {
			c.counts.paged++
		}

		c.checkWellFormed(l)
		var wrong []*operation
		if fresh {
			wrong = c.contradictingOps(l, c.missedWrite, &c.listedKeyCases)
		} else if len(c.contradictingOps(l, c.missedWrite, new(claim.CaseCounter))) > 0 {
			c.counts.stale++
		}

		if len(wrong) == 0 && c.isFinal(l) {
			if c.converging && c.contradictsFinalReads(l) {
				c.counts.unsettled++
				continue
			}
			wrong = c.contradictingOps(l, c.contradictingRead, &c.listedKeyCases)
		}
		c.report(l, wrong)
	}
}

func (c *listingCheck) buildFinding() harness.Finding {
	n := c.counts
	doubts := n.doubts(c.lastFailure.Error)
	if n.final == 0 && n.all > 0 && forbidsStaleReads(c.Model) && c.anyNodeIsDown {
		doubts = nil // the listings of the load have tested this claim
	}

	f := c.found.WithCases(n.all).Finding(fmt.Sprintf("%s, %d of them with several pages",
		story.Count(n.all, "listing", "listings"), n.paged), doubts,
		map[string]float64{"listings": float64(n.all), "stale_listings": float64(n.stale)})
	if n.all == 0 && c.lastFailure.Error == "" {
		f = doubt.IfUnknown(f, doubt.NothingToCheck)
	}
	if n.stale > 0 {
		f.Summary += fmt.Sprintf("; %d stale, which `listings: {promises: quorum}` forbids", n.stale)
	}

	f.Claims = []harness.ClaimResult{
		c.listedKeyCases.Result("raise --time or --gap-time"), c.wellFormedCases.Result(""),
	}
	if c.Ordered {
		f.Claims = append(f.Claims, c.orderCases.Result("only those with several keys count: raise --time"))
	}

	// Name the property only if it held. A wrong listing must not be reported as a violation of the
	// store's consistency model, which is about gets.
	if f.Verdict == harness.Valid && f.Claims[0].Outcome == harness.ClaimHeld {
		f.Properties = []string{c.listedKeyCases.Name}
	}
	return doubt.IfUnknown(f, doubt.RequestsFailed)
}

// replicasMayDiffer reports whether a store without repair may have left some replica without the last
// writes of a key. A sibling may stay behind whatever was written later.
func (c *listingCheck) replicasMayDiffer(k *keyHistory) bool {
	return c.terms.Repair == harness.RepairNever &&
		k.hasPartialWrite(!c.terms.Contexts, uptime.AllowedRecoveryTime(c.terms.TimeLimits))
}

func (c *listingCheck) contradictsFinalReads(l *listing) bool {
	return len(c.contradictingOps(l, c.contradictingRead, new(claim.CaseCounter))) > 0
}

func (c *listingCheck) isFinal(l *listing) bool {
	return c.final[prefixOnNode{l.first.Page.Prefix, l.first.Node}] == l
}

// FinalScansToRepeat returns the first scan of each final listing that is missing or incomplete, or
// that may be wrong only because the store is still converging.
func FinalScansToRepeat(t harness.Terms, h *batch.History) (scans []harness.Op) {
	c := newListingCheck(t, h)
	unsettled := make(map[prefixOnNode]bool) // has an entry for every final listing
	for lines := range h.BatchesBy(c.shortestPrefix) {
		c.loadBatch(lines)
		for at, l := range c.final {
			if l != nil && l.isTooLong() { // the other listings would be too long as well
				return nil
			}
			at.prefix = strings.Clone(at.prefix)
			unsettled[at] = l == nil || !l.isComplete() || l.hasDuplicates() && !c.Repeats || c.contradictsFinalReads(l)
		}
	}

	for i, at := range slices.SortedFunc(maps.Keys(unsettled), func(a, b prefixOnNode) int {
		return cmp.Or(cmp.Compare(a.prefix, b.prefix), cmp.Compare(a.node, b.node))
	}) {
		if unsettled[at] {
			scans = append(scans, harness.Op{F: harness.Scan, Node: at.node, Page: &harness.Page{
				Prefix: at.prefix, Limit: finalPageLimit(i),
			}})
		}
	}
	return scans
}

func (n *listingCounts) addFinal(final map[prefixOnNode]*listing) {
	n.final += len(final)
	for _, l := range final {
		switch {
		case l != nil && l.isComplete():
		case l != nil && l.isTooLong():
			n.endless++
		default:
			n.failed++
		}
	}
}

func (n *listingCounts) doubts(lastError string) (doubts []string) {
	if lastError != "" {
		lastError = fmt.Sprintf(" (last error: %q)", lastError)
	}

	if n.final == 0 {
		doubts = append(doubts, "no scan or no final read succeeded"+lastError)
	}
	if n.failed > 0 && n.endless == 0 {
		doubts = append(doubts, fmt.Sprintf("%d of %d final listings failed, did not end or were not sent%s",
			n.failed, n.final, lastError))
	}

	if n.endless > 0 {
		doubts = append(doubts, fmt.Sprintf("a final listing had over %d pages: if the store "+
			"examines all its keys for a prefix, test it with less other data", pagesMax))
	}
	if n.unsettled > 0 {
		doubts = append(doubts, fmt.Sprintf("%d of %d final listings differ from the final reads, "+
			"but the store had not finished", n.unsettled, n.final))
	}
	return doubts
}

// keysWithPrefix returns those of the sorted keys that begin with a prefix.
func keysWithPrefix(keys []*keyHistory, prefix string) []*keyHistory {
	keys = keys[sort.Search(len(keys), func(i int) bool { return keys[i].name >= prefix }):]
	return keys[:sort.Search(len(keys), func(i int) bool { return !strings.HasPrefix(keys[i].name, prefix) })]
}

// checkWellFormed reports the first defect of a listing that no stale replica explains.
func (c *listingCheck) checkWellFormed(l *listing) {
	times := make(map[string]int)
	var previous string   // the greatest key so far
	var puts []*operation // of the current key
	for _, name := range l.keys {
		puts = puts[:0]
		if same := keysWithPrefix(c.keys, name); len(same) > 0 && same[0].name == name {
			puts = slices.AppendSeq(puts, same[0].possiblePutsBy(l.last.Time))
		}

		times[name]++
		var kind, why string
		switch {
		case !strings.HasPrefix(name, l.first.Page.Prefix):
			kind, why = ListedPhantom, ", which lacks the prefix"
		case len(puts) == 0:
			kind, why = ListedPhantom, ", which no client had written"
		case times[name] > 1 && !c.Repeats && times[name] > c.maxOccurrences(l, puts):
			kind, why = ListedTwice, " twice"+allowingFieldHint("repeats")
		case times[name] == 1 && c.Ordered && name < previous:
			kind, why = UnorderedListing, " after "+story.Value(previous)
		case !c.ExceedsLimit && l.overfull != nil && name == l.overfull.Listing.Keys[len(l.overfull.Listing.Keys)-1]:
			kind, why = OverfullPage, " beyond the limit of its page"+allowingFieldHint("exceeds-limit")
		default:
			previous = max(previous, name)
			continue
		}

		c.found.Add(kind, len(l.lines), func() harness.Anomaly {
			return l.explain(name, "showed key "+story.Value(name)+why, puts...)
		})
		if kind == UnorderedListing {
			c.orderCases.Violate()
		} else {
			c.wellFormedCases.Violate()
		}
		return
	}

	c.wellFormedCases.Pass()
	if len(times) > 1 {
		c.orderCases.Pass()
	}
}

// allowingFieldHint names the field of a target file that allows an anomaly.
func allowingFieldHint(field string) string {
	return " (if that is by design, state `listings: {" + field + ": true}`)"
}

// maxOccurrences returns how often a listing may show a key with these puts. If listings are
// unordered, each put that becomes visible to scans during the listing may move its key to a later
// page, where the key appears again.
func (c *listingCheck) maxOccurrences(l *listing, puts []*operation) int {
	if c.Ordered {
		return 1
	}
	lags := !forbidsStaleReads(c.Model) && (!c.isFinal(l) || c.converging)
	places := 1
	for _, w := range puts {
		if lags || w.effectiveBy() >= l.first.Time {
			places++
		}
	}
	return min(places, len(puts))
}

// A listingKeyRule returns the operation that contradicts what a listing says about a key, or else
// the reason for which the key is exempt from a contradiction.
type listingKeyRule func(l *listing, k *keyHistory) (contrary *operation, exempt exemption.ID)

// missedWrite is the rule that a listing reflects all acknowledged writes.
func (c *listingCheck) missedWrite(l *listing, k *keyHistory) (*operation, exemption.ID) {
	acked := c.acked[k]
	explains := func(w *operation) bool {
		return w.isIndeterminate() && w.inv.Time <= l.last.Time && w.isDelete() != l.shows(k.name)
	}
	switch {
	case c.findMissedWrite(acked, c.expiryModel, l) != nil:
		intact := acked.onIntactDisks(c.losses, l.last.Time)
		if w := c.findMissedWrite(intact, c.expiryModel, l); w != nil {
			return w, ""
		}
		return nil, exemption.LostDisk
	case c.findMissedWrite(acked, c.withoutClockFaults(), l) != nil:
		return nil, exemption.WrongClock
	case slices.ContainsFunc(k.ops, explains):
		return nil, exemption.IndeterminateWrite
	}
	return nil, ""
}

// findMissedWrite returns one of the writes that a listing does not reflect, or nil.
func (c *listingCheck) findMissedWrite(acked *ackedWrites, t expiryModel, l *listing) *operation {
	if !l.shows(acked.name) {
		return acked.firstReplacingWrite(t.lastEmptyingWrite(acked.ops, l.last.Time), l.first.Time)
	}

	var shown, expired *operation
	for w := range acked.possiblePutsBy(l.last.Time) {
		if t.hasExpired(w, l.period()) && !c.ShowsExpired {
			expired = w
		} else {
			shown = laterWrite(shown, w)
		}
	}

	if shown == nil {
		return expired
	}
	return acked.firstReplacingWrite(shown, l.first.Time)
}

// contradictingRead is the rule that a listing agrees with the final reads on whether a key has a
// value.
func (c *listingCheck) contradictingRead(l *listing, k *keyHistory) (*operation, exemption.ID) {
	f, shows := FinalState{}.classify(k), l.shows(k.name)
	agrees := func(r *operation) bool { return shows == (len(r.shown) > 0) }
	if !f.AllAnswered() || f.Differ && slices.ContainsFunc(f.Reads, agrees) {
		return nil, exemption.Unconverged
	}
	if c.replicasMayDiffer(k) {
		return nil, exemption.NoRepair
	}

	read := f.Reads[0]
	if agrees(read) {
		return nil, ""
	}

	since := timeSpan{read.inv.Time, l.last.Time}
	for _, w := range k.ops {
		if !w.isWrite() || w.outcome == harness.Fail {
			continue
		}
		// An indeterminate write that no read has shown may be visible only to the listing, or may
		// have taken effect between the final read and the listing.
		if w.effectiveBy() == timeline.Forever && (shows != w.isDelete() || w.inv.TTL > 0) {
			return nil, exemption.IndeterminateWrite
		}
		lingers := shows && c.acked[k].firstReplacingWrite(w, since.from) == nil &&
			(c.ShowsExpired || !c.hasExpired(w, since))
		if c.mayHaveExpired(w, since.to) && (lingers || w.isShownBy(read)) {
			return nil, exemption.Expired
		}
	}
	return read, ""
}

// contradictingOps returns the operations that contradict a listing, in the order of their keys.
// Each key that had been written by the end of the listing is added to count.
func (c *listingCheck) contradictingOps(
	l *listing, rule listingKeyRule, count *claim.CaseCounter,
) (wrong []*operation) {
	for _, k := range keysWithPrefix(c.keys, l.first.Page.Prefix) {
		if !k.hasPossiblePutBy(l.last.Time) {
			continue
		}
		if !l.isComplete() && !l.shows(k.name) && (!c.Ordered || l.endsBefore(k.name)) {
			count.Exempt(exemption.IncompleteListing)
			continue
		}
		switch contrary, exempt := rule(l, k); {
		case contrary != nil:
			count.Violate()
			wrong = append(wrong, contrary)
		case exempt != "":
			count.Exempt(exempt)
		default:
			count.Pass()
		}
	}
	return wrong
}

// report counts one anomaly of each kind for a listing that the operations in wrong contradict.
func (c *listingCheck) report(l *listing, wrong []*operation) {
	var counted []string
	for i := range wrong {
		kind, explain := c.anomalyOf(l, wrong[i:])
		c.found.NoteKey(kind, wrong[i].inv.Key, explain)
		if !slices.Contains(counted, kind) {
			counted = append(counted, kind)
			c.found.Add(kind, len(l.lines), explain)
		}
		if kind == TruncatedListing { // it covers the remaining keys
			break
		}
	}
}

// anomalyOf returns the anomaly of the first of the operations that contradict a listing.
func (c *listingCheck) anomalyOf(l *listing, wrong []*operation) (kind string, explain func() harness.Anomaly) {
	o, name := wrong[0], wrong[0].inv.Key
	cause := o
	if !o.isWrite() {
		cause = c.lastEmptyingWrite(keysWithPrefix(c.keys, name)[0].acked, o.end)
	}

	kind, what := UnlistedKey, "lacked key "+name
	switch {
	case l.shows(name) && cause != nil && !cause.isDelete():
		kind, what = ListedExpired, "showed the expired key "+name+allowingFieldHint("shows-expired")
	case l.shows(name):
		kind, what = ListedDeleted, "showed the deleted key "+name
	case c.Ordered && len(wrong) > 1 && l.endsBefore(name):
		kind = TruncatedListing
		what = fmt.Sprintf("ended before key %s and %d more", name, len(wrong)-1)
	}

	return kind, func() harness.Anomaly {
		a := l.explain(name, what, o)
		proof := fmt.Sprintf("A get showed %s on every node at the end (op %d). If listings need "+
			"longer to converge, raise --settle.", story.Siblings(o.done.Siblings), o.inv.Index)
		if o.isWrite() {
			proof = fmt.Sprintf("%s%s %s.", story.Subject(*o.inv), o.ttlSuffix(), o.describeEffect())
		}
		a.Story = slices.Insert(a.Story, 1, proof)
		addFaultsBetween(&a, c.faults, o.inv.Time, l.last.Time)
		return a
	}
}

func (l *listing) explain(key, what string, ops ...*operation) harness.Anomaly {
	var keys []string
	for _, name := range l.keys[:min(len(l.keys), 4*shownElementsMax)] {
		keys = append(keys, story.Value(name))
	}
	if len(keys) < len(l.keys) {
		keys = append(keys, "…")
	}
	return harness.Anomaly{Key: key, Ops: append(evidenceLines(ops...), l.lines...), Story: []string{
		fmt.Sprintf("%s %s.", l, what), "The listing had [" + strings.Join(keys, ", ") + "].",
	}}
}

// ListingsClaim is the collective name of a store's claims about its listings. It is also the name
// of their checker.
const ListingsClaim = "listings"
