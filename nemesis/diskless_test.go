package nemesis

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/optional"
)

type disklessTarget struct{ harness.Target }

func (disklessTarget) Traits() optional.Traits { return optional.Traits{Diskless: true} }

func TestKillsOfADisklessStoreHitOneNodeUnlessOthersAreNamed(t *testing.T) {
	c := fake.New(3)
	for _, test := range []struct {
		names []string
		seed  uint64
		want  []harness.NodeID
	}{
		{nil, 0, []harness.NodeID{"n1"}},
		{[]string{"one"}, 5, []harness.NodeID{"n3"}},
		{[]string{"all"}, 0, c.Nodes()},
		{[]string{"n1"}, 1, []harness.NodeID{"n1"}},
	} {
		k := &Kill{Names: test.names, Seed: test.seed}
		k.SetTarget(disklessTarget{})

		var killed []harness.NodeID
		for _, f := range k.Plan(rand.New(rand.NewPCG(1, 2)), c.Nodes(), 5*time.Minute) {
			killed = append(killed, f.Nodes...)
		}
		if slices.Sort(killed); !slices.Equal(slices.Compact(killed), test.want) {
			t.Errorf("%q: killed %v, want %v", test.names, killed, test.want)
		}
	}
}

func TestOnlyByNameForStoreLeavesOutWhatDestroysAllCopies(t *testing.T) {
	for fault, wantLeftOut := range map[string]bool{
		"kill": false, "kill=one": false, "kill=terminate": false, "partition": false, "pause=all": false,
		"kill=all": true, "kill=majority": true, "kill=rolling": true, "kill=absent": true,
		"power": true, "crash": true, "disk": true, "stall": false, "stall=call": true,
	} {
		if err := OnlyByNameForStore(disklessTarget{}, fault); (err != nil) != wantLeftOut {
			t.Errorf("%s: got %v, want it left out: %t", fault, err, wantLeftOut)
		}
		if err := OnlyByNameForStore(zonedTarget{}, fault); err != nil {
			t.Errorf("%s on a store with disks: got %v, want no error", fault, err)
		}
	}
}

func TestKillRefusesTheOnlyNodeOfADisklessStore(t *testing.T) {
	k := new(Kill)
	k.SetTarget(disklessTarget{})
	if alone, pair := k.Check(fake.New(1)), k.Check(fake.New(2)); alone == nil || pair != nil {
		t.Errorf("got the errors %v for one node and %v for two, want only the first", alone, pair)
	}
}
