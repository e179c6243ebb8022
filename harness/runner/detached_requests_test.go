package runner_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/nemesis"
)

// runWithSlowRequests has a fault from 2 s to 8 s. Meanwhile, and from 12 s on, one in so many
// requests takes two seconds. It returns the requests that began in the fault, and the most that
// were open at once during and after it.
func runWithSlowRequests(t *testing.T, keepsRate bool, every uint64) (begun, openDuring, openAfter int) {
	const start, stop, again = 2 * time.Second, 8 * time.Second, 12 * time.Second
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 1)
		o := &fx.options
		o.Nemesis = &nemesis.Pause{}
		o.Schedule = []harness.Fault{{
			ID: "f1", Kind: nemesis.PauseKind, Name: "one", Start: start, Stop: stop,
			Nodes: []harness.NodeID{"n5"},
		}}

		o.Time, o.Rate, o.Workload.KeepsRate = 16*time.Second, 200, keepsRate
		invoke := o.Workload.Invoke
		o.Workload.Invoke = func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
			if hash(op.Index)%every == 0 && (start < op.Time && op.Time < stop || op.Time > again) {
				time.Sleep(2 * time.Second)
			}
			return invoke(ctx, c, op)
		}

		res, h, err := fx.run(t)
		if err != nil || res.Verdict != harness.Valid {
			t.Fatalf("got error %v and verdict %s, want valid: %s", err, res.Verdict, joinReasons(res))
		}

		open := 0
		if fx.store.opened > 10+5*32+res.Stats.Info {
			t.Errorf("%d clients were opened, want at most %d", fx.store.opened, 10+5*32+res.Stats.Info)
		}

		for _, op := range h {
			switch {
			case op.Process < 0:
			case op.Kind != harness.Invoke:
				open--
			case op.Time > again:
				open++
				openAfter = max(openAfter, open)
			default:
				open++
				openDuring = max(openDuring, open)
			}
		}

		for _, p := range history.Pairs(h) {
			op := h[p.Invoke]
			if op.Process < 0 || op.Node == "n5" {
				continue
			}
			if p.Completion < 0 || h[p.Completion].Kind != harness.OK {
				t.Fatalf("the history lacks the true outcome of %+v", op)
			}
			if start < op.Time && op.Time < stop {
				begun++
			}
		}
	})
	return begun, openDuring, openAfter
}

func TestRequestsThatHangUnderAFaultDoNotStopTheOthers(t *testing.T) {
	if begun, open, _ := runWithSlowRequests(t, false, 10); begun > 400 || open > 10 {
		t.Errorf("threads that wait began %d requests, with up to %d open", begun, open)
	}
	if begun, _, _ := runWithSlowRequests(t, true, 10); begun < 900 {
		t.Errorf("%d of about 1200 requests began, want at least 900", begun)
	}
}

func TestOpenRequestsAreBounded(t *testing.T) {
	if _, during, after := runWithSlowRequests(t, true, 1); during != 10+5*32 || after != 10 {
		t.Errorf("up to %d requests were open under the fault, and %d without one", during, after)
	}
}
