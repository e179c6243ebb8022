package nemesis

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/nemesis/schedule"
)

// Stored seeds must keep planning the same faults. Update the checksums only for an intended
// change, such as a new default fault.
func TestGoldenPlans(t *testing.T) {
	roles := []string{"coordinator", "preference-list", "replicas", "hint-holder"}
	nodes := fake.New(5).Nodes()
	for _, tt := range []struct {
		name  string
		parts []harness.Nemesis
		want  string
	}{
		{"each kind", []harness.Nemesis{
			&Partition{}, &Pause{}, &Kill{}, &Packet{}, &Clock{}, &Disk{}, &Membership{},
		}, "3b1dbc19e76d9c67"},
		{"partitions and changes", []harness.Nemesis{
			&Partition{}, &Membership{Names: []string{"amid-leave", "late-rebuild", "zombie"}},
		}, "3bcc756cc3d62b8c"},
		{"faults by name", []harness.Nemesis{
			&Partition{Names: append([]string{
				"deaf", "minority-third", "flapping", "client-one", "client-minority",
				"client-majority", "client-one-way", "n1_n2-n3", "bridge",
			}, roles...)},
			&Pause{Names: append([]string{"majority", "all", "stutter", "n1-n3"}, roles...)},
			&Kill{Names: append([]string{"rolling", "upgrade", "n4", "all"}, roles...)},
		}, "366b5c0de39485ff"},
		{"damage", []harness.Nemesis{
			&Disk{Names: []string{"rotten", "truncated", "bit-flips", "bad-hints", "bad-records", "slow"}},
			&Membership{Names: []string{"rewind", "rebuild", "late-leave", "join"}},
		}, "f1d36211f1cc156d"},
		{"a tour", []harness.Nemesis{&Kill{}, &Membership{Names: []string{"tour"}}}, "c21f308e68393767"},
	} {
		sum := fnv.New64a()
		for seed := range uint64(50) {
			text, err := schedule.Encode(
				Compose(tt.parts...).Plan(rand.New(rand.NewPCG(seed, 1)), nodes, 2*time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			_, _ = sum.Write(text)
		}
		if got := fmt.Sprintf("%x", sum.Sum64()); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
