package endtoend

import "testing"

func TestReplicasOfTheReferenceStore(t *testing.T) {
	const (
		sloppy = "--rate 20 --time 15s --availability none --settle 2m "
		strict = sloppy + "--set quorum=strict "
	)
	compared, counted := []string{"against an earlier read"}, []string{"and W = 2 for"}
	testReference(t, []referenceCase{
		{
			// Few sampled writes of one partition have a single copy, so this takes many partitions.
			"quorum one short", "D06",
			strict + "--workload unique --nemesis partition=halves --fault-time 1s --gap-time 1s",
			[]string{"had fewer than W copies"},
		},
		{
			"replica overwrites", "M27", sloppy + "--workload cart --nemesis partition",
			[]string{"went back or vanished"},
		},
		{
			"replica does not sync", "M24", sloppy + "--workload unique --nemesis power=all",
			[]string{"lost an acknowledged write in a crash"},
		},
		{"hints", "", sloppy + "--workload delete --nemesis partition,pause", compared},
		{"kills", "", strict + "--workload delete --nemesis kill=one+majority,clock", counted},
		{"power", "", strict + "--workload unique --nemesis power", counted},
		{"crash points", "", strict + "--workload register --nemesis crash,stall", counted},
		{"disks", "", strict + "--workload unique --nemesis disk,operator", counted},
		{"join", "", strict + "--workload unique --nemesis membership=join", counted},
		{"leave", "", sloppy + "--workload register --nemesis membership=leave", compared},
		{"replace", "", strict + "--workload register --nemesis membership=replace", counted},
	})
	// Hints and anti-entropy make up for each other's bugs, and for those of transfers.
	const isolate, leave = "--nemesis partition=isolate ", "--nemesis membership=leave "
	unique, lacked := strict+"--workload unique ", []string{"lacked a copy on an owner"}
	testReference(t, []referenceCase{
		{"trees count as equal", "D08", unique + isolate + "--settle 45s", lacked},
		{"anti-entropy alone", "", unique + "--nemesis partition=isolate,packet", counted},
	}, "--hint-bytes=1")
	testReference(t, []referenceCase{
		{"transfer copies nothing", "M79", unique + leave + "--settle 45s", lacked},
		{"transfers alone", "", unique + leave, counted},
	}, "--repair-interval=0s")
}
