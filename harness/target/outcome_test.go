package target

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/target/client/alternator"
	"cartwheel/harness/target/client/cql"
	"cartwheel/harness/target/client/etcd"
	"cartwheel/harness/target/client/nats"
	"cartwheel/harness/target/client/redis"
	"cartwheel/harness/target/client/tarantool"
	"cartwheel/harness/target/thirdparty"
)

// fixedServer starts a server that sends the same answer to every request, or closes the
// connection if the answer is empty. A request ends with the text "ends".
func fixedServer(t *testing.T, ends, answer string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })

	serve := func(c net.Conn) {
		defer func() { _ = c.Close() }()
		for in := bufio.NewReader(c); ; {
			for text := ""; !strings.HasSuffix(text, ends); {
				b, err := in.ReadByte()
				if err != nil {
					return
				}
				text += string(b)
			}
			if answer == "" {
				return
			}
			if _, err := io.WriteString(c, answer); err != nil {
				return
			}
		}
	}

	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serve(c)
		}
	}()
	return l.Addr().String()
}

// Reporting a write that took effect as a definite failure would cause a false violation.
func TestWritesAreIndeterminateUnlessTheyDefinitelyFailed(t *testing.T) {
	closed := fixedServer(t, "", "")
	if l, err := net.Listen("tcp", "127.0.0.1:0"); err == nil {
		closed = l.Addr().String()
		_ = l.Close()
	}

	http := func(status, body string) string {
		return fmt.Sprintf("HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%s", status, len(body), body)
	}
	redisError := func(text string) string { return fixedServer(t, "v\r\n", "-"+text+"\r\n") }
	alternatorError := func(name string) string {
		return fixedServer(t, "}}}", http("400 Bad Request", `{"__type":"com.amazonaws.dynamodb.v20120810#`+name+`"}`))
	}

	etcdAt := func(address string) harness.Client {
		return etcd.Open(etcd.Options{Address: address, Workload: "register"})
	}
	redisAt := func(address string) harness.Client { return redis.Open(address, redis.Options{IsRedis: true}) }
	natsAt := func(address string) harness.Client { return nats.Open(nats.Options{Address: address}) }
	tarantoolAt := func(address string) harness.Client {
		return tarantool.Open(tarantool.Options{Address: address, Workload: "register"})
	}
	alternatorAt := func(address string) harness.Client {
		return alternator.New(alternator.Options{Address: address})
	}
	cassandraAt := func(address string) harness.Client {
		client, err := cql.New(cql.Options{Address: address})
		if err != nil {
			t.Fatal(err)
		}
		return client
	}

	moved := func(owner string) func(string) harness.Client {
		return func(address string) harness.Client {
			nodes := map[harness.NodeID]string{"n1": address, "n2": owner}
			return redis.OpenMember("n1", nodes, redis.Options{IsRedis: true})
		}
	}

	for _, c := range []struct {
		name     string
		open     func(string) harness.Client
		address  string
		fails    bool
		definite bool
	}{
		{"etcd refuses the connection", etcdAt, closed, true, true},
		{"etcd breaks it", etcdAt, fixedServer(t, "}", ""), true, false},
		{
			"etcd timed out",
			etcdAt,
			fixedServer(t, "}", http("503 Unavailable", `{"message":"request timed out"}`)),
			true,
			false,
		},
		{"etcd answers", etcdAt, fixedServer(t, "}", http("200 OK", `{}`)), false, false},
		{"Redis refuses the connection", redisAt, closed, true, true},
		{"Redis breaks it", redisAt, fixedServer(t, "v\r\n", ""), true, false},
		{"Redis is a replica", redisAt, redisError("READONLY You can't write against a read only replica."), true, true},
		{"Redis wants a login", redisAt, redisError("NOAUTH Authentication required."), true, true},
		{"a store with Redis's protocol misses its quorum", redisAt, redisError("ERR Peer: timed out"), true, false},
		{"Redis has an unlisted error", redisAt, redisError("LOADING Redis is loading"), true, false},
		{"a store has its own text for a refusal's code", redisAt, redisError("NOREPLICAS 1 of 2 acknowledged"), true, false},
		{"Redis acknowledges", redisAt, fixedServer(t, "v\r\n", "+OK\r\n"), false, false},
		{"a store answers SET with nil", redisAt, fixedServer(t, "v\r\n", "$-1\r\n"), true, false},
		{"a store answers SET with 0", redisAt, fixedServer(t, "v\r\n", ":0\r\n"), true, false},
		{"an error only begins like a refusal", redisAt, redisError("ASKED 3 replicas, 1 answered"), true, false},
		{
			"the owner of a key in Redis Cluster breaks the connection",
			moved(fixedServer(t, "v\r\n", "")), fixedServer(t, "\r\n", "-MOVED 7 n2:6379\r\n"), true, false,
		},
		{
			"nobody knows the owner of the key", moved(closed),
			fixedServer(t, "\r\n", "-MOVED 7 n9:6379\r\n"), true, true,
		},
		{"Alternator refuses the connection", alternatorAt, closed, true, true},
		{"Alternator lacks the table", alternatorAt, alternatorError("ResourceNotFoundException"), true, true},
		{"Alternator has an unlisted error", alternatorAt, alternatorError("ReplicatedWriteConflictException"), true, false},
		{"etcd wants a login", etcdAt, fixedServer(t, "}", http("401 Unauthorized", "")), true, true},
		{"a store with etcd's protocol forbids it", etcdAt, fixedServer(t, "}", http("403 Forbidden", "")), true, false},
		{"Cassandra refuses the connection", cassandraAt, closed, true, true},
		{"NATS refuses the connection", natsAt, closed, true, true},
		{"Tarantool refuses the connection", tarantoolAt, closed, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			client := c.open(c.address)
			_, err := client.Put(ctx, "k", "v", nil, harness.WriteOptions{})
			if (err != nil) != c.fails || harness.Definite(err) != c.definite {
				t.Errorf("got %v, definite %t; want failure %t, definite %t",
					err, harness.Definite(err), c.fails, c.definite)
			}
			if err := client.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// A replicating proxy passes on the refusal of one server, although the others take the write.
func TestRefusalIsDefiniteOnlyFromRedisItself(t *testing.T) {
	for _, protocol := range []string{"redis", "redis-cluster"} {
		builtin, err := Named(protocol)
		if err != nil {
			t.Fatal(err)
		}
		proxy, err := parseTargetFile("s.yaml", ".", "", []byte("{name: s, port: 1, protocol: "+protocol+"}"))
		if err != nil {
			t.Fatal(err)
		}

		for _, refusal := range []string{
			"READONLY You can't write against a read only replica.", "MASTERDOWN Link with MASTER is down",
			"NOREPLICAS Not enough good replicas to write.", "CLUSTERDOWN The cluster is down", "ASK 7 n2:6379",
			"NOAUTH Authentication required.", "NOPERM this user has no permissions to run the 'set' command",
		} {
			address := fixedServer(t, "v\r\n", "-"+refusal+"\r\n")
			for want, s := range map[bool]Store{true: builtin, false: proxy} {
				client, err := s.Protocol.Open(t.Context(), thirdparty.Hello{
					Node: "n1", Address: address, Nodes: map[harness.NodeID]string{"n1": address},
					Settings: thirdparty.DefaultSettings(s.Settings),
				})
				if err != nil {
					t.Fatal(err)
				}

				_, err = client.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
				if err == nil || harness.Definite(err) != want {
					t.Errorf("%s over %s: got %v, want an error, definite: %t", s.Name, protocol, err, want)
				}
				if err := client.Close(); err != nil {
					t.Error(err)
				}
			}
		}
	}
}
