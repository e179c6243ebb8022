package coordinator

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/store"
)

// The test feeds failures to a plan and compares the requests that it makes, written as node>owner.
func TestPlanAsksEachFallbackOnce(t *testing.T) {
	for _, c := range []struct {
		name string
		mode store.Mode
		last store.NodeID
		down string
		fail string // asks that fail, as "node>owner"; all others succeed
		want string

		leaves string // nodes that are about to leave
	}{
		{name: "all well", want: "a>a b>b c>c"},
		{name: "an owner is down", down: "b", want: "a>a d>b c>c"},
		{name: "two are down", down: "a b", want: "d>a e>b c>c"},
		{name: "three are down: one has no fallback", down: "a b c", want: "d>a e>b"},
		{name: "three are down: the coordinator stores a hint", last: "a", down: "b c d", want: "a>a e>b a>c"},
		{name: "an owner fails", fail: "b>b", want: "a>a b>b c>c d>b"},
		{name: "its fallback fails too", fail: "b>b d>b", want: "a>a b>b c>c d>b e>b"},
		{name: "everything fails for it", last: "a", fail: "b>b d>b e>b a>b", want: "a>a b>b c>c d>b e>b a>b c>b"},
		{
			name: "a node that stored the write also refuses the hint", last: "a",
			fail: "b>b d>b e>b a>b c>b",
			want: "a>a b>b c>c d>b e>b a>b c>b",
		},
		{
			name: "a fallback keeps a second hint", last: "a", down: "b c", fail: "e>c a>c",
			want: "a>a d>b e>c a>c d>c",
		},
		{
			name: "a node that stores the write late takes the hint", last: "a", down: "b d e",
			fail: "a>b",
			want: "a>a a>b c>c c>b",
		},
		{
			name: "a leaving owner takes no hint", last: "c", leaves: "a", down: "b d e",
			fail: "c>b", want: "a>a c>b c>c",
		},
		{name: "strict has no fallbacks", mode: store.Strict, down: "b", fail: "c>c", want: "a>a c>c"},
		{
			name: "strict stores hints on the coordinator", mode: store.Strict, last: "a",
			down: "b",
			fail: "c>c", want: "a>a a>b c>c a>c",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := fallbackPlan{
				place: place.withoutLeavingFallbacks(allUpExcept(c.leaves)), mode: c.mode, self: c.last,
				isUp: allUpExcept(c.down),
			}
			for _, o := range place.owners() {
				p.planOwner(o)
			}

			var asked []string
			for i := 0; i < len(p.steps); i++ {
				req := p.steps[i].replicaRequest
				asked = append(asked, string(req.node+">"+req.owner))
				if slices.Contains(strings.Fields(c.fail), asked[i]) {
					p.replaceNode(req)
				} else {
					p.markDone(req)
				}
			}

			if got := strings.Join(asked, " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestFailedRequestIsReplacedOnlyOnce(t *testing.T) {
	p := fallbackPlan{place: place, mode: store.Sloppy, isUp: allUpExcept("")}
	p.planOwner("b")
	p.replaceNode(replicaRequest{"b", "b"}) // the node is overdue
	p.replaceNode(replicaRequest{"b", "b"}) // and then returns an error
	if len(p.steps) != 2 || p.steps[1].replicaRequest != (replicaRequest{"d", "b"}) {
		t.Fatalf("got %v, want 2 steps, the second to d for b", p.steps)
	}
	p.markDone(replicaRequest{"b", "b"})
	if p.replaceNode(replicaRequest{"d", "b"}); len(p.steps) != 2 {
		t.Errorf("a served owner's fallback was replaced: %v", p.steps)
	}
}

// A failed disk stores no hints, whether they were planned before or after the failure.
func TestHintsMoveOffAFailedLocalDisk(t *testing.T) {
	p := fallbackPlan{place: place, self: "a", isUp: allUpExcept("b c e")}
	p.addSentStep(replicaRequest{"a", "a"})
	p.planOwner("b")
	p.planOwner("c")
	p.replaceNode(replicaRequest{"a", "a"})
	p.markDiskFailed()
	p.markDone(replicaRequest{"d", "b"})

	var asked []string
	for _, s := range p.steps {
		asked = append(asked, string(s.node+">"+s.owner))
	}
	if got, want := strings.Join(asked, " "), "a>a d>b a>c d>a d>c"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
