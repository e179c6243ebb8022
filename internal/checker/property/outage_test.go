package property

import (
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/text/storeerror"
)

func TestTimeWithoutRequestsIsNoOutage(t *testing.T) {
	const s = time.Second
	for next, want := range map[time.Duration]span{4 * s: {s, 5 * s}, 15 * s: {s, 4 * s}} {
		read := request{span: span{next, next + s}, served: true}
		all := []request{{span: span{s, 4 * s}}, read, {span: read.span, served: true, write: true}}
		for _, writes := range []bool{false, true} {
			if got := outages(all, writes); !slices.Equal(got, []span{want}) {
				t.Errorf("next request at %v, writes %t: got %v, want %v", next, writes, got, want)
			}
		}
	}
}

func TestNodeWithoutAClientIsNotBlamed(t *testing.T) {
	for text, want := range map[string]int{"connection refused": 1, storeerror.NoClient: 0} {
		h := []harness.Op{{F: harness.ReplicaRead, Kind: harness.Fail, Node: "n1", Error: text}}
		e := liveness{}.endingOf(h, nil, []fault{{undone: true}})
		if summary := e.check(); e.found.Total() != want || len(e.doubts) != 1-want {
			t.Errorf("%s: found %q, with the doubts %q", text, summary, e.doubts)
		}
	}
}
