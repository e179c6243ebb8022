package docker

import "github.com/docker/docker/api/types/filters"

// Labels on the objects that a run creates.
const (
	labelOurs = "cartwheel"      // "true"
	labelRun  = "cartwheel.run"  // the run's name
	labelNode = "cartwheel.node" // on containers and volumes: the node that they belong to
	labelRole = "cartwheel.role" // containers: "host", "store", "companion", ...
	labelKept = "cartwheel.kept" // "true" if the user wants the cluster to outlive its run

	// Earlier releases remove a run if the file in labelOldLease is missing. Without that label,
	// they do so six hours after the time in labelOldStart, which is therefore in the far future.
	labelOldLease = "cartwheel.lease"
	labelOldStart = "cartwheel.since" // in Unix seconds

	// The process that owns the run: the path of its lock file, its ID, and its [place].
	labelLease        = "cartwheel.lock"
	labelPid          = "cartwheel.pid"
	labelMachine      = "cartwheel.machine"
	labelBoot         = "cartwheel.boot"
	labelPidNamespace = "cartwheel.pid-namespace"

	// on sidecars: the ID of the container that they are attached to
	labelAttached = "cartwheel.attached"
	// on sidecars: that container's initial state, for diagnostics only
	labelInitialState = "cartwheel.found"
	labelImageKind    = "cartwheel.image" // images, which outlive runs: "store" or "host"
)

// runFilter returns a filter for the objects of one run, or of all runs if run is empty. It
// requires the run label, because containers that users start from our images inherit the other
// labels.
func runFilter(run string) filters.Args {
	label := labelRun
	if run != "" {
		label += "=" + run
	}
	return filters.NewArgs(filters.Arg("label", labelOurs+"=true"), filters.Arg("label", label))
}
