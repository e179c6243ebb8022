package launch

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/public"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
)

// simulatesTargetFile reports whether a job simulates the reference store as a third-party store.
func (j Job) simulatesTargetFile(s target.Store) bool {
	return Simulated(j.Cluster) && j.isFileTarget() && s.Name == harness.ReferenceStoreName &&
		s.Pods != nil && j.Client == ""
}

// A simulatedTarget is the protocol and the shell of such a job, for one run. It stands in for the
// program that the target file names as its client, and in its commands.
type simulatedTarget struct {
	seed    uint64
	cluster *sim.Cluster // is set before the run begins

	mu     sync.Mutex
	opened map[harness.NodeID]int // the number of clients so far
}

// clientsPerNodeMax separates the numbers of the clients of different nodes. These numbers then do not
// depend on the order in which the nodes get their clients.
const clientsPerNodeMax = 1_000_000

// operatorNumber is that of the connections of commands, which no partition blocks.
const operatorNumber = -1

func (*simulatedTarget) Abilities(_ context.Context, h thirdparty.Hello) (harness.Abilities, error) {
	return public.Abilities(h.Settings), nil
}

func (t *simulatedTarget) Open(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
	machine := slices.Index(slices.Concat(t.cluster.Nodes(), t.cluster.Spares()), h.Node)
	t.mu.Lock()
	t.opened[h.Node]++
	number := (machine+1)*clientsPerNodeMax + t.opened[h.Node]
	t.mu.Unlock()

	conn, err := t.cluster.Conn(number, h.Node)
	if err != nil {
		return nil, err
	}
	writeIDs := func(names ...uint64) uint64 {
		return sim.WriteIDSource(t.seed).Named(string(h.Node), append([]uint64{uint64(number)}, names...)...)
	}
	return public.NewClient(conn, h.Settings, writeIDs), nil
}

// Exec implements [engine.Shell].
func (t *simulatedTarget) Exec(ctx context.Context, n harness.NodeID, words []string) (string, int, error) {
	if len(words) < 2 || words[0] != "client" {
		return "", 0, fmt.Errorf("a simulated node cannot run %q", words)
	}
	if isAlive, err := t.cluster.Alive(ctx, n); err != nil || !isAlive {
		return "", 0, fmt.Errorf("%s does not run", n)
	}

	output, err := public.NodeOver(t.cluster.Address(n), t.dialAsOperator).Run(ctx, words[1:])
	if err != nil {
		return err.Error(), 1, ctx.Err()
	}
	return output, 0, nil
}

func (t *simulatedTarget) dialAsOperator(address string) (grpc.ClientConnInterface, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	return t.cluster.Conn(operatorNumber, harness.NodeID(host))
}

// simulationOfTargetFile returns a function that makes the cluster of the run, and the target that
// connects to it. The nodes get those flags of the file's command that are settings of the store.
func (p preparedJob) simulationOfTargetFile(
	tier sim.Options, t *simulatedTarget,
) (newCluster func() (*sim.Cluster, error), reached harness.Target, err error) {
	if len(p.Session.Terms.Zones) > 0 {
		return nil, nil, engine.Invalidf("simulated nodes have no zones: use --cluster docker")
	}

	var settings harness.StoreOptions
	for _, word := range p.store.Pods.Options(p.Session).Command(p.Nodes[0], map[harness.NodeID]string{p.Nodes[0]: ""}) {
		name, value, _ := strings.Cut(strings.TrimPrefix(word, "--"), "=")
		if slices.Contains([]string{"data", "advertise", "members"}, name) {
			continue
		}
		if err := reference.ApplySetting(&settings, name, value); err != nil {
			return nil, nil, engine.Invalidf("simulated nodes cannot have the flag %s: %w", word, err)
		}
	}

	tier.Extend = func(c *sim.Cluster) harness.Cluster { return thirdPartySimulation{c, p.store.Damage} }
	// The file's commands ask for the status, which has figures of the storage engine.
	tier.Wire.UnhashedMethods = []string{public.StatusMethod}
	p.Session.Shell, p.Session.OwnsNodes = t, true
	newCluster = func() (c *sim.Cluster, err error) {
		t.cluster, err = sim.NewStore(tier, reference.Configure(settings))
		return t.cluster, err
	}
	return newCluster, p.Store.Connect(p.Session), nil
}
