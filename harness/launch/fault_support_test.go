package launch_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/ssh"
	"cartwheel/harness/reference/sim"
	"cartwheel/nemesis"
)

// Columns of the table of faults and clusters.
const (
	inSimulation = iota
	inOurContainers
	inTheirContainers
	whenAttached
	inOurPods
	inTheirPods
	overSSH
	clusterColumns
)

// A supportRow is one row of that table. A cluster without the kind's capability gets "no". Any
// other gets its note, or else "yes". For the simulation and our containers, the default note
// comes from nemesis.Kind.
type supportRow struct {
	kind, title, proof string // the last two default to the kind's
	notes              [clusterColumns]string
}

type notes = [clusterColumns]string

const (
	no        = "no"
	withData  = "with `data`"
	onRequest = "with `--allow-damage`"
)

var supportRows = []supportRow{
	{kind: nemesis.PartitionKind},
	{kind: nemesis.PacketKind},
	{kind: nemesis.PauseKind, notes: notes{overSSH: "with `find`"}},
	{kind: nemesis.KillKind, notes: notes{overSSH: "with `find` and `start`"}},
	{
		kind: nemesis.KillKind, title: "[`--upgrade-from`](#upgrades)",
		proof: "each node's image; operations while versions were mixed",
		notes: notes{no, "a new container on the same volume", withData, no, no, no, no},
	},
	{
		kind: nemesis.ClockKind, title: "[`clock`](#clock-skew)",
		notes: notes{inOurPods: "a file that its clock follows", overSSH: "with `find`"},
	},
	{
		kind: nemesis.PowerKind, title: "[`power`](#power-loss)",
		notes: notes{inTheirContainers: withData},
	},
	{
		kind: nemesis.CrashKind, title: "[`crash`](#crash-points)",
		notes: notes{whenAttached: "by name, without power loss"},
	},
	{
		kind: nemesis.StallKind, title: "[`stall`](#thread-stalls)",
		notes: notes{whenAttached: "by name"},
	},
	{
		kind: nemesis.DiskKind, title: "[`disk`, slow or failing](#slow-and-failing-disks)",
		notes: notes{inOurContainers: "ptrace", whenAttached: "`slow`; others " + onRequest},
	},
	{
		kind: nemesis.DiskKind, title: "[`disk`, damaged files](#damaged-files)",
		proof: "file, offset, hashes before and after",
		notes: notes{
			inOurContainers: "a container that shares the volume", inTheirContainers: withData,
			whenAttached: onRequest,
		},
	},
	{
		kind: nemesis.DiskKind, title: "[`disk=rollback`, `disk=wipe`](#restored-and-wiped-disks)",
		proof: "hashes of the directory; the number of files deleted",
		notes: notes{"a simulated disk", "a container that shares the volume", withData, onRequest, no},
	},
	{
		kind: nemesis.MembershipKind, title: "[`membership`](#membership-changes)",
		notes: notes{inSimulation: "simulated machines", inTheirContainers: "with `membership`"},
	},
	{
		kind: nemesis.OperatorKind, title: "[`operator`](TARGET-FILES.md#hooks)",
		proof: "what the node reports; a hook's output",
		notes: notes{"the admin API", "the admin API", "with `hooks`", "with `hooks`", "", no, "with `hooks`"},
	},
	{
		kind: nemesis.OperatorKind, title: "[a script](#fault-scripts)",
		proof: "its `verify` step", notes: notes{no, "yes", "", "", no, no},
	},
}

// pods and ownPods have the capabilities of Cluster and ReferenceCluster in package remote, which
// only the command may link.
type (
	pods struct {
		harness.Cluster
		harness.Partitioner
		harness.Shaper
		harness.Pauser
		harness.Killer
	}
	ownPods struct {
		pods
		harness.ClockSkewer
		harness.DiskFaulter
		harness.Resizer
	}
)

// supportTable returns the table of which cluster supports which fault. It fails if a kind has no
// row, or if a row claims a capability that a cluster lacks.
func supportTable(t *testing.T) string {
	t.Helper()
	theirs, err := docker.Pods(docker.Options{Run: "r", Image: "i", Port: 1, Custom: &docker.Custom{}})
	if err != nil {
		t.Fatal(err)
	}

	clusters := [clusterColumns]harness.Cluster{
		new(sim.Cluster), new(docker.Cluster), theirs, new(docker.Attached),
		ownPods{},
		pods{},
		new(ssh.Cluster),
	}

	var b strings.Builder
	b.WriteString("A cell says how the fault is injected, or what the target file or the command " +
		"line needs for it.\nIn the simulation, every `kill` is a power loss. Nodes of " +
		"`--nodes-at` get only scripts.\n\n" +
		"| fault | simulation | containers, reference store | containers, third-party store | " +
		"attached containers | Kubernetes, reference store | Kubernetes, attached | SSH | " +
		"verification |\n" + strings.Repeat("| --- ", clusterColumns+2) + "|\n")

	kinds := nemesis.Kinds()
	for _, k := range kinds {
		if !slices.ContainsFunc(supportRows, func(r supportRow) bool { return r.kind == k.Name }) {
			t.Errorf("the kind %s has no row in supportRows", k.Name)
		}
	}

	for _, r := range supportRows {
		k := kinds[slices.IndexFunc(kinds, func(k nemesis.Kind) bool { return k.Name == r.kind })]
		cells := []string{cmp.Or(r.title, "`"+k.Name+"`")}
		usual := notes{inSimulation: k.Simulated, inOurContainers: k.Containers}
		for i, c := range clusters {
			switch {
			case k.IsSupportedBy(c):
				cells = append(cells, cmp.Or(r.notes[i], usual[i], "yes"))
			case cmp.Or(r.notes[i], no) != no:
				t.Errorf("%s: the note %q is for a %T, which lacks the capability", cells[0], r.notes[i], c)
			default:
				cells = append(cells, no)
			}
		}
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(cells, " | "), cmp.Or(r.proof, k.Verification))
	}
	return b.String()
}
