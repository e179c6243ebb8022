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
				k.user, k.own, k.snapshot = t, nil, nil
			}
			switch {
			case k.ambiguous:
			case s.wrote == nil:
				if a.checkValues(found, t, s) && a.checkOwnWrites(found, t, s) {
					a.recordRead(found, t, s)
				}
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

// checkValues reports whether a read shows only writes that may have committed, each once and in
// the order in which its transaction made them.
func (a *analysis) checkValues(found *finding.Collector, t *transaction, s *step) bool {
	for _, v := range s.read {
		if v.writer == nil && a.AssumeWrites {
			v.writer = &transaction{outcome: harness.Info, steps: []step{{key: s.key, wrote: v}}}
			s.key.written = append(s.key.written, v)
			a.add(v.writer)
		}
		var kind, why string
		switch {
		case v.writer == nil:
			kind, why = GarbageRead, "no transaction wrote "+v.String()
		case v.writer.outcome == harness.Fail:
			kind, why = G1a, v.writer.String()+", which wrote "+v.String()+", failed"
		case v.seenIn == s:
			kind, why = DuplicateElements, v.String()+" was appended only once"
		case !a.Registers && v.previous != nil && v.previous.seenIn != s:
			kind = IncompatibleOrder
			why = v.writer.String() + " appended " + v.previous.String() + " before " + v.String()
		default:
			v.seenIn, v.writer.committed = s, true
			continue
		}
		s.key.broken = true
		a.addRead(found, kind, t, s, why, v.writer)
		return false
	}
	return true
}

// checkOwnWrites reports whether a read shows the writes that its transaction has made so far, and
// none that it makes later.
func (a *analysis) checkOwnWrites(found *finding.Collector, t *transaction, s *step) bool {
	own := s.key.own
	if a.Registers {
		own = own[max(0, len(own)-1):]
	}
	others := len(s.read) - len(own)
	if others < 0 || !slices.Equal(s.read[others:], own) {
		a.addRead(found, Internal, t, s, "it had just written "+a.show(own)+" itself")
		return false
	}
	isOwn := func(v *version) bool { return v.writer == t }
	if i := slices.IndexFunc(s.read[:others], isOwn); i >= 0 {
		a.addRead(found, Internal, t, s, "it wrote "+s.read[i].String()+" only afterwards")
		return false
	}
	return true
}

// recordRead takes a read whose values are sound.
func (a *analysis) recordRead(found *finding.Collector, t *transaction, s *step) {
	k := s.key
	if a.Registers && len(k.own) > 0 {
		return // it shows nothing of other transactions
	}
	base := s.read[:len(s.read)-len(k.own)]
	if k.snapshot != nil && !slices.Equal(base, k.base) {
		a.addRead(found, NonRepeatable, t, s, "it had read "+a.show(k.snapshot.read)+" before")
	}
	k.snapshot, k.base = s, base
	switch v := k.state(base); {
	case v.replaced:
		a.addRead(found, G1b, t, s, v.String()+" is an intermediate state: "+v.writer.String()+
			" wrote the key again before it committed", v.writer)
	case len(k.own) == 0 && (len(v.readers) == 0 || v.readers[len(v.readers)-1] != t):
		v.readers = append(v.readers, t)
	}
	if a.Registers || k.broken {
		return
	}
	common := min(len(s.read), len(k.order))
	if !slices.Equal(s.read[:common], k.order[:common]) {
		k.broken = true
		other := a.showFrom(k.order, divergence(s.read, k.order))
		a.addRead(found, IncompatibleOrder, t, s,
			k.witness.String()+" read "+other+", and neither is a prefix of the other", k.witness)
	} else if len(s.read) > len(k.order) {
		k.order, k.witness = s.read, t
	}
}

// divergence returns the first position at which two lists differ.
func divergence(a, b []*version) (i int) {
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}
	return i
}
