package endtoend

import "testing"

func TestQuorumsListingsAndExpiryOfTheReferenceStore(t *testing.T) {
	const (
		strict = " --set quorum=strict --time 25s --availability none --nemesis "
		all    = "--workload register+scan+ttl --rate 90 --settle 3m"
	)
	cases := []referenceCase{
		{"bug/M20", "M20", "--workload register --rate 80" + strict + "partition", []string{"stale-read"}},
		{"bug/D21", "D21", "--workload scan" + strict + "none", []string{"unlisted-key"}},
		{"bug/D22", "D22", "--workload ttl --rate 60 --nemesis none --time 15s", []string{"outlived-ttl"}},
		{
			"correct/sloppy", "", all + " --unusual-keys --time 25s --nemesis partition",
			[]string{"convergent listings"},
		},
	}
	for _, faults := range []string{"partition,packet,kill,pause", "power,disk", "clock", "membership"} {
		cases = append(cases, referenceCase{
			"correct/" + faults, "", all + strict + faults,
			[]string{"no stale reads", "no stale listings", "expiry of values"},
		})
	}
	testReference(t, cases)
}
