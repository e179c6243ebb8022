package final

import "time"

const (
	// convergenceTrendWaitMin is the shortest wait that can show that keys are still converging.
	convergenceTrendWaitMin = 5 * time.Second
	// Keys may converge in the first readRepairRounds rounds only because the reads have repaired
	// them. That does not show that the store is working on the other keys.
	readRepairRounds = 4
)

// A round is one read of all keys that had not converged.
type round struct {
	end       time.Duration
	converged int // how many of its keys
}

// A wait has the facts that decide whether to keep waiting for keys that have not converged.
type wait struct {
	rounds        []round // at least one
	deadline      time.Duration
	repairAgainAt time.Duration // see [keyReader.secondRepairTime]

	isInterrupted    bool
	lacksNode        bool // a node that must serve has stopped answering
	failsPermanently bool // all nodes return an error that will not go away
}

// A decision says how a wait goes on.
type decision string

const (
	readAgain   decision = "read again"
	repairAgain decision = "repair again"
	stopFinal   decision = "stop, the state is final"
	stopOpen    decision = "stop, the keys may still converge" // the keys that are left prove nothing
)

// decide ends a wait at its deadline. If the number of unconverged keys fell too early to show a
// trend, the wait goes on until the number falls again, or has not fallen for a third of the wait.
func (w wait) decide() decision {
	first, now := w.rounds[0].end, w.rounds[len(w.rounds)-1].end
	progress := len(w.rounds) - 1 // the last round in which a key converged; the first does not count
	for progress > 0 && w.rounds[progress].converged == 0 {
		progress--
	}

	isFalling := progress > 0 && w.rounds[progress].end > now-(now-first)/3
	showsTrend := progress >= readRepairRounds && now-first >= convergenceTrendWaitMin
	switch {
	case w.isInterrupted && isFalling:
		return stopOpen
	case w.isInterrupted:
		return stopFinal
	case w.lacksNode:
		return stopOpen
	case w.failsPermanently:
		return stopFinal
	case w.repairAgainAt > 0 && now >= w.repairAgainAt:
		return repairAgain
	case now < w.deadline, isFalling && !showsTrend:
		return readAgain
	case isFalling:
		return stopOpen
	}
	return stopFinal
}
