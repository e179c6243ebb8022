package repair

import (
	"cartwheel/store"
	"cartwheel/store/merkle"
)

// repeatsMax limits how many repaired keys are remembered. At the limit, all are forgotten.
const repeatsMax = 4096

// A peerKey is a key and the peer with which it was compared.
type peerKey struct {
	peer store.NodeID
	key  store.Key
}

// A repeatedRepair is the last difference that was repaired for a key, and how many times in a row
// it was repaired.
type repeatedRepair struct {
	local, remote merkle.Sum
	times         uint64
}

// countRepeat records the repair of a difference, and returns how many times in a row the same
// difference was repaired. Records only grow, so no write can bring a repaired difference back. If
// it comes back, the repair failed or a node dropped data. Only the loop may call countRepeat.
func (a *AntiEntropy) countRepeat(peer store.NodeID, d merkle.Difference) (times uint64) {
	at := peerKey{peer, d.Key}
	t := a.repeats[at]
	if t.local != d.Local || t.remote != d.Remote {
		t = repeatedRepair{local: d.Local, remote: d.Remote}
	}
	if len(a.repeats) >= repeatsMax {
		clear(a.repeats)
	}
	t.times++
	a.repeats[at] = t
	return t.times
}
