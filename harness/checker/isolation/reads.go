package isolation

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
)

// checkReads finds the anomalies that need no graph. It also records who read which version, which
// transactions committed, and the order of each list.
func (a *analysis) checkReads(found *finding.Collector) {
	for _, t := range a.txns {
		if t.outcome != harness.OK {
			continue
		}
		for i := range t.steps {
			o := &t.steps[i]
			k := o.key
			if k.currentTxn != t {
				k.currentTxn, k.wasRead, k.ownWrites, k.lastTxnRead = t, false, nil, nil
			}
			switch {
			case k.ambiguous:
			case o.wrote == nil:
				a.checkRead(found, t, o)
			default:
				if k.lastTxnRead != nil && len(k.ownWrites) == 0 {
					v := k.lastVersionRead(k.readWithoutOwnWrites)
					v.updaters = append(v.updaters, t)
				}
				k.ownWrites = append(k.ownWrites, o.wrote)
			}
		}
	}
	for _, k := range a.keys {
		for _, v := range append([]*version{&k.initial}, k.written...) {
			if len(v.updaters) > 1 {
				found.Add(LostUpdate, len(v.updaters), func() harness.Anomaly {
					return a.explainLostUpdate(k, v)
				})
			}
		}
	}
}

// lastVersionRead returns the version that a read ends with.
func (k *keyHistory) lastVersionRead(read []*version) *version {
	if len(read) == 0 {
		return &k.initial
	}
	return read[len(read)-1]
}

// checkRead checks one read, and records what it shows. It goes on after an anomaly as far as it
// can, because a weak model may allow that anomaly and forbid another one.
func (a *analysis) checkRead(found *finding.Collector, t *transaction, o *microOp) {
	k := o.key
	if !k.wasRead {
		k.wasRead = true
		k.readers++
	}

	sound := a.validateReadVersions(found, t, o)
	switch {
	case len(sound) < len(o.read):
	case !a.checkOwnWrites(found, t, o):
		a.recordReader(found, t, o, k.lastVersionRead(o.read))
	case !a.Registers || len(k.ownWrites) == 0:
		// A register that the transaction has already written is left out, because reading it shows
		// nothing of other transactions.
		base := o.read[:len(o.read)-len(k.ownWrites)]
		if k.lastTxnRead != nil && !slices.Equal(base, k.readWithoutOwnWrites) {
			a.reportAnomalousRead(found, NonRepeatable, t, o, "it had read "+a.formatRead(k.lastTxnRead.read)+" before")
		}
		k.lastTxnRead, k.readWithoutOwnWrites = o, base
		if v := k.lastVersionRead(base); len(k.ownWrites) == 0 || v.isIntermediate {
			a.recordReader(found, t, o, v)
		}
	}

	if !a.Registers {
		a.checkAndExtendListOrder(found, t, o, sound)
	}
}

// validateReadVersions checks that a read shows only writes that may have committed, each once and
// in the order in which their transaction made them. It returns the values for which that holds.
func (a *analysis) validateReadVersions(found *finding.Collector, t *transaction, o *microOp) []*version {
	k := o.key
	var unsound []int     // positions in the read
	var reported []string // the kinds of anomalies already reported for this read
	for i, v := range o.read {
		if v.writer == nil && a.AllowUnrecordedWrites {
			v.writer = &transaction{outcome: harness.Info, steps: []microOp{{key: k, wrote: v}}}
			k.written = append(k.written, v)
			a.addTransaction(v.writer)
		}

		var kind, why string
		switch {
		case v.writer == nil:
			kind, why = GarbageRead, "no transaction wrote "+v.String()
		case v.seenIn == o:
			kind, why = DuplicateElements, v.String()+" was appended only once"
		case v.writer.outcome == harness.Fail:
			kind, why = G1a, v.writer.String()+", which wrote "+v.String()+", failed"
		case !a.Registers && v.previousOwnWrite != nil && v.previousOwnWrite.seenIn != o:
			kind = IncompatibleOrder
			why = v.writer.String() + " appended " + v.previousOwnWrite.String() + " before " + v.String()
		}

		if v.seenIn = o; kind == "" {
			v.writer.committed = true
			k.sawUnrecordedWrite = k.sawUnrecordedWrite || v.writer.inv == nil
			k.sawRecordedWrite = k.sawRecordedWrite || v.writer.inv != nil && v.writer != t
			continue
		}

		// An aborted read of a register says nothing about the other reads of its key.
		k.hasAnomalousReads = k.hasAnomalousReads || !a.Registers || kind != G1a
		if unsound = append(unsound, i); !slices.Contains(reported, kind) {
			reported = append(reported, kind)
			a.reportAnomalousRead(found, kind, t, o, why, v.writer)
		}
	}

	if unsound == nil {
		return o.read
	}

	var sound []*version
	for i, v := range o.read {
		if _, bad := slices.BinarySearch(unsound, i); !bad {
			sound = append(sound, v)
		}
	}
	return sound
}

// checkOwnWrites reports whether a read shows the writes that its transaction has made so far, and
// none that it makes later.
func (a *analysis) checkOwnWrites(found *finding.Collector, t *transaction, o *microOp) bool {
	own := o.key.ownWrites
	isLater := func(v *version) bool { return v.writer == t && !slices.Contains(own, v) }
	if i := slices.IndexFunc(o.read, isLater); i >= 0 {
		a.reportAnomalousRead(found, FutureRead, t, o, "it wrote "+o.read[i].String()+" only afterwards")
		return false
	}
	if a.Registers {
		own = own[max(0, len(own)-1):]
	}

	if others := len(o.read) - len(own); others < 0 || !slices.Equal(o.read[others:], own) {
		a.reportAnomalousRead(found, InternalAnomaly, t, o, "it had just written "+a.formatRead(own)+" itself")
		return false
	}
	return true
}

// recordReader records that a transaction read a version, unless it wrote that version itself.
func (a *analysis) recordReader(found *finding.Collector, t *transaction, o *microOp, v *version) {
	switch {
	case v.writer == t:
	case v.isIntermediate:
		a.reportAnomalousRead(found, G1b, t, o, v.String()+" is an intermediate state: "+v.writer.String()+
			" wrote the key again before it committed", v.writer)
	case len(v.readers) == 0 || v.readers[len(v.readers)-1] != t:
		v.readers = append(v.readers, t)
	}
}

// checkAndExtendListOrder keeps the longest read of a list, and checks that all others are prefixes
// of it.
func (a *analysis) checkAndExtendListOrder(found *finding.Collector, t *transaction, o *microOp, list []*version) {
	k := o.key
	if i := firstDifference(list, k.order); !k.hasAnomalousReads && i < min(len(list), len(k.order)) {
		k.hasAnomalousReads = true
		a.reportAnomalousRead(found, IncompatibleOrder, t, o, k.longestReader.String()+" read "+
			a.formatReadAround(k.order, i)+", and neither is a prefix of the other", k.longestReader)
	}
	if len(list) > len(k.order) {
		k.order, k.longestReader = list, t
	}
}

// firstDifference returns the first position at which two lists differ.
func firstDifference(a, b []*version) (i int) {
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	return i
}
