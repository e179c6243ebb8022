package index

import (
	"context"
	"math"
)

// computeCausalPasts computes the causal past of every write and answer, and assigns the writes to
// chains.
func (k *Key) computeCausalPasts(ctx context.Context) error {
	k.attributeSiblings()
	k.build = nil
	for i := range k.Writes {
		if i%256 == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := k.placeInChain(int32(i)); err != nil {
			return err
		}
	}

	first := make(map[int32]int32) // maps a context to an earlier answer that had it
	for i := range k.Answers {
		if i%256 == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}

		a := &k.Answers[i]
		if same, ok := first[a.Token]; a.Token != 0 && ok && k.Answers[same].Set == a.Set &&
			k.Answers[same].SiblingCount == a.SiblingCount && !a.isBareAck() {
			a.Covered, a.Incomplete = k.Answers[same].Covered, a.Incomplete || k.Answers[same].Incomplete
			a.unknownBefore = k.Answers[same].unknownBefore
			continue
		}
		if a.Token != 0 && !a.isBareAck() {
			first[a.Token] = int32(i)
		}

		before := a.Covered
		k.computeCovered(a, int32(len(k.Writes)))
		if a.SiblingCount > 1 && before == nil {
			k.cells += len(a.Covered)
		}
		if k.cells > vectorEntriesPerKeyMax {
			return errTooWide
		}
	}
	return nil
}

// computeCovered sets a.Covered to the answer's siblings and their causal pasts. Writes from
// position limit on have no past yet; if the answer contains one, computeCovered leaves a.Covered
// unset and returns true.
func (k *Key) computeCovered(a *Answer, limit int32) (later bool) {
	var down Vector
	for _, s := range k.ObservedWrites(a) {
		switch {
		case s == Ambiguous: // it has the past of one of the deletes
			a.Incomplete = true
		case s < 0: // an unidentified sibling has an unknown past
			a.Incomplete, a.unknownBefore = true, a.Done
		case s >= limit:
			later = true
		default:
			down = down.Union(k.Writes[s].Covered)
			a.Incomplete = a.Incomplete || k.Writes[s].Incomplete
			a.unknownBefore = max(a.unknownBefore, k.Writes[s].unknownBefore)
		}
	}

	if !later {
		a.Covered = down
	}
	return later
}

func (k *Key) lastOfChain(chain int32) int32 { return k.Chains[chain][len(k.Chains[chain])-1] }

// placeInChain computes the causal past of write i, and appends the write to a chain.
func (k *Key) placeInChain(i int32) error {
	w := &k.Writes[i]
	var direct []int32
	if w.From != None {
		from := &k.Answers[w.From]
		direct = k.ObservedWrites(from)
		if from.Covered == nil && k.computeCovered(from, i) {
			w.Incomplete = true // its context came from a response with a future write
			w.unknownBefore = math.MaxInt32
			for _, s := range direct {
				if s >= 0 && s < i {
					w.Covered = w.Covered.Union(k.Writes[s].Covered)
				}
			}
		} else {
			w.Covered = from.Covered
		}
		w.Incomplete = w.Incomplete || from.Incomplete
		w.unknownBefore = max(w.unknownBefore, from.unknownBefore)
	}

	w.Chain = None
	for _, s := range direct {
		if s >= 0 && s < i && k.lastOfChain(k.Writes[s].Chain) == s {
			w.Chain = k.Writes[s].Chain
			break
		}
	}

	for c := 0; w.Chain == None && c < len(w.Covered); c++ {
		if w.Covered[c] > 0 && int32(len(k.Chains[c])) <= w.Covered[c] {
			w.Chain = int32(c)
		}
	}

	if w.Chain == None {
		w.Chain = int32(len(k.Chains))
		k.Chains = append(k.Chains, nil)
	}

	k.Chains[w.Chain] = append(k.Chains[w.Chain], i)
	w.Pos = int32(len(k.Chains[w.Chain]))
	w.Covered = w.Covered.With(w.Chain, w.Pos)
	if k.cells += len(w.Covered); k.cells > vectorEntriesPerKeyMax {
		return errTooWide
	}
	return nil
}
