package scaffold

import (
	"strings"
	"testing"
)

func TestProtocolFollowsTheREADME(t *testing.T) {
	for readme, want := range map[string]string{
		"A pool speaks redis (0) or memcached (1).":             "protocol: redis",
		"It works with existing\nRedis clients.":                "protocol: redis",
		"    $ redis-cli -p 7481 SET a b":                       "protocol: redis",
		"It can be managed via redis-cli.":                      "protocol: redis",
		"Use any memcached client.":                             "client: ./client.py",
		"Backends: memory, Redis. It is faster than memcached.": "protocol: http",
		"Call `GET /kv/{key}`. The Redis protocol is a wish.":   "protocol: http",
	} {
		r, _ := writeScaffoldWith(t, Options{}, newRepository(t, files{"README.md": readme}), "")
		if text := readFileOrEmpty(r.Target); !strings.Contains(text, "\n"+want+" ") {
			t.Errorf("%q: want %q, got:\n%s", readme, want, text)
		}
		if _, err := readFilledIn(t, r); err != nil {
			t.Errorf("%q: %v", readme, err)
		}
	}
}

func TestPortOfGRPCIsNotThatOfHTTP(t *testing.T) {
	r, _ := writeScaffoldWith(t, Options{}, newRepository(t, files{
		"README.md":  "kv start --grpc-address=:9000\ncurl localhost:8000/health\ncurl localhost:8000/metrics",
		"Dockerfile": "FROM scratch\nEXPOSE 8000 9000",
		"kv.proto": `syntax = "proto3";
			message Pair { string key = 1; string value = 2; }
			service KV { rpc Get(Pair) returns (Pair); rpc Put(Pair) returns (Pair); }`,
	}), "")

	text := readFileOrEmpty(r.Target)
	if !strings.Contains(text, "\nprotocol: grpc") || !strings.Contains(text, "\nport: 9000 ") {
		t.Errorf("want gRPC on port 9000, got:\n%s", text)
	}
}
