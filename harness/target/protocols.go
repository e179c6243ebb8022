package target

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/target/etcd"
	"cartwheel/harness/target/k2v"
	"cartwheel/harness/target/nats"
	"cartwheel/harness/target/redis"
	"cartwheel/harness/target/riak"
	"cartwheel/harness/target/tarantool"
	"cartwheel/harness/target/weaviate"
)

// protocols returns the built-in protocols, by the names that files use.
func protocols() map[string]Protocol {
	all := harness.Abilities{Can: harness.Functions()}
	return map[string]Protocol{
		"alternator": Alternator(nil),
		"cql":        CQL(nil),
		"etcd": dialect{all, func(_ context.Context, h Hello) (harness.Client, error) {
			return etcd.New(h.Address, h.Workload, h.Settings["reads"] == "serializable"), nil
		}, etcd.Leads},
		"riak": dialect{riak.Abilities(), func(_ context.Context, h Hello) (harness.Client, error) {
			return riak.New(riak.Options{
				Address: h.Address, Type: h.Settings["type"], Strict: h.Settings["quorum"] == "strict",
			}), nil
		}, nil},
		"k2v": dialect{k2v.Abilities(), func(_ context.Context, h Hello) (harness.Client, error) {
			return k2v.New(k2v.Options{Address: h.Address, Region: h.Settings["region"]}), nil
		}, nil},
		"nats": dialect{nats.Abilities(), func(_ context.Context, h Hello) (harness.Client, error) {
			return nats.New(h.Address, h.Settings["reads"] == "direct"), nil
		}, nats.Leads},
		"redis": dialect{all, func(_ context.Context, h Hello) (harness.Client, error) {
			return redis.New(h.Address, h.Workload), nil
		}, redis.Leads},
		"redis-cluster": dialect{all, func(_ context.Context, h Hello) (harness.Client, error) {
			return redis.NewMember(h.Node, h.Nodes, h.Workload), nil
		}, redis.Leads},
		"tarantool": dialect{tarantool.Abilities(), func(_ context.Context, h Hello) (harness.Client,
			error,
		) {
			return tarantool.New(h.Address, h.Workload), nil
		}, nil},
		"weaviate": dialect{weaviate.Abilities(), func(_ context.Context, h Hello) (harness.Client,
			error,
		) {
			return weaviate.New(h.Address, h.Settings["level"]), nil
		}, nil},
	}
}

func protocolNames() []string { return slices.Sorted(maps.Keys(protocols())) }

// Clients returns a protocol whose clients are written in Go, in the calling program.
func Clients(
	able harness.Abilities,
	open func(ctx context.Context, h Hello) (harness.Client, error),
) Protocol {
	return dialect{able: able, open: open}
}

// A dialect is a protocol whose clients run in this process.
type dialect struct {
	able harness.Abilities
	open func(ctx context.Context, h Hello) (harness.Client, error)
	// ^leads reports whether the node at an address is the leader, which takes all writes; nil:
	// the store has no leader.
	leads func(ctx context.Context, address string) (bool, error)
}

func (d dialect) Able(context.Context, Hello) (harness.Abilities, error) { return d.able, nil }
func (d dialect) Open(ctx context.Context, h Hello) (harness.Client, error) {
	return d.open(ctx, h)
}

// led is a store with a leader. Faults can strike the leader by its role.
type led struct {
	*clients
	leads func(ctx context.Context, address string) (bool, error)
}

var _ harness.RoleFinder = (*led)(nil)

// Roles lists the roles that Find knows.
func (t *led) Roles() []string { return []string{harness.Coordinator} }

// Find returns the leader, because it coordinates every write. Right after a failover there may be
// two.
func (t *led) Find(
	ctx context.Context,
	c harness.Cluster,
	r harness.Role,
) (found []harness.NodeID, err error) {
	if r.Name != harness.Coordinator {
		return nil, fmt.Errorf(
			"%s has no role %q, only %s: the node that leads",
			t.Name(),
			r.Name,
			harness.Coordinator,
		)
	}
	for _, n := range c.Nodes() {
		leads, asked := t.leads(ctx, c.Address(n))
		if err = errors.Join(err, asked); leads {
			found = append(found, n)
		}
	}
	if len(found) > 0 {
		err = nil // a node that does not answer is not the leader, or will not be for long
	}
	return found, err
}
