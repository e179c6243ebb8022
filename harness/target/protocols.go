//go:build !nodrivers

package target

import (
	"cartwheel/harness"
	"cartwheel/harness/target/client/apiclient"
	"cartwheel/harness/target/client/etcd"
	"cartwheel/harness/target/client/k2v"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/client/nats"
	"cartwheel/harness/target/client/redis"
	"cartwheel/harness/target/client/riak"
	"cartwheel/harness/target/client/sqlclient"
	"cartwheel/harness/target/client/swift"
	"cartwheel/harness/target/client/tarantool"
	"cartwheel/harness/target/client/weaviate"
	"cartwheel/harness/target/thirdparty"
)

// builtinProtocols returns the built-in protocols, by the names that files use.
func builtinProtocols() map[string]thirdparty.Protocol {
	const user, password, token = login.User, login.Password, login.Token
	natsLogin := []string{user, password, token, login.CredsFile, login.NKeyFile, login.TLSFirst}
	all := harness.Abilities{Can: harness.Functions(), Decrements: true}
	riakProtocol := newSecurableProtocol(riak.Abilities(), openRiak, user, password)
	weaviateProtocol := newSecurableProtocol(weaviate.Abilities(), openWeaviate, token).
		withOptionalFunctions("fields", harness.GetFields, harness.PutFields)
	etcdProtocol := newSecurableProtocol(etcd.Abilities(), openEtcd, user, password, token)
	return map[string]thirdparty.Protocol{
		"alternator":    Alternator(nil),
		"cql":           CQL(nil),
		"mysql":         sqlProtocol(sqlclient.MySQL()),
		"postgres":      sqlProtocol(sqlclient.Postgres()),
		"etcd":          leaderAwareProtocol{etcdProtocol.withOptionalFunctions("leases", harness.PutTTL)},
		"k2v":           newSecurableProtocol(k2v.Abilities(), openK2V, user, password),
		"nats":          leaderAwareProtocol{newSecurableProtocol(nats.Abilities(), openNATS, natsLogin...)},
		"redis":         leaderAwareProtocol{newSecurableProtocol(all, openRedis, user, password)},
		"redis-cluster": leaderAwareProtocol{newSecurableProtocol(all, openRedisCluster, user, password)},
		"riak":          riakProtocol.withOptionalFunctions("local_reads", harness.GetLocal, harness.Owners),
		"s3":            newS3Protocol(),
		"swift":         newSecurableProtocol(swift.Abilities(), openSwift, user, password, token, "account"),
		"tarantool":     newSecurableProtocol(tarantool.Abilities(), openTarantool, user, password),
		"weaviate":      weaviateProtocol.withOptionalFunctions("queries", harness.Owners, harness.Scan),
	}
}

func openEtcd(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return etcd.Open(etcd.Options{
		Address: h.Address, Workload: h.Workload, Login: l,
		Serializable: h.Settings["reads"] == "serializable",
	}), nil
}

func openK2V(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return k2v.New(k2v.Options{Address: h.Address, Region: h.Settings["region"], Login: l}), nil
}

func openNATS(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return nats.Open(nats.Options{Address: h.Address, Direct: h.Settings["reads"] == "direct", Login: l}), nil
}

func openRedis(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return redis.Open(h.Address, redisOptions(h, l)), nil
}

func openRedisConn(address string, l login.Login) apiclient.RedisConn {
	return redis.OpenConn(address, l)
}

func openRedisCluster(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return redis.OpenMember(h.Node, h.Nodes, redisOptions(h, l)), nil
}

func redisOptions(h thirdparty.Hello, l login.Login) redis.Options {
	return redis.Options{Workload: h.Workload, Login: l, IsRedis: h.Settings["server"] == "redis"}
}

func openRiak(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return riak.New(riak.Options{
		Address: h.Address, Type: h.Settings["type"], Strict: h.Settings["quorum"] == "strict",
		Login: l,
	}), nil
}

func openSwift(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return swift.Open(swift.Options{
		Address: h.Address, Account: h.Settings["account"], Newest: h.Settings["reads"] == "newest",
		Login: l,
	}), nil
}

func openTarantool(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return tarantool.Open(tarantool.Options{Address: h.Address, Workload: h.Workload, Login: l}), nil
}

func openWeaviate(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return weaviate.Open(weaviate.Options{
		Address: h.Address, Level: h.Settings["level"], Name: h.Node, Login: l,
		Listed: h.Settings["queries"] == "on",
	}), nil
}
