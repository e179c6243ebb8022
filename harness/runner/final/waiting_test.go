package final

import (
	"testing"
	"time"
)

// roundsEvery returns rounds at equal intervals, in each of which some keys have converged.
func roundsEvery(interval time.Duration, converged ...int) (rounds []round) {
	for i, keys := range converged {
		rounds = append(rounds, round{end: time.Duration(i+1) * interval, converged: keys})
	}
	return rounds
}

func TestWaitDecidesByItsRounds(t *testing.T) {
	const s = time.Second
	stuck, falling := roundsEvery(5*s, 90, 0, 0, 0, 0, 0), roundsEvery(5*s, 90, 1, 1, 1, 1, 1)
	for name, c := range map[string]struct {
		wait
		want decision
	}{
		"before the deadline":              {wait{rounds: stuck, deadline: 31 * s}, readAgain},
		"stuck at the deadline":            {wait{rounds: stuck, deadline: 30 * s}, stopFinal},
		"falling at the deadline":          {wait{rounds: falling, deadline: 30 * s}, stopOpen},
		"the first round is no progress":   {wait{rounds: roundsEvery(30*s, 90), deadline: 30 * s}, stopFinal},
		"no progress in the last third":    {wait{rounds: roundsEvery(5*s, 9, 1, 1, 1, 0, 0), deadline: 30 * s}, stopFinal},
		"progress in the last third":       {wait{rounds: roundsEvery(5*s, 9, 0, 0, 0, 1, 0), deadline: 30 * s}, stopOpen},
		"read repair may explain progress": {wait{rounds: roundsEvery(10*s, 9, 1, 1, 1), deadline: 30 * s}, readAgain},
		"too short for a trend":            {wait{rounds: roundsEvery(s/2, 9, 1, 1, 1, 1, 1), deadline: s}, readAgain},
		"interrupted while stuck":          {wait{rounds: stuck, deadline: 60 * s, isInterrupted: true}, stopFinal},
		"interrupted while falling":        {wait{rounds: falling, deadline: 60 * s, isInterrupted: true}, stopOpen},
		"a node is missing":                {wait{rounds: stuck, deadline: 60 * s, lacksNode: true}, stopOpen},
		"all nodes fail for good":          {wait{rounds: falling, deadline: 60 * s, failsPermanently: true}, stopFinal},
		"before the second repair":         {wait{rounds: stuck, deadline: 80 * s, repairAgainAt: 40 * s}, readAgain},
		"no verdict without that repair":   {wait{rounds: stuck, deadline: 30 * s, repairAgainAt: 15 * s}, repairAgain},
	} {
		if got := c.decide(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
