package repair

import (
	"cartwheel/store"
	"cartwheel/store/merkle"
)

// turnsMax is how many repaired keys are remembered. With more, all are forgotten.
const turnsMax = 4096

// A peerKey is a key and the peer with which it was compared.
type peerKey struct {
	peer store.NodeID
	key  store.Key
}

// A turn is the last difference that was repaired for a key, and how often it was repaired in a
// row.
type turn struct {
	local, remote merkle.Sum
	times         uint64
}

// again counts the repairs of a difference, and returns how often the same difference was repaired
// in a row. Records only grow, so no write can bring a repaired difference back. If it comes back,
// the repair failed or a node dropped data. Only the loop may call again.
func (a *AntiEntropy) again(peer store.NodeID, d merkle.Difference) (times uint64) {
	at := peerKey{peer, d.Key}
	t := a.turns[at]
	if t.local != d.Local || t.remote != d.Remote {
		t = turn{local: d.Local, remote: d.Remote}
	}
	if len(a.turns) >= turnsMax {
		clear(a.turns)
	}
	t.times++
	a.turns[at] = t
	return t.times
}
