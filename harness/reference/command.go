package reference

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
)

// Port is where a node serves clients and other nodes.
const Port = 7070

// AdminPort is the node's port for the harness's admin calls. Faults on client links do not block
// it.
const AdminPort = 7071

// DataDir is the directory of a node's volume in its container.
const DataDir = "/data"

// ClockFile is the file in a node's container that sets the skew of its clock.
const ClockFile = "/clock/skew"

// allowUnauthenticated lets a node listen on its container's network. It is a variable because a
// test may run an earlier release, which ignores an unknown variable but refuses an unknown flag.
const allowUnauthenticated = "CARTWHEELD_ALLOW_UNAUTHENTICATED=true"

// memberCommand returns the arguments of a member's container. members has the addresses
// (host:port) at which nodes reach each other, n included.
func memberCommand(o harness.StoreOptions) func(n harness.NodeID, members map[harness.NodeID]string) []string {
	return func(n harness.NodeID, members map[harness.NodeID]string) []string {
		return daemonCommand(o, n, members)
	}
}

func daemonCommand(o harness.StoreOptions, n harness.NodeID, members map[harness.NodeID]string) []string {
	list := make([]string, 0, len(members))
	for id, address := range members {
		list = append(list, fmt.Sprintf("%s=%s", id, address))
	}
	slices.Sort(list)
	return append([]string{"--id", string(n), "--members", strings.Join(list, ",")}, commonDaemonArgs(o)...)
}

// joinCommand returns the arguments of a node that is not a member yet. Other nodes reach it at
// address (host:port), and it finds the cluster at seeds.
func joinCommand(o harness.StoreOptions) func(n harness.NodeID, address string, seeds []string) []string {
	return func(n harness.NodeID, address string, seeds []string) []string {
		return append([]string{
			"--id", string(n), "--advertise", address, "--join",
			strings.Join(seeds, ","),
		}, commonDaemonArgs(o)...)
	}
}

// commonDaemonArgs returns the arguments that all nodes have.
func commonDaemonArgs(o harness.StoreOptions) []string {
	return append([]string{
		"--listen", fmt.Sprintf(":%d", Port), "--admin-listen", fmt.Sprintf(":%d", AdminPort),
		"--data", DataDir,
	}, daemonFlags(o)...)
}

// ContainerOptions says how nodes with these settings run in containers.
func ContainerOptions(r engine.Session) docker.Options {
	return docker.Options{
		Command:       memberCommand(r.Store),
		Join:          joinCommand(r.Store),
		Env:           []string{allowUnauthenticated},
		Port:          Port,
		AdminPort:     AdminPort,
		ClockFile:     ClockFile,
		ReadWallClock: WallTime,
	}
}
