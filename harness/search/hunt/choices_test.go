package hunt

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/nemesis"
)

// sampleStores returns the offers of some typical stores, by name.
func sampleStores() map[string]launch.Offer {
	raft := testOffer(true)
	raft.Faults, raft.Sizes, raft.Values, raft.ValueLimit = nil, nil, nil, 0
	for _, kind := range nemesis.Kinds() {
		choice := launch.FaultChoice{Kind: kind.Name}
		for _, f := range kind.Faults {
			if f.Name == harness.DiskRollback { // typical stores offer no disk fault from here on
				break
			}
			if (namedFault{kind.Name, f.Name}) != crashEach { // they take writes while a node is down
				choice.Names = append(choice.Names, f.Name)
			}
		}
		raft.Faults = append(raft.Faults, choice)
	}

	ring := raft
	ring.Repairs, ring.Nodes, ring.SmallestCluster, ring.Availability = true, 5, 3, "away=1"
	ring.Notice, ring.TimeLimits = 2*time.Second, harness.TimeLimits{Notice: 2 * time.Second}
	slow := ring
	slow.Notice, slow.TimeLimits = 20*time.Second, harness.TimeLimits{Notice: 20 * time.Second}
	slow.SmallestCluster, slow.Values = 0, map[string][]string{"quorum": {"strict", "sloppy"}}
	attached := testOffer(false)
	attached.Faults, _ = splitFaultChoices(attached.Faults, "pause", "kill", "partition")
	attached.Sizes, attached.Values = nil, nil
	return map[string]launch.Offer{"raft": raft, "ring": ring, "slow": slow, "attached": attached}
}

func TestScriptOfTheFirstChoices(t *testing.T) {
	datadriven.RunTest(t, "testdata/choices.txt", func(_ *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		p := newTestPlanner(sampleStores()[d.Cmd], engine.Test{}, 0, persistentState{})
		for range 30 {
			r := p.passSeed()
			fmt.Fprintf(&out, "%s, %s, %v: %s [%s]\n",
				r.Pattern, r.Form, r.Time, r.describe(r.Workload), strings.Join(r.Settings, ","))
		}
		return out.String()
	})
}
