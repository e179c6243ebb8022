package nemesis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/schedule"
)

type zonedTarget struct {
	harness.Target
	zones harness.Zones
}

func (t zonedTarget) Traits() optional.Traits { return optional.Traits{Zones: t.zones} }

func TestZoneFaultsTakeEachZoneInTurn(t *testing.T) {
	c := fake.New(5)
	for _, k := range []Kind{partitionFaults, killFaults, powerFaults} {
		n := k.New([]string{zoneFaultName}, schedule.Timing{})
		n.(harness.TargetAware).SetTarget(zonedTarget{zones: harness.Zones{"a", "b", "c"}})
		plan := n.Plan(rand.New(rand.NewPCG(1, 2)), c.Nodes(), time.Minute)
		if err := schedule.Validate(plan, c.Nodes(), time.Minute); err != nil {
			t.Fatal(err)
		}
		var taken []string
		for _, f := range plan[:3] {
			taken = append(taken, fmt.Sprint(f.Nodes))
		}
		if slices.Sort(taken); fmt.Sprint(taken) != "[[n1 n4] [n2 n5] [n3]]" {
			t.Errorf("%s took %v, want [[n1 n4] [n2 n5] [n3]]", k.Name, taken)
		}
	}
}

func TestZoneFaultsNeedTwoZones(t *testing.T) {
	for _, k := range []Kind{partitionFaults, killFaults} {
		for _, zones := range []harness.Zones{nil, {"a", "a"}, {"a", "b"}} {
			n := k.New([]string{zoneFaultName}, schedule.Timing{})
			n.(harness.TargetAware).SetTarget(zonedTarget{zones: zones})
			err := n.Check(fake.New(3))
			if refused := err != nil && strings.Contains(err.Error(),
				"--zones"); refused == slices.Contains(zones, "b") {
				t.Errorf("%s in %v: got %v, want a refusal only without a second zone", k.Name, zones, err)
			}
		}
	}
}
