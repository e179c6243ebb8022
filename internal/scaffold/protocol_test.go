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
		"Use any memcached client.":                             "client: ./client.py",
		"Backends: memory, Redis. It is faster than memcached.": "protocol: http",
		"Call `GET /kv/{key}`. The Redis protocol is a wish.":   "protocol: http",
	} {
		r, _ := writeScaffoldWith(t, Options{}, newRepository(t, files{"README.md": readme}), "")
		if text := readFileOrEmpty(r.Target); !strings.Contains(text, "\n"+want+" ") {
			t.Errorf("%q: want %q, got:\n%s", readme, want, text)
		}
		if _, err := readWithoutGap(t, r); err != nil {
			t.Errorf("%q: %v", readme, err)
		}
	}
}
