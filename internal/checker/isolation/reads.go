package isolation

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
)

// checkReads finds the anomalies that need no graph. It also records who read which version, which
// transactions committed, and the order of each list.
func (a *analysis) checkReads(found *finding.Collector) {
	for _, t := range a.txns {
		if t.outcome != harness.OK {
			continue
		}
		for i := range t.steps {
			s := &t.steps[i]
			k := s.key
			if k.user != t {
				k.user, k.wasRead, k.own, k.snapshot = t, false, nil, nil
			}
			switch {
			case k.ambiguous:
			case s.wrote == nil:
				a.checkRead(found, t, s)
			default:
				if k.snapshot != nil && len(k.own) == 0 {
					v := k.state(k.base)
					v.updaters = append(v.updaters, t)
				}
				k.own = append(k.own, s.wrote)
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

// state returns the version that a read ends with.
func (k *key) state(read []*version) *version {
	if len(read) == 0 {
		return &k.initial
	}
	return read[len(read)-1]
}

// checkRead checks one read, and records what it shows. It goes on after an anomaly as far as it
// can, because a weak model may allow that anomaly and forbid another one.
func (a *analysis) checkRead(found *finding.Collector, t *transaction, s *step) {
	k := s.key
	if !k.wasRead {
		k.wasRead = true
		k.readers++
	}
	sound := a.checkValues(found, t, s)
	switch {
	case len(sound) < len(s.read):
	case !a.checkOwnWrites(found, t, s):
		a.recordReader(found, t, s, k.state(s.read))
	case !a.Registers || len(k.own) == 0:
		// A register that the transaction has already written is left out, because reading it shows
		// nothing of other transactions.
		base := s.read[:len(s.read)-len(k.own)]
		if k.snapshot != nil && !slices.Equal(base, k.base) {
			a.addRead(found, NonRepeatable, t, s, "it had read "+a.show(k.snapshot.read)+" before")
		}
		k.snapshot, k.base = s, base
		if v := k.state(base); len(k.own) == 0 || v.replaced {
			a.recordReader(found, t, s, v)
		}
	}
	if !a.Registers {
		a.recordOrder(found, t, s, sound)
	}
}

// checkValues checks that a read shows only writes that may have committed, each once and in the
// order in which their transaction made them. It returns the values for which that holds.
func (a *analysis) checkValues(found *finding.Collector, t *transaction, s *step) []*version {
	k := s.key
	var unsound []int     // positions in the read
	var reported []string // the kinds of anomalies already reported for this read
	for i, v := range s.read {
		if v.writer == nil && a.AssumeWrites {
			v.writer = &transaction{outcome: harness.Info, steps: []step{{key: k, wrote: v}}}
			k.written = append(k.written, v)
			a.add(v.writer)
		}
		var kind, why string
		switch {
		case v.writer == nil:
			kind, why = GarbageRead, "no transaction wrote "+v.String()
		case v.seenIn == s:
			kind, why = DuplicateElements, v.String()+" was appended only once"
		case v.writer.outcome == harness.Fail:
			kind, why = G1a, v.writer.String()+", which wrote "+v.String()+", failed"
		case !a.Registers && v.previous != nil && v.previous.seenIn != s:
			kind = IncompatibleOrder
			why = v.writer.String() + " appended " + v.previous.String() + " before " + v.String()
		}
		if v.seenIn = s; kind == "" {
			v.writer.committed = true
			k.readAssumed = k.readAssumed || v.writer.inv == nil
			k.readRecorded = k.readRecorded || v.writer.inv != nil && v.writer != t
			continue
		}
		// An aborted read of a register says nothing about the other reads of its key.
		k.broken = k.broken || !a.Registers || kind != G1a
		if unsound = append(unsound, i); !slices.Contains(reported, kind) {
			reported = append(reported, kind)
			a.addRead(found, kind, t, s, why, v.writer)
		}
	}
	if unsound == nil {
		return s.read
	}
	var sound []*version
	for i, v := range s.read {
		if _, bad := slices.BinarySearch(unsound, i); !bad {
			sound = append(sound, v)
		}
	}
	return sound
}

// checkOwnWrites reports whether a read shows the writes that its transaction has made so far, and
// none that it makes later.
func (a *analysis) checkOwnWrites(found *finding.Collector, t *transaction, s *step) bool {
	own := s.key.own
	isLater := func(v *version) bool { return v.writer == t && !slices.Contains(own, v) }
	if i := slices.IndexFunc(s.read, isLater); i >= 0 {
		a.addRead(found, FutureRead, t, s, "it wrote "+s.read[i].String()+" only afterwards")
		return false
	}
	if a.Registers {
		own = own[max(0, len(own)-1):]
	}
	if others := len(s.read) - len(own); others < 0 || !slices.Equal(s.read[others:], own) {
		a.addRead(found, Internal, t, s, "it had just written "+a.show(own)+" itself")
		return false
	}
	return true
}

// recordReader records that a transaction read a version, unless it wrote that version itself.
func (a *analysis) recordReader(found *finding.Collector, t *transaction, s *step, v *version) {
	switch {
	case v.writer == t:
	case v.replaced:
		a.addRead(found, G1b, t, s, v.String()+" is an intermediate state: "+v.writer.String()+
			" wrote the key again before it committed", v.writer)
	case len(v.readers) == 0 || v.readers[len(v.readers)-1] != t:
		v.readers = append(v.readers, t)
	}
}

// recordOrder keeps the longest read of a list, and checks that all others are prefixes of it.
func (a *analysis) recordOrder(found *finding.Collector, t *transaction, s *step, list []*version) {
	k := s.key
	if i := divergence(list, k.order); !k.broken && i < min(len(list), len(k.order)) {
		k.broken = true
		a.addRead(found, IncompatibleOrder, t, s, k.witness.String()+" read "+
			a.showFrom(k.order, i)+", and neither is a prefix of the other", k.witness)
	}
	if len(list) > len(k.order) {
		k.order, k.witness = list, t
	}
}

// divergence returns the first position at which two lists differ.
func divergence(a, b []*version) (i int) {
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	return i
}
