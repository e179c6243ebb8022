package property

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that [Expiry] finds.
const (
	ExpiredEarly        = "expired-early"   // a value is gone before its time
	OutlivedTTL         = "outlived-ttl"    // a value is shown after its time, still or again
	OldValueAfterExpiry = "uncovered-value" // a replaced value is back once its successor has expired
)

// vanishedMin is how many values must vanish before their TTL ends to report early expiry in a
// store that allows stale reads. There, a lagging replica can also make a value seem to vanish. But
// lag would equally hit the values that are not about to expire, which are at least half of a run's
// values, and early expiry is reported only if no missed value was shown again. The chance that lag
// alone meets both conditions is below 2^-vanishedMin.
const vanishedMin = 16

// NoEarlyExpiryClaim names the claim that no value is gone before its TTL has passed.
const NoEarlyExpiryClaim = "no early expiry"

// Expiry checks registers whose puts have a TTL, see [expiryModel].
//
// No read may show a value that has expired. A read that misses a write is a violation if the model
// forbids stale reads, or if it is one of the last final reads. Other reads that miss a write count
// only if many values vanish early, see vanishedMin.
type Expiry struct{ terms harness.Terms }

// ExpiryOf returns the check of a store's claims.
func ExpiryOf(t harness.Terms) Expiry { return Expiry{t} }

// Checker returns the checker.
func (e Expiry) Checker() harness.Checker {
	c := newPerKeyChecker("expiry", Register, e.check)
	return batch.NewChecker(c.Name(), func(ctx context.Context, h *batch.History) harness.Finding {
		return allowForUnreadReplicas(ctx, e.terms, c, h, batch.Check(ctx, c, h))
	})
}

// SessionsChecker is like the function [SessionsChecker], but leaves out the reads that an expiry
// explains.
func (e Expiry) SessionsChecker() harness.Checker {
	return newPerKeyChecker("steady", Register,
		func(ctx context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding {
			t := newExpiryModel(e.terms.TTLGranularity, h.Shared())
			return checkSessions(ctx, func(yield func(*keyHistory) bool) {
				for k := range keys {
					k.ops = t.withoutExpiredReads(k)
					if !yield(k) {
						return
					}
				}
			}, h)
		})
}

// withoutExpiredReads returns the operations of a key without the empty reads that may follow an
// expiry. It keeps an empty read if the client has already made or seen a write that is newer than
// every write that may have expired, because expiry cannot explain that read.
func (t expiryModel) withoutExpiredReads(k *keyHistory) (ops []*operation) {
	known := make(map[int]time.Duration) // by process: when the newest write that it knows began
	for _, o := range k.ops {
		process := o.inv.Process
		switch {
		case o.isWrite() && o.outcome == harness.OK:
			known[process] = o.inv.Time
		case o.isWrite():
		case len(o.shown) > 0:
			if w, _ := k.newestShownWrite(o); w != nil {
				known[process] = max(known[process], w.inv.Time)
			}
		case t.mayFollowExpiry(k, o) && known[process] <= t.lastEmptyingWrite(k.ops, o.end).end:
			continue
		}
		ops = append(ops, o)
	}
	return ops
}

// UnconvergedKeys returns the keys whose final reads failed, differ or miss a write, see
// [harness.Workload].
func (e Expiry) UnconvergedKeys(_ context.Context, h []harness.Op) (names []string) {
	keys, _ := groupByKey(Register, h) // no error: any response is a valid register value
	c := e.newCheck(h)
	for _, k := range keys {
		c.confirmUnlessAppliedTwice(k)
		f := c.classify(k)
		if !f.IsSettled(c.repairs) && (len(f.Lagging) > 0 || !f.AllAnswered() || !c.mayDifferByExpiry(k, f)) {
			names = append(names, k.name)
		}
	}
	return names
}

// expiryCheck is the state of one check.
type expiryCheck struct {
	expiryModel
	model      harness.ConsistencyModel
	doubles    bool
	repairs    bool
	recovery   time.Duration // see [FinalState.RecoveryTime]
	found      *finding.Collector
	faults     timeline.Faults
	losses     timeline.Spans
	converging bool // the run stopped waiting too early

	earlyExpiryCases, lateExpiryCases claim.CaseCounter // these count the values with a TTL that were shown

	lostWriteCases, staleReadCases, convergenceCases claim.CaseCounter // these count keys

	shown, readAfterExpiry int // values with a TTL: shown by a read; read again after expiry
	excusedByScripts       int // values whose lifetime was wrong, unless a fault script has set a clock
	unconvergedKeys        int // keys that were still converging at the end
	// If the model allows stale reads, these fields record the values that a read showed, and that
	// a later read missed before they could have expired.
	vanished         int                      // values that were never shown again
	vanishedExamples []func() harness.Anomaly // only the first, because each keeps its batch in memory
	reappeared       int                      // misses after which the value was shown again

	// A value with a TTL vanished early, and no fault that loses data came between its last read and
	// the miss.
	vanishedByItself bool
	// Values that vanished early are reported as lost writes, see [expiryCheck.lostWithOthers].
	vanishedAreLost bool
}

func (e Expiry) newCheck(h []harness.Op) *expiryCheck {
	c := &expiryCheck{
		expiryModel: newExpiryModel(e.terms.TTLGranularity, h),
		model:       e.terms.Model,
		doubles:     e.terms.MayApplyTwice,
		repairs:     e.terms.Repair != harness.RepairNever,
		recovery:    uptime.AllowedRecoveryTime(e.terms.TimeLimits),
		faults:      timeline.Windows(h),
		losses:      timeline.Attempts(h).DiskLosses(),
		converging:  mayStillConverge(h),
		found: finding.Collect(finding.Terms{}, OutlivedTTL, OldValueAfterExpiry, ExpiredEarly,
			replica.LostWrite, replica.Resurrected, causality.Stale, finalstate.DivergentKind),
	}

	c.earlyExpiryCases = claim.CaseCounter{Name: NoEarlyExpiryClaim, Singular: "value", Plural: "values"}
	c.lateExpiryCases = claim.CaseCounter{Name: "no late expiry", Singular: "value", Plural: "values"}
	c.lostWriteCases = claim.CaseCounter{Name: string(NoLostWrites), Singular: "key", Plural: "keys"}
	c.staleReadCases = claim.CaseCounter{Name: string(NoStaleReads), Singular: "key", Plural: "keys"}
	c.convergenceCases = claim.CaseCounter{Name: finalstate.ClaimName(c.repairs), Singular: "key", Plural: "keys"}

	if e.terms.Model.Base() == harness.LastWriteWins {
		c.lostWriteCases.Name = string(NoLostKeys)
	}
	return c
}

func (c *expiryCheck) confirmUnlessAppliedTwice(k *keyHistory) {
	if !c.doubles {
		c.confirmIndeterminateWrites(k, c.model)
	}
}

func (e Expiry) check(_ context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding {
	c := e.newCheck(h.Outline())
	f := c.run(keys)
	if !c.lostWithOthers() {
		return f
	}

	c = e.newCheck(h.Outline())
	c.vanishedAreLost = true
	return c.run(keys)
}

// lostWithOthers reports whether the values that vanished early are lost writes. That is so if
// several values are gone, and a fault that loses data explains each of those with a TTL.
func (c *expiryCheck) lostWithOthers() bool {
	early, lost := c.found.Counts[ExpiredEarly], c.found.Counts[replica.LostWrite]
	return early > 0 && early+lost > 1 && !c.vanishedByItself
}

// run checks all keys. It may be called only once.
func (c *expiryCheck) run(keys iter.Seq[*keyHistory]) harness.Finding {
	puts := make(putsByTTL)
	for k := range keys {
		c.confirmUnlessAppliedTwice(k)
		puts.add(k)

		reads := slices.Collect(k.successfulReads())
		for w := range k.possiblePutsBy(timeline.Forever) {
			if first := slices.IndexFunc(reads, w.isShownBy); first >= 0 && w.inv.TTL > 0 {
				c.shown++
				c.countEarlyExpiryCase(k, w, reads[first:])
				c.checkLateExpiry(k, w, reads[first:])
			}
		}
		if !c.checkMissedWrites(k, reads) {
			c.checkFinalAgreement(k)
		}
	}

	checked := fmt.Sprintf("%s with a TTL, %d of them also after their time",
		story.Count(c.shown, "value", "values"), c.readAfterExpiry)
	if c.reappeared == 0 && c.vanished >= vanishedMin {
		for i := range c.vanished {
			c.addAnomaly(ExpiredEarly, "", 0, c.vanishedExamples[min(i, finding.ExamplesMax-1)])
		}
	} else if c.vanished > 0 {
		checked += fmt.Sprintf("; %d were gone early, which only --promises quorum can tell from "+
			"stale reads", c.vanished)
	}

	refused := puts.describeRefused()
	f := c.found.Finding(checked, c.doubts(refused), map[string]float64{
		"shown": float64(c.shown), "expired": float64(c.readAfterExpiry),
	})
	f.Claims = c.claims()
	if refused == "" && c.unconvergedKeys+c.excusedByScripts == 0 {
		f = doubt.IfUnknown(f, doubt.TooFewOperations)
	}
	if f.Verdict != harness.Valid {
		return f
	}

	for _, held := range f.Claims {
		if held.Outcome == harness.ClaimHeld {
			f.Properties = append(f.Properties, held.Name)
		}
	}

	f.Unchecked = !slices.Contains(f.Properties, c.lateExpiryCases.Name)
	if refused != "" {
		f.Warnings = []string{refused}
	}
	return f
}

// addAnomaly counts an anomaly, and the violation of its claim.
func (c *expiryCheck) addAnomaly(kind, key string, rank int, explain func() harness.Anomaly) {
	if explainEarly := explain; kind == ExpiredEarly && c.vanishedAreLost {
		kind, explain = replica.LostWrite, func() harness.Anomaly {
			a := explainEarly()
			a.Aliases = []string{ExpiredEarly} // users' lists of known failures have that name
			return a
		}
	}

	c.found.NoteKey(kind, key, nil)
	c.found.Add(kind, rank, explain)
	switch {
	case kind == OutlivedTTL, kind == OldValueAfterExpiry:
		c.lateExpiryCases.Violate()
	case kind == ExpiredEarly:
		c.earlyExpiryCases.Violate()
	case kind == replica.LostWrite, kind == replica.Resurrected:
		c.lostWriteCases.Violate()
	case kind == causality.Stale && forbidsStaleReads(c.model):
		c.staleReadCases.Violate()
	default:
		c.convergenceCases.Violate()
	}
}

func (c *expiryCheck) claims() []harness.ClaimResult {
	const advice = "leave more time between faults with --gap-time"
	early := c.earlyExpiryCases.Result(advice + ", or use --promises quorum if R + W > N")
	all := []harness.ClaimResult{early, c.lateExpiryCases.Result(advice), c.lostWriteCases.Result("")}
	all = append(all, c.convergenceCases.Result(advice))
	if forbidsStaleReads(c.model) {
		all = append(all, c.staleReadCases.Result(advice))
	}
	return all
}

func (c *expiryCheck) doubts(refused string) (doubts []string) {
	switch {
	case c.readAfterExpiry > 0:
	case refused != "":
		doubts = append(doubts, refused)
	case c.shown == 0:
		doubts = append(doubts, "no read showed a value with a TTL")
	default:
		doubts = append(doubts, fmt.Sprintf("no value was read both before and after its expiry: "+
			"raise --time to %v or more", 2*ShortestTestableTTL(c.granularity)))
	}

	if c.excusedByScripts > 0 {
		doubts = append(doubts, story.Count(c.excusedByScripts, "value", "values")+" expired too early or too late, "+
			"but a fault script may have set a clock: run this workload under built-in faults")
	}
	if c.unconvergedKeys > 0 {
		doubts = append(doubts,
			story.Count(c.unconvergedKeys, "key", "keys")+
				" had not converged at the end, but the store had not finished")
	}
	return doubts
}

// putsByTTL has the outcomes of the puts with each TTL.
type putsByTTL map[time.Duration]struct {
	accepted     bool
	failed       int
	firstFailure harness.Op
}

func (all putsByTTL) add(k *keyHistory) {
	for _, w := range k.ops {
		if w.inv.TTL <= 0 {
			continue
		}

		puts := all[w.inv.TTL]
		if w.effectiveBy() < timeline.Forever {
			puts.accepted = true
		} else if puts.failed++; puts.failed == 1 || w.done.Index < puts.firstFailure.Index {
			puts.firstFailure = *w.done
		}
		all[w.inv.TTL] = puts
	}
}

// describeRefused describes the shortest TTL that the store has repeatedly been sent but has never
// accepted, or returns "".
func (all putsByTTL) describeRefused() string {
	const triesMin = 2
	for _, ttl := range slices.Sorted(maps.Keys(all)) {
		if puts := all[ttl]; !puts.accepted && puts.failed >= triesMin {
			return fmt.Sprintf("all %d puts with a TTL of %v failed, one with %q. If the store has a "+
				"minimum TTL, state a third of it as ttl-granularity in the target file",
				puts.failed, ttl, puts.firstFailure.Error)
		}
	}
	return ""
}

func (c *expiryCheck) ackedWritesOf(k *keyHistory) *ackedWrites {
	return c.indexAckedWrites(k, c.model.Base() == harness.LastWriteWins)
}

// writeMissedBy returns an acknowledged write that a read does not reflect, or nil.
func (c *expiryCheck) writeMissedBy(acked *ackedWrites, r *operation) *operation {
	shown, known := acked.newestShownWrite(r)
	if len(r.shown) == 0 {
		shown = c.lastEmptyingWrite(acked.ops, r.end)
	}
	if !known || shown != nil && c.model == harness.LastWriteWins { // any write may win
		return nil
	}
	return acked.firstReplacingWrite(shown, r.inv.Time)
}

// countEarlyExpiryCase counts a pass if a value was read after half its TTL, or an exemption if its
// early loss has an excuse. checkMissedWrites reports a loss without an excuse. The reads begin
// with the first read that shows the value.
func (c *expiryCheck) countEarlyExpiryCase(k *keyHistory, w *operation, reads []*operation) {
	last := len(reads) - 1
	for !w.isShownBy(reads[last]) {
		last--
	}

	var gone *operation
	if last+1 < len(reads) {
		gone = reads[last+1]
	}

	replaces := func(o *operation) bool {
		return o.isWrite() && o.outcome != harness.Fail && o.inv.Time > w.inv.Time && o.inv.Time <= gone.end
	}
	switch {
	case gone == nil, c.withoutClockFaults().mayHaveExpired(w, gone.end), slices.ContainsFunc(k.ops, replaces):
		if reads[last].inv.Time >= w.inv.Time+w.inv.TTL/2 {
			c.earlyExpiryCases.Pass()
		}
	case c.mayHaveExpired(w, gone.end):
		c.earlyExpiryCases.Exempt(exemption.WrongClock)
		mustBeShown := forbidsStaleReads(c.model) && w.outcome == harness.OK && !c.losses.Overlap(w.inv.Time, gone.end)
		if mustBeShown && !c.withoutScripts().mayHaveExpired(w, gone.end) {
			c.excusedByScripts++
		}
	case c.losses.Overlap(w.inv.Time, gone.end):
		c.earlyExpiryCases.Exempt(exemption.LostDisk)
	case w.outcome != harness.OK:
		c.earlyExpiryCases.Exempt(exemption.IndeterminateWrite)
	case !forbidsStaleReads(c.model):
		c.earlyExpiryCases.Exempt(exemption.StaleRead)
	}
}

// checkLateExpiry reports the first read that shows a value after the value must have expired. The
// reads begin with the first read that shows the value.
func (c *expiryCheck) checkLateExpiry(k *keyHistory, w *operation, reads []*operation) {
	var gone *operation
	due, excused, excusedByScript := false, false, false
	for _, r := range reads {
		late := c.withoutClockFaults().hasExpired(w, r.period())
		due = due || late
		switch {
		case !w.isShownBy(r):
			gone = r
		case c.hasExpired(w, r.period()):
			c.readAfterExpiry++
			c.addAnomaly(OutlivedTTL, k.name, len(k.acked), func() harness.Anomaly {
				a := c.explain(k, w, r)
				if gone != nil {
					a.Ops = append(a.Ops, lineIndices(gone)...)
					a.Story = slices.Insert(a.Story, 1,
						fmt.Sprintf("It has returned: %s lacked it at %s.", story.Op(*gone.inv), story.Time(gone.end)))
				}
				return a
			})
			return
		case late:
			excused, excusedByScript = true, excusedByScript || c.withoutScripts().hasExpired(w, r.period())
		}
	}

	if excusedByScript {
		c.excusedByScripts++
	}
	if due {
		c.readAfterExpiry++
	}

	switch {
	case w.effectiveBy() == timeline.Forever:
		c.lateExpiryCases.Exempt(exemption.IndeterminateWrite)
	case excused:
		c.lateExpiryCases.Exempt(exemption.WrongClock)
	case due:
		c.lateExpiryCases.Pass()
	}
}

// checkMissedWrites reports the first read of a key that misses a write although the model forbids
// the miss. It returns true if there is such a read, or if a final read misses a write while the
// store is still converging.
func (c *expiryCheck) checkMissedWrites(k *keyHistory, reads []*operation) bool {
	acked, state := c.ackedWritesOf(k), c.classify(k)
	final := state.Reads
	if !state.MustConverge(c.repairs) && len(state.Losses(false)) == 0 {
		final = nil // they may be as stale as any other read
	}

	var vanished func() harness.Anomaly
	excused := false
	for i, r := range reads {
		isFinal := slices.Contains(final, r)
		w := c.writeMissedBy(acked, r)
		if w != nil && !isFinal {
			w = c.writeMissedBy(acked.onIntactDisks(c.losses, r.end), r)
			excused = excused || w == nil
		}
		if w == nil {
			continue
		}

		reflects := func(other *operation) bool { return w.isShownBy(other) || w.isDelete() && len(other.shown) == 0 }
		returns := slices.ContainsFunc(reads[i:], reflects) || isFinal && slices.ContainsFunc(final, reflects)
		kind := c.kindOfMiss(k, w, r, returns)
		explain := func() harness.Anomaly { return c.explain(k, w, r) }
		if kind == ExpiredEarly && !c.mayBeLostToFault(w, reads) {
			c.vanishedByItself = true
		}

		switch {
		case forbidsStaleReads(c.model) && !c.losses.Overlap(w.inv.Time, r.end), isFinal && !c.converging:
			c.addAnomaly(kind, k.name, len(k.acked), explain)
			return true
		case isFinal:
			c.unconvergedKeys++
			return true
		case !slices.ContainsFunc(reads[:i], w.isShownBy):
		case returns:
			c.reappeared++
		case kind == ExpiredEarly && vanished == nil:
			vanished = explain
		}
	}

	if vanished != nil {
		if c.vanished++; c.vanished <= finding.ExamplesMax {
			c.vanishedExamples = append(c.vanishedExamples, vanished)
		}
	}
	if excused {
		c.staleReadCases.Exempt(exemption.LostDisk)
	} else if len(k.acked) > 0 && len(reads) > 0 {
		c.staleReadCases.Pass()
	}
	return false
}

// mayBeLostToFault reports whether a fault that loses data came between the last sign of a write
// and the next read.
func (c *expiryCheck) mayBeLostToFault(w *operation, reads []*operation) bool {
	seen := w.inv.Time
	for _, r := range reads {
		if w.isShownBy(r) {
			seen = max(seen, r.inv.Time)
		}
	}

	next := slices.IndexFunc(reads, func(r *operation) bool { return r.inv.Time > max(seen, w.effectiveBy()) })
	return next >= 0 && c.faults.Losing(timeline.LosesMemory).Spans().Overlap(seen, reads[next].end)
}

// kindOfMiss returns the kind of anomaly for the read r, which misses the write w. returns says
// that a later read, or another one of the last round, reflects w.
func (c *expiryCheck) kindOfMiss(k *keyHistory, w, r *operation, returns bool) string {
	switch {
	case len(r.shown) > 0 && c.mayHaveExpired(w, r.end):
		return OldValueAfterExpiry
	case returns:
		return causality.Stale
	case w.isDelete():
		return replica.Resurrected
	case len(r.shown) == 0 && w.inv.TTL+k.acked[0].inv.TTL > 0:
		return ExpiredEarly
	}
	return replica.LostWrite
}

// An expiryAdapter is a [realTimeAdapter] for which a value need not be shown after its time.
type expiryAdapter struct {
	realTimeAdapter
	check *expiryCheck
}

func (c *expiryCheck) classify(k *keyHistory) finalState {
	register := realTimeAdapter{k, FinalState{RecoveryTime: c.recovery}}
	return finalstate.Classify(expiryAdapter{register, c}, k.finalRounds)
}

// HasPartialWrite counts all writes, because a replica may show an earlier one after an expiry.
func (a expiryAdapter) HasPartialWrite() bool { return a.hasPartialWrite(false, a.rule.RecoveryTime) }

// MissingWrites returns one entry for all reads that miss a write, as for any other register.
func (a expiryAdapter) MissingWrites(reads []*operation) []missingWrite {
	acked := a.check.ackedWritesOf(a.keyHistory)
	var missing missingWrite
	for _, r := range reads {
		if w := a.check.writeMissedBy(acked, r); w != nil {
			missing.Write, missing.From = w, append(missing.From, r)
		}
	}

	if missing.From == nil {
		return nil
	}
	return []missingWrite{missing}
}

// mayDifferByExpiry reports whether the expiry of a value may explain that final reads differ.
func (c *expiryCheck) mayDifferByExpiry(k *keyHistory, r finalState) bool {
	return slices.ContainsFunc(k.ops, func(w *operation) bool {
		return slices.ContainsFunc(r.Reads, w.isShownBy) && c.mayHaveExpired(w, r.Reads[len(r.Reads)-1].end)
	})
}

// checkFinalAgreement reports a key on whose final value the nodes differ, although none misses a
// write.
func (c *expiryCheck) checkFinalAgreement(k *keyHistory) {
	r := c.classify(k)
	if len(k.acked) > 0 && len(r.Reads) > 0 {
		c.lostWriteCases.Pass()
	}

	switch {
	case !r.MustConverge(c.repairs), !r.Differ && !k.IsWritten(): // the claim is not about such keys
	case !r.AllAnswered():
		c.convergenceCases.Exempt(exemption.Unconverged)
	case !r.Differ:
		c.convergenceCases.Pass()
	case c.mayDifferByExpiry(k, r):
		c.convergenceCases.Exempt(exemption.Expired)
	case c.converging, r.Class == finalstate.Changing:
		c.unconvergedKeys++
	default:
		c.addAnomaly(finalstate.DivergentKind, k.name, len(k.ops), func() harness.Anomaly {
			return k.explainDivergence(r)
		})
	}
}

// explain describes a read that is wrong about a write.
func (c *expiryCheck) explain(k *keyHistory, w, r *operation) harness.Anomaly {
	a := harness.Anomaly{
		Key:     k.name,
		Element: w.value,
		Ops:     evidenceLines(w, r),
		Story: []string{
			fmt.Sprintf("%s of key %s%s %s, but %s later %s showed %s.", story.Subject(*w.inv), k.name, w.ttlSuffix(),
				w.describeEffect(), formatSeconds(r.inv.Time-w.effectiveBy()), story.Op(*r.inv), k.describeRead(r)),
		},
	}

	for _, old := range k.acked {
		if old.end >= w.inv.Time {
			continue
		}
		a.Ops = append(a.Ops, evidenceLines(old)...)
		a.Story = append(a.Story,
			fmt.Sprintf("Before it, %s%s %s.", story.Op(*old.inv), old.ttlSuffix(), old.describeEffect()))
		if skew := explainBySkew(old, w, c.faults); skew != "" && !w.isShownBy(r) {
			cause.AttributeToSkew(&a, skew)
		}
	}

	a.Story = append(a.Story, fmt.Sprintf("The check allowed %s for ttl-granularity and clock skew.",
		formatSeconds(c.expiryMargin(w, r.end))))
	addFaultsBetween(&a, c.faults, w.inv.Time, r.end)
	return a
}
