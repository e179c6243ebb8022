package repair

import (
	"cartwheel/store"
	"cartwheel/store/merkle"
)

// rememberedRepairsMax limits how many repaired keys are remembered. At the limit, all are
// forgotten.
const rememberedRepairsMax = 4096

// A peerKey is a key and the peer with which it was compared.
type peerKey struct {
	peer store.NodeID
	key  store.Key
}

// A repairStreak is the last difference that was repaired for a key, and how many times in a row
// it was repaired.
type repairStreak struct {
	local, remote merkle.Sum
	times         uint64
}

// recordRepairStreak records the repair of a difference, and returns how many times in a row the
// same difference was repaired. Records only grow, so no write can bring a repaired difference
// back. If it comes back, the repair failed or a node dropped data. Only the loop may call
// recordRepairStreak.
func (a *AntiEntropy) recordRepairStreak(peer store.NodeID, d merkle.Difference) (times uint64) {
	at := peerKey{peer, d.Key}
	t := a.repairStreaks[at]
	if t.local != d.Local || t.remote != d.Remote {
		t = repairStreak{local: d.Local, remote: d.Remote}
	}
	if len(a.repairStreaks) >= rememberedRepairsMax {
		clear(a.repairStreaks)
	}
	t.times++
	a.repairStreaks[at] = t
	return t.times
}
