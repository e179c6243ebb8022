//go:build !nodrivers

package target

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/target/etcd"
	"cartwheel/harness/target/k2v"
	"cartwheel/harness/target/nats"
	"cartwheel/harness/target/redis"
	"cartwheel/harness/target/riak"
	"cartwheel/harness/target/swift"
	"cartwheel/harness/target/tarantool"
	"cartwheel/harness/target/weaviate"
	"cartwheel/internal/target/sqlclient"
	"cartwheel/internal/target/thirdparty"
)

// protocols returns the built-in protocols, by the names that files use.
func protocols() map[string]Protocol {
	all := harness.Abilities{Can: harness.Functions()}
	return map[string]Protocol{
		"alternator": Alternator(nil),
		"cql":        CQL(nil),
		"mysql":      sqlProtocol(sqlclient.MySQL()),
		"postgres":   sqlProtocol(sqlclient.Postgres()),
		"etcd": thirdparty.Driver(etcd.Abilities(), func(_ context.Context, h Hello) (
			harness.Client, error,
		) {
			return etcd.New(h.Address, h.Workload, h.Settings["reads"] == "serializable"), nil
		}, etcd.Leads),
		"riak": thirdparty.Driver(riak.Abilities(), func(_ context.Context, h Hello) (harness.Client, error) {
			return riak.New(riak.Options{
				Address: h.Address, Type: h.Settings["type"], Strict: h.Settings["quorum"] == "strict",
			}), nil
		}, nil),
		"k2v": thirdparty.Driver(k2v.Abilities(), func(_ context.Context, h Hello) (harness.Client, error) {
			return k2v.New(k2v.Options{Address: h.Address, Region: h.Settings["region"]}), nil
		}, nil),
		"nats": thirdparty.Driver(nats.Abilities(), func(_ context.Context, h Hello) (harness.Client, error) {
			return nats.New(h.Address, h.Settings["reads"] == "direct"), nil
		}, nats.Leads),
		"redis": thirdparty.Driver(all, func(_ context.Context, h Hello) (harness.Client, error) {
			return redis.New(h.Address, h.Workload), nil
		}, redis.Leads),
		"redis-cluster": thirdparty.Driver(all, func(_ context.Context, h Hello) (harness.Client, error) {
			return redis.NewMember(h.Node, h.Nodes, h.Workload), nil
		}, redis.Leads),
		"swift": Clients(swift.Abilities(), func(_ context.Context, h Hello) (harness.Client, error) {
			return swift.New(h.Address, h.Settings["reads"] == "newest"), nil
		}),
		"tarantool": thirdparty.Driver(tarantool.Abilities(), func(_ context.Context, h Hello) (harness.Client,
			error,
		) {
			return tarantool.New(h.Address, h.Workload), nil
		}, nil),
		"weaviate": thirdparty.Driver(weaviate.Abilities(), func(_ context.Context, h Hello) (harness.Client,
			error,
		) {
			return weaviate.NewNamed(h.Address, h.Settings["level"], h.Node), nil
		}, nil),
	}
}
