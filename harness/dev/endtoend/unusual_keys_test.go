package endtoend

import "testing"

func TestUnusualKeysFindABugOfHandoff(t *testing.T) {
	const flags = "--workload unique --unusual-keys --nemesis partition=replicas --time 20s " +
		"--rate 20 --writes 90"
	testReference(t, []referenceCase{
		{name: "correct", flags: flags},
		{name: "normalized keys", mutant: "M120", flags: flags, says: []string{"phantom"}},
	})
}
