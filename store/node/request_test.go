package node_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
	"cartwheel/store/storage"
)

// logBuffer collects the log lines of several nodes.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

// linesWithRequest returns the lines that name a request.
func (l *logBuffer) linesWithRequest(id string) (out []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.b.String()) {
		if strings.Contains(line, "request_id="+id+" ") {
			out = append(out, line)
		}
	}
	return out
}

// A request that fails because of a slow replica has the same id on the client, the coordinator
// and the replica. So does a request whose caller has set its id. The same seed gives the same
// ids.
func TestRequestHasOneIdOnAllNodes(t *testing.T) {
	var ids []string
	for range 2 {
		var log logBuffer
		change := func(c *node.Config) {
			c.Logger = slog.New(slog.NewTextHandler(&log, nil))
			if c.ID != "n1" {
				c.Disk = func(kv storage.KV) storage.KV { return slowDisk{kv} }
			}
		}

		withConfiguredCluster(t, change, func(t *testing.T, c *cluster) {
			key, _ := c.keyLedBy("n1")
			ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
			defer cancel()

			cl := c.client("n1")
			_, err := cl.Put(ctx, key, []byte("milk"), nil, store.WriteOptions{W: 3})
			failed, ok := errors.AsType[*client.Error](err)
			if !ok || len(failed.Request) != 16 {
				t.Fatalf("got %v, want an error that names its request", err)
			}

			ids = append(ids, failed.Request)
			named := store.WithRequest(context.Background(), "my-own")
			if _, err := cl.Put(named, key, []byte("bread"), nil, store.WriteOptions{W: 3}); err != nil {
				t.Fatal(err)
			}

			time.Sleep(5 * time.Second)
			for _, id := range []string{failed.Request, "my-own"} {
				told := strings.Join(log.linesWithRequest(id), "")
				if !strings.Contains(told, "node=n1 ") || !strings.Contains(told, "op=put ") ||
					!strings.Contains(told, "op=replicamerge ") {
					t.Errorf("of request %s the logs say only:\n%s", id, told)
				}
			}
		})
	}

	if ids[0] != ids[1] {
		t.Errorf("the same draws gave the ids %v", ids)
	}
}

// A slowDisk makes writes slow enough to be logged, but faster than the replica timeout.
type slowDisk struct{ storage.KV }

func (s slowDisk) Apply(b *storage.Batch, sync bool) error {
	time.Sleep(600 * time.Millisecond)
	return s.KV.Apply(b, sync)
}
