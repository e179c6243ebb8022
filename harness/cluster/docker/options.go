package docker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// Options say what a [Cluster] runs.
type Options struct {
	Run   string // the run's name, unique among live runs; required
	Nodes int    // default 5, at most 64
	Image string // the store's image, see [StoreImage]; required
	// Keep marks the cluster as one that the user wants to outlive this process, see [Scope].
	Keep bool
	// Clusters with the same Network get the same addresses, if those are free. Default: Run.
	Network string
	// Upgrade is the image to which [Cluster.Upgrade] moves a node. Default: there is none.
	Upgrade string
	// Command returns the arguments for the entry point of a node's store container. members has
	// the host:port at which each node is reached by the others. It may be called concurrently.
	// Default: the image's own command.
	Command func(n harness.NodeID, members map[harness.NodeID]string) []string
	// Join is like Command for a node that was added or wiped. The node has the given name and
	// address, and contacts the cluster at seeds. Default: nodes cannot join.
	Join func(name harness.NodeID, address string, seeds []string) []string
	Port int // TCP port on which the store serves, in the pod; required
	// AdminPort is a second TCP port of the store, for the harness's own requests. It is also
	// published, and partitions from clients do not block it. Default: none, so the harness cannot
	// query a node that is partitioned from clients.
	AdminPort int
	Env       []string // the store's environment, as NAME=value
	User      string   // the store's uid:gid; default 65532:65532
	Data      string   // where the store keeps its data, a volume; default /data
	Damage    Damage   // how the data files may be damaged

	// Custom configures a third-party image. Default: the image is like the reference store's.
	Custom *Custom
	// Project gives each node a container of its own, and adds other services. It needs Custom.
	Project *Project

	// ClockFile is the path of a file in the container from which the store reads its clock skew:
	// "offset=1m0s drift=0.5 strobe=2s since=<Unix nanoseconds>", or empty for none. Only
	// Kubernetes pods use it; a [Cluster] can skew any store without it.
	ClockFile string
	// ReadWallClock asks a node's store for its time. Default: a process of ours measures the
	// offset.
	ReadWallClock func(ctx context.Context, c harness.Cluster, n harness.NodeID) (time.Time, error)

	// Capture is a tcpdump filter. Matching packets are recorded at every node, see
	// [Cluster.Capture]. The filter may use node names, and the host name "clients". See also
	// [CaptureAll]. Default: nothing is recorded.
	Capture string

	HostImage string // image of the host containers; default: built by [HostImage]
	// Root is the checkout to build the shaper from. Default: the one that contains the working
	// directory.
	Root string

	// Bind is the address of the engine's machine on which stores are published; default
	// 127.0.0.1. A harness that itself runs in a container needs one that it can reach.
	Bind string
	// Direct gives clients the nodes' own addresses, if this machine has the bridge of their
	// network. A dead node then refuses connections. At a published port the engine's proxy accepts
	// them, which makes writes indeterminate. It is ignored if HTTP_PROXY or the like is set.
	Direct bool
	Logger *slog.Logger // default discards

	dataDirUnknown bool // a third-party store may write anywhere
}

// Limits of a cluster.
const (
	nodesMax          = 64
	callTimeout       = 2 * time.Minute // for an engine call that must not be canceled
	runRemovalTimeout = time.Minute     // for removing all of a run's objects
)

func (o Options) withDefaults() Options {
	if o.Nodes == 0 {
		o.Nodes = 5
	}
	if o.User == "" {
		o.User = storeUser
	}

	if o.Data == "" {
		o.Data, o.dataDirUnknown = "/data", o.Custom != nil
	}
	if o.Bind == "" {
		o.Bind = "127.0.0.1"
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

func (o Options) validate() error {
	var problems []error
	addProblem := func(format string, args ...any) {
		problems = append(problems, fmt.Errorf(format, args...))
	}
	if err := inject.CheckName("run", o.Run); err != nil {
		problems = append(problems, err)
	}
	if o.Nodes < 1 || o.Nodes > nodesMax {
		addProblem("%d nodes: want 1 to %d", o.Nodes, nodesMax)
	}

	if o.Image == "" {
		addProblem("no store image")
	}
	if o.Port < 1 || o.Port > 65535 {
		addProblem("port %d: want 1 to 65535", o.Port)
	}
	if o.AdminPort < 0 || o.AdminPort > 65535 || o.AdminPort == o.Port {
		addProblem("admin port %d: want 1 to 65535, different from the client port", o.AdminPort)
	}

	if !strings.HasPrefix(o.Data, "/") {
		addProblem("data directory %q: not an absolute path", o.Data)
	}
	if o.ClockFile != "" && (path.Dir(o.ClockFile) == "/" || !path.IsAbs(o.ClockFile)) {
		addProblem("clock file %q: not an absolute path in a directory of its own", o.ClockFile)
	}
	if _, err := netip.ParseAddr(o.Bind); err != nil {
		addProblem("bind: %w", err)
	}
	return errors.Join(problems...)
}
