package nats

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartwheel/harness"
)

// startFakeServer starts a fake NATS server. It answers each request with the headers and body that
// reply returns for its subject, and closes the connection if both are empty.
func startFakeServer(t *testing.T, reply func(subject string) (headers, text string)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serve(c, reply)
		}
	}()
	return l.Addr().String()
}

// serve implements the part of the NATS protocol that request and reply need.
func serve(c net.Conn, reply func(subject string) (headers, text string)) {
	defer func() { _ = c.Close() }()

	say := func(format string, args ...any) { _, _ = fmt.Fprintf(c, format+"\r\n", args...) }
	say(`INFO {"server_name":"n1","headers":true,"max_payload":1048576}`)
	var id string
	for in := bufio.NewReader(c); ; {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}

		words := strings.Fields(line)
		switch words[0] {
		case "PING":
			say("PONG")
		case "SUB":
			id = words[len(words)-1]
		case "PUB", "HPUB":
			var size int
			if _, err := fmt.Sscan(words[len(words)-1], &size); err != nil {
				return
			}
			if _, err := io.CopyN(io.Discard, in, int64(size)+2); err != nil {
				return
			}
			headers, text := reply(words[1])
			if headers == "" && text == "" {
				return
			}
			headers = "NATS/1.0" + headers + "\r\n\r\n"
			say("HMSG %s %s %d %d\r\n%s%s", words[2], id, len(headers), len(headers)+len(text), headers, text)
		}
	}
}

func TestResponsesMapToOutcomes(t *testing.T) {
	const (
		get     = "$JS.API.STREAM.MSG.GET.KV_cartwheel"
		direct  = "$JS.API.DIRECT.GET.KV_cartwheel.$KV.cartwheel.k"
		put     = "$KV.cartwheel.k"
		purge   = "$JS.API.STREAM.PURGE.KV_cartwheel"
		found   = `{"message":{"seq":7,"data":"dg=="}}`
		missing = `{"error":{"code":404,"err_code":10037,"description":"no message found"}}`
		changed = `{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 8"}}`
		busy    = `{"error":{"code":400,"err_code":10164,"description":"wrong last sequence"}}`
		nobody  = " 503"
	)

	type answers map[string][2]string
	read := func(c harness.Client) (harness.Reading, error) {
		return c.Get(t.Context(), "k", harness.ReadOptions{})
	}
	write := func(c harness.Client) (harness.Reading, error) {
		return c.Put(t.Context(), "k", "w", nil, harness.WriteOptions{})
	}
	swap := func(c harness.Client) (harness.Reading, error) {
		return c.(harness.Doer).Do(t.Context(), harness.Op{F: harness.CAS, Key: "k", Element: "v", Value: "w"})
	}
	remove := func(c harness.Client) (harness.Reading, error) {
		return c.Delete(t.Context(), "k", nil, harness.WriteOptions{})
	}
	for _, c := range []struct {
		name    string
		answers answers
		direct  bool
		do      func(harness.Client) (harness.Reading, error)
		want    string // the value, or "other", "not done" or "unknown"
	}{
		{"get", answers{get: {"", found}}, false, read, "v"},
		{"get nothing", answers{get: {"", missing}}, false, read, ""},
		{"direct get", answers{direct: {"\r\nNats-Sequence: 7", "v"}}, true, read, "v"},
		{"direct get of nothing", answers{direct: {" 404 Message Not Found", ""}}, true, read, ""},
		{"put", answers{put: {"", `{"stream":"KV_cartwheel","seq":8}`}}, false, write, ""},
		{"put to nobody", answers{put: {nobody, ""}}, false, write, "not done"},
		{
			"put that fails",
			answers{put: {"", `{"error":{"err_code":10077}}`}},
			false, write,
			"unknown",
		},
		{"put that breaks the connection", answers{}, false, write, "unknown"},
		{"swap", answers{get: {"", found}, put: {"", `{"seq":8}`}}, false, swap, ""},
		{"swap of nothing", answers{get: {"", missing}}, false, swap, "other"},
		{"swap too late", answers{get: {"", found}, put: {"", changed}}, false, swap, "other"},
		{"swap beside a put", answers{get: {"", found}, put: {"", busy}}, false, swap, "not done"},
		{"swap without an answer", answers{get: {"", found}}, false, swap, "unknown"},
		{"delete", answers{purge: {"", `{"success":true}`}}, false, remove, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			address := startFakeServer(t, func(subject string) (string, string) {
				return c.answers[subject][0], c.answers[subject][1]
			})
			client := Open(Options{Address: address, Direct: c.direct})
			defer func() { _ = client.Close() }()

			r, err := c.do(client)
			got := ""
			switch {
			case errors.Is(err, harness.ErrOtherValue):
				got = "other"
			case err != nil && harness.Definite(err):
				got = "not done"
			case err != nil:
				got = "unknown"
			case len(r.Siblings) > 0:
				got = r.Siblings[0].Value
			}

			if got != c.want {
				t.Errorf("got %q (%v), want %q", got, err, c.want)
			}
		})
	}
}

func TestClientReconnects(t *testing.T) {
	var calls atomic.Int32 // each connection has a goroutine of its own
	address := startFakeServer(t, func(string) (string, string) {
		if calls.Add(1) == 1 {
			return "", ""
		}
		return "", `{"message":{"seq":1,"data":"dg=="}}`
	})
	c := Open(Options{Address: address})
	defer func() { _ = c.Close() }()

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()

	if _, err := c.Get(ctx, "k", harness.ReadOptions{}); err == nil {
		t.Fatal("no error from a connection that broke")
	}
	if r, err := c.Get(ctx, "k", harness.ReadOptions{}); err != nil || len(r.Siblings) != 1 {
		t.Errorf("got %v, %v; want one value", r, err)
	}
}
