package apiclient

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/client/redis"
)

const (
	redisGet = "get: {call: DM.GET m $key, not-found: KEYNOTFOUND}\n"
	redisPut = "put: {call: DM.PUT m $key $value}\n"
)

// serveRedis answers one command with the bytes of a reply, and returns the command's words.
func serveRedis(t *testing.T, description, reply string) (*Client, <-chan []string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	commands := make(chan []string, 1)
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		commands <- readRedisCommand(bufio.NewReader(conn))
		_, _ = io.WriteString(conn, reply)
	}()

	return openClient(t, Redis, description, listener.Addr().String()), commands
}

func openRedis(address string, l login.Login) RedisConn { return redis.OpenConn(address, l) }

func readRedisCommand(r *bufio.Reader) (words []string) {
	var count, length int
	_, _ = fmt.Fscanf(r, "*%d\n", &count)
	for range count {
		_, _ = fmt.Fscanf(r, "$%d\n", &length)
		word := make([]byte, length+len("\r\n"))
		_, _ = io.ReadFull(r, word)
		words = append(words, string(word[:length]))
	}
	return words
}

func TestRedisCommandKeepsEachVariableOneWord(t *testing.T) {
	op := harness.Op{F: harness.Put, Key: "a key", Value: "x\r\nDEL y"}
	for call, want := range map[string][]string{
		"DM.PUT m k:$key $value":               {"DM.PUT", "m", "k:a key", op.Value},
		"|\n    SET $key $value\n":             {"SET", op.Key, op.Value},
		"[EVAL, 'return 1', $w, $key, $value]": {"EVAL", "return 1", "2", op.Key, op.Value},
	} {
		c, commands := serveRedis(t, redisGet+"put:\n  call: "+call, "+OK\r\n")
		if _, err := c.Do(t.Context(), op); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, <-commands); diff != "" {
			t.Errorf("%s (-want +got):\n%s", call, diff)
		}
	}
}

func TestRedisReplyToRead(t *testing.T) {
	for _, c := range []struct {
		name, get, reply string
		want             []string
		fails            bool
	}{
		{name: "bulk string", get: redisGet, reply: "$7\r\n{\"a\":1}\r\n", want: []string{`{"a":1}`}},
		{name: "empty string", get: redisGet, reply: "$0\r\n\r\n", want: []string{""}},
		{name: "null", get: redisGet, reply: "$-1\r\n"},
		{name: "described error", get: redisGet, reply: "-KEYNOTFOUND key not found\r\n"},
		{name: "other error", get: redisGet, reply: "-READQUORUM cannot be reached\r\n", fails: true},
		{name: "empty error", get: redisGet, reply: "-\r\n", fails: true},
		{name: "no reply", get: redisGet, fails: true},
		{name: "list as a value", get: redisGet, reply: "*1\r\n+a\r\n", fails: true},
		{name: "siblings", get: "get: {call: V $key, siblings: .}\n", reply: "*2\r\n+a\r\n:7\r\n", want: []string{"a", "7"}},
		{
			name: "error as an item", get: "get: {call: MGET $key, value: 0}\n",
			reply: "*1\r\n-no upstream host\r\n", fails: true,
		},
		{name: "error as a sibling", get: "get: {call: V $key, siblings: .}\n", reply: "*2\r\n+a\r\n-b\r\n", fails: true},
		{name: "deep error", get: "get: {call: V $key, value: 0.0}\n", reply: "*1\r\n*1\r\n-busy\r\n", fails: true},
		{name: "described error as an item", get: redisGet, reply: "*1\r\n-KEYNOTFOUND key not found\r\n"},
		{name: "last item", get: "get: {call: V $key, value: -1}\n", reply: "*2\r\n+a\r\n+b\r\n", want: []string{"b"}},
		{name: "no last item", get: "get: {call: V $key, value: -1}\n", reply: "*0\r\n"},
	} {
		client, _ := serveRedis(t, c.get+redisPut, c.reply)
		r, err := client.Do(t.Context(), harness.Op{F: harness.Get, Key: "k"})

		var got []string
		for _, s := range r.Siblings {
			got = append(got, s.Value)
		}
		if !cmp.Equal(got, c.want) || (err != nil) != c.fails {
			t.Errorf("%s: got %q, %v; want %q, an error: %t", c.name, got, err, c.want, c.fails)
		}
	}
}

func TestRedisEmptyStringIsAValueWithoutDoubt(t *testing.T) {
	c, _ := serveRedis(t, redisGet+redisPut, "$0\r\n\r\n")
	e, err := c.perform(t.Context(), harness.Op{F: harness.Get, Key: "k"})
	if err != nil {
		t.Fatal(err)
	}
	if doubt := (usualAnswers{}).doubtAbout(e, form{}); doubt != "" {
		t.Errorf("got the doubt %q, want none", doubt)
	}
}

func TestRedisErrorIsDefiniteOnlyIfRejectedNamesIt(t *testing.T) {
	const description = redisGet + "put: {call: SET $key $value, rejected: READONLY}"
	for reply, want := range map[string]bool{
		"-READONLY a replica\r\n": true, "-WRITEQUORUM not reached\r\n": false, "-NOAUTH log in\r\n": false,
		"-MOVED 1 127.0.0.1:1\r\n": false, "": false,
	} {
		c, _ := serveRedis(t, description, reply)
		if _, err := c.Do(t.Context(), put); err == nil || harness.Definite(err) != want {
			t.Errorf("%q: got %v; want an error that is definite: %t", reply, err, want)
		}
	}
}

func TestRedisDescriptionIsRefused(t *testing.T) {
	for description, want := range map[string]string{
		"put: {call: SET $key, body: $value}":                 "has no body",
		"put: {call: $key $value}":                            "want a command",
		"put:\n  call: |\n    HSET h $key $value\n    WAIT 1": "several lines",
		"put: {call: HSET h $key $value; WAIT 1}":             "several lines",
		"put: {call: HSET h $key $value && WAIT 1}":           "several lines",
		"put: {call: []}":                                     "want a command",
		`put: {call: EVAL "return 1" 1 $key $value}`:          "write a list of words",
		"put: {call: SET $key $value, failed: ERR timeout}":   "is no status",
	} {
		if _, err := parseAPI(Redis, redisGet+description); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", description, err, want)
		}
	}
}
