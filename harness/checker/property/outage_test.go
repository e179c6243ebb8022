package property

import (
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/history/timeline"
)

func TestTimeWithoutRequestsIsNoOutage(t *testing.T) {
	const s = time.Second
	request := func(f string, outcome harness.Kind, from, to time.Duration) []harness.Op {
		return []harness.Op{{F: f, Kind: harness.Invoke, Time: from}, {F: f, Kind: outcome, Time: to}}
	}
	for next, want := range map[time.Duration]timeSpan{4 * s: {s, 5 * s}, 15 * s: {s, 4 * s}} {
		all := slices.Concat(
			request(harness.Get, harness.Info, s, 4*s),
			request(harness.Get, harness.OK, next, next+s),
			request(harness.Put, harness.OK, next, next+s),
		)
		for i := range all {
			all[i].Index = i
		}
		for _, writes := range []bool{false, true} {
			if got := findOutages(batch.Of(all).Requests(), writes); !slices.Equal(got, []outage{{want, s}}) {
				t.Errorf("next request at %v, writes %t: got %v, want %v", next, writes, got, want)
			}
		}
	}
}

func TestNodeWithoutAClientIsNotBlamed(t *testing.T) {
	for kind, want := range map[harness.ErrorKind]int{"": 1, errorkind.NoClient: 0} {
		h := []harness.Op{
			{F: harness.ReplicaRead, Kind: harness.Fail, Node: "n1", Key: "a", Error: "no", ErrorKind: kind},
			{F: harness.ReplicaRead, Kind: harness.Fail, Node: "n1", Key: "b", Error: "no", ErrorKind: errorkind.NotSent},
		}
		healed := harness.Op{Evidence: &harness.Evidence{Injected: 1, Healed: 1, Probes: []harness.Probe{{}}}}
		c := livenessChecker{}.newRecoveryCheck(batch.Of(h), batch.Requests{}, timeline.Faults{{LastLine: &healed}})
		if summary := c.check(); c.found.Total() != want || len(c.doubts) != 1-want {
			t.Errorf("%q: found %q, with the doubts %q", kind, summary, c.doubts)
		}
	}
}
