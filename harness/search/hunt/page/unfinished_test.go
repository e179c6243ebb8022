package page

import "testing"

func TestOnlyAFinishedHuntCallsAFailureNotSeen(t *testing.T) {
	var p huntPage
	p.Plan.Parts, p.Plan.Known = 1, map[string]string{"lost-write under power": "no sync"}
	for p.Done = range 2 {
		if got := p.UnseenFailures(); len(got) != p.Done {
			t.Errorf("with %d of 1 parts: %+v, want %d unseen failures", p.Done, got, p.Done)
		}
	}
}
