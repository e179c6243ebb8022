package index

import "slices"

// WithOverwrites returns a copy of the key for a store in which a put without a context replaces
// whatever its coordinator holds. Nobody knows what that was, so such a put may supersede any write
// that began before the put had certainly taken effect. It need not supersede any.
func (k *Key) WithOverwrites() *Key {
	out := *k
	out.Writes, out.Answers = slices.Clone(k.Writes), slices.Clone(k.Answers)

	// A put has taken effect once it is acknowledged or shown. If it never is, it hides nothing.
	appliedBy := make([]int32, len(k.Writes))
	for i := range slices.Backward(k.Answers) {
		a := &k.Answers[i]
		for _, w := range append(slices.Clip(k.ObservedWrites(a)), a.Write) {
			if w >= 0 {
				appliedBy[w] = a.Done
			}
		}
	}

	for i := range out.Writes {
		w := &out.Writes[i]
		if w.From != None {
			from := &out.Answers[w.From]
			out.inheritUnknownPasts(from)
			w.Incomplete, w.unknownBefore = w.Incomplete || from.Incomplete, max(w.unknownBefore, from.unknownBefore)
		}
		if w.Tombstone || len(k.Lines[w.Inv].Context) > 0 {
			continue
		}

		for j := 0; j < len(out.Writes) && out.Writes[j].Inv < appliedBy[i]; j++ {
			if other := &out.Writes[j]; j != i && other.Effective() {
				other.MayBeOverwritten, w.Incomplete, w.unknownBefore = true, true, appliedBy[i]
			}
		}
	}

	for i := range out.Answers {
		out.inheritUnknownPasts(&out.Answers[i])
	}
	return &out
}

// inheritUnknownPasts lets an answer cover all that its siblings may supersede.
func (k *Key) inheritUnknownPasts(a *Answer) {
	for _, s := range k.ObservedWrites(a) {
		if s >= 0 {
			a.Incomplete = a.Incomplete || k.Writes[s].Incomplete
			a.unknownBefore = max(a.unknownBefore, k.Writes[s].unknownBefore)
		}
	}
}
