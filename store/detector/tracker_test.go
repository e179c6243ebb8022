package detector

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"pgregory.net/rapid"

	"cartwheel/store"
)

// TestScript runs the scripts in testdata against the pure state machine.
func TestScript(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		tr := newPeerTracker(Options{Self: "n1", Peers: []store.NodeID{
			"n3", "n1",
			"n2",
		}}.withDefaults(), 0, noJitter)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var out strings.Builder
			for line := range strings.Lines(d.Input) {
				f := strings.Fields(line)
				at, err := time.ParseDuration(f[0])
				if err != nil {
					d.Fatalf(t, "%v", err)
				}
				fmt.Fprintf(&out, "%-26s -> %s\n", strings.TrimSpace(line), applyEvent(tr, at, f[1], f[2:]))
			}
			return out.String()
		})
	})
}

func noJitter(store.NodeID, uint64) time.Duration { return 0 }

// applyEvent feeds one event to the tracker and describes the result.
func applyEvent(tr *peerTracker, at time.Duration, event string, args []string) string {
	if event == "beat" {
		probes, stalled := tr.tick(at)
		said := fmt.Sprintf("probe %v", probes)
		if stalled > 0 {
			said = fmt.Sprintf("was stopped for %v, %s", stalled, said)
		}
		return said
	}

	n := store.NodeID(args[0])
	switch event {
	case "fail":
		tr.recordFailure(n, at)
	case "ok":
		tr.recordSuccess(n, at)
	case "probe-fail":
		tr.recordFailure(n, at)
		tr.endProbe(n)
	case "probe-ok":
		tr.recordSuccess(n, at)
		tr.endProbe(n)
	default:
		panic("unknown event " + event)
	}

	if tr.isUp(n) {
		return fmt.Sprintf("%s up", n)
	}
	return fmt.Sprintf("%s down", n)
}

// Unless this node was paused, a peer is down exactly if its last Options.Failures requests
// failed.
func TestPeerIsDownAfterConsecutiveFailures(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := Options{Self: "n1", Peers: []store.NodeID{"n2"}, Failures: rapid.IntRange(1, 4).Draw(t,
			"failures")}.withDefaults()
		tr := newPeerTracker(o, 0, noJitter)
		inARow, now := 0, time.Duration(0)
		for range rapid.IntRange(1, 50).Draw(t, "events") {
			now += time.Duration(rapid.IntRange(0, 300).Draw(t, "ms")) * time.Millisecond
			tr.tick(now)
			if rapid.Bool().Draw(t, "ok") {
				inARow = 0
				tr.recordSuccess("n2", now)
			} else {
				inARow++
				tr.recordFailure("n2", now)
			}
			if got, want := tr.isUp("n2"), inARow < o.Failures; got != want {
				t.Fatalf("after %d failures in a row of %d: up %v, want %v", inARow, o.Failures, got, want)
			}
		}
	})
}
