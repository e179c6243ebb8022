package nemesis

import (
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestLastingDamageWaitsForTheLastChangeOfMembers(t *testing.T) {
	damage := func(id string, at time.Duration, stays bool) harness.Fault {
		return harness.Fault{ID: id, Kind: DiskKind, Start: at, Disk: &harness.DiskFault{Stays: stays}}
	}
	var kept []string
	for _, f := range dropDamageBeforeChanges([]harness.Fault{
		damage("before", 1, true), damage("repaired", 2, false),
		{ID: "change", Kind: MembershipKind, Start: 3, Stop: 6},
		damage("during", 5, true), damage("after", 6, true),
	}) {
		kept = append(kept, f.ID)
	}

	if !slices.Equal(kept, []string{"repaired", "change", "after"}) {
		t.Errorf("kept %v, want [repaired change after]", kept)
	}
}
