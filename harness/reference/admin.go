package reference

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

// harnessClientNumber is the client number of the harness's own connections. Workload clients are
// numbered from 0, so the harness's admin calls do not shift their numbers.
const harnessClientNumber = -1

// callAdmin calls the admin service of a node.
func callAdmin[T any](
	ctx context.Context, c harness.Cluster, n harness.NodeID, question func(context.Context, *client.Admin) (T, error),
) (T, error) {
	return callAdminAsClient(ctx, c, harnessClientNumber, n, question)
}

// adaptAdminMethod adapts an Admin method without arguments to the signature that callAdmin
// expects.
func adaptAdminMethod[T any](
	m func(*client.Admin, context.Context) (T, error),
) func(context.Context, *client.Admin) (T, error) {
	return func(ctx context.Context, a *client.Admin) (T, error) { return m(a, ctx) }
}

// callAdminAsClient is like callAdmin but uses the connection of the client with the given number.
func callAdminAsClient[T any](
	ctx context.Context,
	c harness.Cluster,
	number int,
	n harness.NodeID,
	question func(context.Context, *client.Admin) (T, error),
) (answer T, err error) {
	conn, closer, err := dial(c, number, n)
	if err != nil {
		return answer, err
	}
	defer func() { err = errors.Join(err, closer()) }()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if answer, err = question(ctx, client.NewAdmin(conn)); err != nil {
		return answer, fmt.Errorf("ask %s: %w", n, err)
	}
	return answer, nil
}

// openHarnessClient returns a client of a node for the harness's own requests, and a function that
// closes it.
func (t *Target) openHarnessClient(c harness.Cluster, n harness.NodeID) (*client.Client, func() error, error) {
	conn, closer, err := dial(c, harnessClientNumber, n)
	if err != nil {
		return nil, nil, err
	}
	kv := client.New(conn, client.Options{Rand: t.writeIDSource(harnessClientNumber)})
	return kv, func() error { return errors.Join(kv.Close(), closer()) }, nil
}

// fetchStatus returns the status of a node.
func fetchStatus(ctx context.Context, c harness.Cluster, n harness.NodeID) (client.Status, error) {
	return callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Status))
}

// Ready returns nil once the node answers and accepts writes.
func (t *Target) Ready(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	st, err := fetchStatus(ctx, c, n)
	switch {
	case err != nil:
		return err
	case machineOfNode(st.Node) != n:
		return fmt.Errorf("%s calls itself %q", n, st.Node)
	case st.Fault != "":
		return fmt.Errorf("%s takes no writes: %s", n, st.Fault)
	}
	return nil
}

func hasDownPeers(st client.Status) bool {
	return slices.ContainsFunc(st.Peers, func(p client.PeerStatus) bool { return !p.Up })
}

// WallTime returns the time according to a node's own clock.
func WallTime(ctx context.Context, c harness.Cluster, n harness.NodeID) (time.Time, error) {
	st, err := fetchStatus(ctx, c, n)
	return st.Wall, err
}

// Replicas returns the owners of a key, in the order of the preference list. It asks nodes until
// one answers.
func (t *Target) Replicas(ctx context.Context, c harness.Cluster, key string) ([]harness.NodeID, error) {
	var errs []error
	for _, n := range t.memberMachines(c) {
		r, err := readReplica(ctx, c, n, key)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		return machinesOfNodes(r.Owners), nil
	}
	return nil, fmt.Errorf("replicas of %q: %w", key, errors.Join(errs...))
}

// ReadReplica returns node n's own copy of a key. It is an error if n does not own the key. Hints
// that n stores for others are not included.
func (t *Target) ReadReplica(
	ctx context.Context, c harness.Cluster, n harness.NodeID, key string,
) (harness.Reading, error) {
	r, err := readReplica(ctx, c, n, key)
	if err == nil && !r.Owner {
		// The owner may have been the node that ran on this machine before its disk was wiped.
		err = fmt.Errorf("ask %s for its copy: %s does not own the key", n, r.Node)
	}
	if err != nil {
		return harness.Reading{}, err
	}

	kind := keyType(key)
	if kind == ListedKeys {
		return t.listElementsViaNode(ctx, c, n, key)
	}
	if kind != "" {
		out, err := mergeTypedSiblings(kind, r.Siblings)
		out.State = digest(r.State)
		return out, err
	}
	return harness.Reading{Siblings: toHarnessSiblings(r.Siblings), Token: r.Context, State: digest(r.State)}, nil
}

// listElementsViaNode lists the elements of a key of ListedKeys through a node. In a quiescent
// cluster all nodes return the same list.
func (t *Target) listElementsViaNode(
	ctx context.Context, c harness.Cluster, n harness.NodeID, key string,
) (out harness.Reading, err error) {
	kv, closer, err := t.openHarnessClient(c, n)
	if err != nil {
		return harness.Reading{}, err
	}
	defer func() { err = errors.Join(err, closer()) }()
	elements, err := listElements(ctx, kv, store.Key(key))
	if err != nil {
		return harness.Reading{}, fmt.Errorf("list through %s: %w", n, err)
	}
	text := encodeElements(elements)
	out, err = singleValueReading(text, nil)
	out.State = digest([]byte(text))
	return out, err
}

func readReplica(ctx context.Context, c harness.Cluster, n harness.NodeID, key string) (client.Copy, error) {
	return callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.Copy, error) {
		return a.ReadReplica(ctx, store.Key(key))
	})
}

// PendingWork asks every node whether it is settled. A node is settled if it has no requests under
// way and no hints, and if it has compared equal with every peer since its last change. If all
// nodes are settled, all replicas are equal, and nothing is left that could change them.
//
// It asks all nodes twice. A hint may move between two answers: the receiver answered before it
// came, and the sender after it left. The second answer of the receiver shows it.
//
// If the store collects tombstones, every node must then search for them a few more times. The
// audit reports tombstones that are left after that. Nodes that wait for an operator get their
// answer.
func (t *Target) PendingWork(ctx context.Context, c harness.Cluster, _ []harness.NodeID) (string, error) {
	var looks string
	for range 2 {
		all, reason, err := fetchStatuses(ctx, c, t.memberMachines(c))
		if err == nil {
			err = t.answerWaitingNodes(ctx, c, all)
		}
		if err != nil {
			return "", err
		}
		looks = t.updateTombstoneWait(all)
		equal := reason == ""
		if !equal && !harness.Simulated(c.World()) { // in virtual time, waiting costs nothing
			equal, err = areTreesEqual(ctx, c, all)
		}
		if !equal {
			return reason, err
		}
	}
	return looks, nil
}

// fetchStatuses returns the status of some nodes, and what they still have to do.
func fetchStatuses(
	ctx context.Context, c harness.Cluster, nodes []harness.NodeID,
) (all map[harness.NodeID]client.Status, reason string, err error) {
	statuses := make([]client.Status, len(nodes))
	var eg errgroup.Group
	for i, n := range nodes {
		eg.Go(func() error {
			st, err := fetchStatus(ctx, c, n)
			statuses[i] = st
			return err
		})
	}

	if err := eg.Wait(); err != nil {
		return nil, "", err
	}

	all = map[harness.NodeID]client.Status{}
	var reasons []string
	for i, st := range statuses {
		all[nodes[i]] = st
		if r := describePendingWork(st); r != "" {
			reasons = append(reasons, fmt.Sprintf("%s: %s", nodes[i], r))
		}
	}
	return all, strings.Join(reasons, "; "), nil
}

// describePendingWork returns what a node still has to do, or "" if it is settled.
func describePendingWork(st client.Status) string {
	if st.Settled {
		return ""
	}

	var left []string
	if st.Fault != "" {
		left = append(left, "takes no writes: "+st.Fault)
	}
	if st.Damage != "" {
		left = append(left, st.Damage)
	}
	if st.InFlight > 0 {
		left = append(left, fmt.Sprintf("%d requests under way", st.InFlight))
	}
	if st.Live > 1 {
		left = append(left, "a change of members is under way")
	}
	if st.Hints > 0 {
		left = append(left, fmt.Sprintf("%d hints wait", st.Hints))
	}

	for _, p := range st.Peers {
		switch {
		case !p.Up:
			left = append(left, fmt.Sprintf("believes %s down", p.Node))
		case !p.Compared || p.CleanAge >= st.WriteAge:
			left = append(left, fmt.Sprintf("has not compared equal with %s since its last change", p.Node))
		}
	}

	if len(left) == 0 {
		return "not settled"
	}
	return strings.Join(left, ", ")
}
