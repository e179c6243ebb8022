package realnodes

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/suite"
)

func TestAHuntLeavesOutValuesThatCannotExpireWithinARound(t *testing.T) {
	for _, c := range []struct {
		named      string
		rest, load time.Duration
		kept       bool
	}{
		{"all", 6 * time.Second, 0, true},
		{"all", 12 * time.Minute, 0, false},
		{"all", 12 * time.Minute, 12 * time.Minute, true},
		{"ttl", 12 * time.Minute, 0, true},
	} {
		h := &Hunt{offer: suite.Offer{
			Workloads: []string{"register", "ttl"}, Traits: map[string]suite.Traits{"ttl": {Rest: c.rest}},
		}}
		h.Workloads = []string{c.named}
		h.Knobs.Time = c.load
		h.dropSlowExpiry()
		said := strings.Contains(strings.Join(h.offer.Skipped, ""), "--workload ttl --time 12m")
		if slices.Contains(h.offer.Workloads, "ttl") != c.kept || said == c.kept {
			t.Errorf("%+v: got %q, and left out %q", c, h.offer.Workloads, h.offer.Skipped)
		}
	}
}
