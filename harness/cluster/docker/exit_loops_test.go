package docker

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestExitLoopIsHopelessOnlyIfNothingElseStarts(t *testing.T) {
	for name, c := range map[string]struct {
		other startingService
		want  bool
	}{
		"beside another loop":    {startingService{exits: 9}, true},
		"beside a ready node":    {startingService{awaitsPeers: true}, true},
		"beside a slow database": {startingService{}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var loops exitLoops
			looping := &startingService{exits: loopingExitsMin}
			if loops.observe(looping) {
				t.Errorf("%s: hopeless at once, want a minute of patience", name)
			}

			time.Sleep(2 * time.Minute)
			loops.observe(&c.other)
			if got := loops.observe(looping); got != c.want {
				t.Errorf("%s: got %t, want %t", name, got, c.want)
			}
		})
	}
}
