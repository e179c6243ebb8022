package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/build"
	"cartwheel/store/client"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A syncBuffer collects the output of several goroutines.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func environment(vars map[string]string) (out []string) {
	for name, v := range vars {
		out = append(out, name+"="+v)
	}
	// otherwise the daemon would change GOMAXPROCS for the tests
	return append(out, "GOMAXPROCS=2")
}

func freeAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// startDaemon runs a daemon until stop is called.
func startDaemon(t *testing.T, vars map[string]string, args ...string) (stop func() error, log *syncBuffer) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	log = &syncBuffer{}
	ended := make(chan error, 1)
	var wg sync.WaitGroup
	wg.Go(func() { ended <- run(ctx, args, environment(vars), log, log) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	return func() error { cancel(); return <-ended }, log
}

// waitUntilReady waits up to 30 seconds for the daemon to serve.
func waitUntilReady(t *testing.T, address string, options ...grpc.DialOption) {
	t.Helper()
	conn, err := rpc.Dial(address, options...)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	deadline := time.Now().Add(30 * time.Second)
	for {
		reply, err := grpc_health_v1.NewHealthClient(conn).Check(t.Context(), &grpc_health_v1.HealthCheckRequest{})
		if err == nil && reply.GetStatus() == grpc_health_v1.HealthCheckResponse_SERVING {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("not serving after half a minute: %v, %v", reply, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func TestOneNodeServesAndKeepsItsDataOverARestart(t *testing.T) {
	address, dir := freeAddress(t), t.TempDir()
	vars := map[string]string{
		"CARTWHEELD_ID": "n1", "CARTWHEELD_REPLICAS": "1",
		"CARTWHEELD_READ_QUORUM": "1", "CARTWHEELD_WRITE_QUORUM": "1",
	}

	for life := range 2 {
		stop, log := startDaemon(t, vars, "--listen", address,
			"--members", "n1="+address, "--data", dir, "--partitions", "8")
		waitUntilReady(t, address)
		c, err := client.Dial(client.Options{Addresses: []string{address}})
		if err != nil {
			t.Fatal(err)
		}
		if life == 0 {
			if _, err := c.Put(t.Context(), "cart:1", []byte("milk"), nil, store.WriteOptions{}); err != nil {
				t.Fatal(err)
			}
		}

		got, err := c.Get(t.Context(), "cart:1", store.ReadOptions{})
		if err != nil || len(got.Siblings) != 1 || string(got.Siblings[0].Value) != "milk" {
			t.Errorf("life %d: got %v, %v; want milk", life, got.Siblings, err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if err := stop(); err != nil {
			t.Errorf("life %d: stop: %v", life, err)
		}

		for line := range strings.Lines(log.String()) {
			if !json.Valid([]byte(line)) {
				t.Errorf("log line is no JSON: %s", line)
			}
		}
		if n := strings.Count(log.String(), `"msg":"configured"`); n != 1 {
			t.Errorf("the configuration was logged %d times, want once", n)
		}
	}
}

// An in-memory node serves requests, writes nothing to disk, and restarts empty with a new node
// number.
func TestInMemoryNodeRestartsEmpty(t *testing.T) {
	address, dir := freeAddress(t), filepath.Join(t.TempDir(), "data")
	var numbers []uint64
	for life := range 2 {
		stop, _ := startDaemon(t, nil, "--id", "n1", "--listen", address, "--members", "n1="+address,
			"--data", dir, "--storage", "memory", "--replicas", "1", "--read-quorum", "1", "--write-quorum", "1")
		waitUntilReady(t, address)
		c, err := client.Dial(client.Options{Addresses: []string{address}})
		if err != nil {
			t.Fatal(err)
		}

		if got, err := c.Get(t.Context(), "k", store.ReadOptions{}); err != nil || len(got.Siblings) != 0 {
			t.Errorf("life %d began with %v, %v; want nothing", life, got.Siblings, err)
		}
		if _, err := c.Put(t.Context(),
			"k", []byte("v"), nil, store.WriteOptions{Durability: store.DurabilityAll}); err != nil {
			t.Error(err)
		}
		if got, err := c.Get(t.Context(), "k", store.ReadOptions{}); err != nil || len(got.Siblings) != 1 {
			t.Errorf("life %d shows %v, %v; want one sibling", life, got.Siblings, err)
		}

		admin, err := client.DialAdmin(address, client.Options{})
		if err != nil {
			t.Fatal(err)
		}

		st, err := admin.Status(t.Context())
		if err != nil {
			t.Error(err)
		}

		numbers = append(numbers, st.NodeNumber)
		if _, _, err := admin.Backup(t.Context(), "b"); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("a backup in memory: %v; want ErrInvalid", err)
		}
		if err := errors.Join(admin.Close(), c.Close(), stop()); err != nil {
			t.Error(err)
		}
	}

	if numbers[0] == numbers[1] {
		t.Error("a node that has forgotten all went on as the same actor")
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the data directory: %v, want none", err)
	}
}

// The node's reported time lies between two readings of the real clock, plus the skew.
func TestClockSkewFollowsItsFile(t *testing.T) {
	address, file := freeAddress(t), filepath.Join(t.TempDir(), "skew")
	stop, _ := startDaemon(t, nil, "--id", "n1", "--listen", address, "--members", "n1="+address,
		"--data", t.TempDir(), "--replicas", "1", "--read-quorum", "1", "--write-quorum", "1", "--clock-skew", file)
	waitUntilReady(t, address)
	admin, err := client.DialAdmin(address, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	for text, want := range map[string]time.Duration{"": 0, "offset=1h": time.Hour, "offset=-1h": -time.Hour} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		before := time.Now()
		st, err := admin.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if right := st.Wall.Add(-want); right.Before(before.Round(0)) || right.After(time.Now().Round(0)) {
			t.Errorf("%q: it says %s at %s; want an offset of %v", text, st.Wall, before, want)
		}
	}

	if err := stop(); err != nil {
		t.Error(err)
	}
}

// Over real connections, a refused connection is reported as a definite failure.
func TestRefusedConnectionProvesThatNothingWasSent(t *testing.T) {
	c, err := client.Dial(client.Options{Addresses: []string{freeAddress(t)}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Put(t.Context(), "k", []byte("v"), nil, store.WriteOptions{})
	if !errors.Is(err, store.ErrDown) || client.Outcome(err) != store.OutcomeNotWritten {
		t.Errorf("got %v, which is %v, want not written", err, client.Outcome(err))
	}
}

// With one address dead the client goes on to the next.
func TestNextAddressIsTriedWhenNothingWasSent(t *testing.T) {
	address := freeAddress(t)
	stop, _ := startDaemon(t, nil, "--id", "n1", "--listen", address, "--members", "n1="+address,
		"--data", t.TempDir(), "--replicas", "1", "--read-quorum", "1", "--write-quorum", "1")
	waitUntilReady(t, address)
	c, err := client.Dial(client.Options{Addresses: []string{freeAddress(t), address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	for range 2 {
		if _, err := c.Put(t.Context(), "k", []byte("v"), nil, store.WriteOptions{}); err != nil {
			t.Error(err)
		}
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// Clients that cannot read the details of an error learn the outcome of a write from a trailer.
func TestFailedWriteHasItsOutcomeInATrailer(t *testing.T) {
	address := freeAddress(t)
	startDaemon(t, nil, "--id", "n1", "--listen", address, "--members", "n1="+address+",n2="+freeAddress(t),
		"--data", t.TempDir(), "--replicas", "2")
	waitUntilReady(t, address)
	conn, err := rpc.Dial(address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	for _, c := range []struct {
		name    string
		options *storepb.WriteOptions
		want    []string
	}{
		{"done", &storepb.WriteOptions{W: 1}, nil},
		{"refused", &storepb.WriteOptions{W: 9}, []string{"not-written"}},
		{
			"n2 does not answer", &storepb.WriteOptions{Pw: 2},
			[]string{store.OutcomeUnknown.String(), store.OutcomeNotWritten.String()},
		},
	} {
		var trailer metadata.MD
		_, err := storepb.NewKVClient(conn).Put(t.Context(),
			&storepb.PutRequest{Key: []byte("k"), Options: c.options}, grpc.Trailer(&trailer))
		got := trailer.Get(rpc.TrailerOutcome)
		if (err == nil) != (len(c.want) == 0) || len(got) != min(1, len(c.want)) ||
			len(got) == 1 && !slices.Contains(c.want, got[0]) {
			t.Errorf("%s: %v has the outcome %q, want one of %q", c.name, err, got, c.want)
		}
		definite := store.Definite(rpc.Decode(err))
		if len(got) == 1 && definite != (got[0] == store.OutcomeNotWritten.String()) {
			t.Errorf("%s: the trailer says %s, the error's details say definite=%v", c.name, got[0], definite)
		}
	}
}

func TestFlagsWinOverTheEnvironment(t *testing.T) {
	var s settings
	cmd := rootCommand(&s, environment(map[string]string{
		"CARTWHEELD_ID": "n9", "CARTWHEELD_LISTEN": ":1", "CARTWHEELD_REPLICA_TIMEOUT": "3s",
		"CARTWHEELD_MEMBERS": "n1=a:1,n2=c:3,n9=b:2",
	}), func(*cobra.Command) error { return nil })
	cmd.SetArgs([]string{"--listen", ":2", "--allow-unauthenticated"})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}

	got := fmt.Sprint(s.id, s.listen, s.members, s.replicaTimeout, s.readQuorum)
	want := fmt.Sprint("n9", ":2", []string{"n1=a:1", "n2=c:3", "n9=b:2"}, 3*time.Second, 2)
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestVersionFlagNeedsNoNode(t *testing.T) {
	var out syncBuffer
	if err := run(t.Context(), []string{"--version"},
		environment(map[string]string{"CARTWHEELD_VERSION": "1"}), &out, &out); err != nil {
		t.Fatal(err)
	}
	if want := "cartwheeld " + build.Version() + "\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestWrongSettingsAreRefusedAllAtOnce(t *testing.T) {
	address := freeAddress(t)
	for _, c := range []struct {
		name string
		vars map[string]string
		args []string
		want []string
		not  string // text that the error must not contain; may be empty
	}{
		{name: "nothing given", want: []string{
			"--id is required",
			"one of --members and --join is required", "--help",
		}, not: "--advertise is required"},
		{name: "unknown flag", args: []string{"--fast"}, want: []string{"--fast", "--help"}},
		{name: "malformed member", args: []string{"--id", "n1", "--members", "n1"}, want: []string{"id=host:port"}},
		{
			name: "nowhere to be reached", args: []string{"--id", "n1", "--join", "a:1"},
			want: []string{"--advertise is required"},
		},
		{
			name: "environment is named", vars: map[string]string{"CARTWHEELD_PARTITIONS": "many"},
			want: []string{"CARTWHEELD_PARTITIONS"},
		},
		{name: "unknown level", args: []string{
			"--id", "n1", "--members", "n1=a:1", "--log-level",
			"loud",
		}, want: []string{`--log-level "loud"`, "debug, info, warn or error"}},
		{
			name: "more replicas than members", args: []string{
				"--id", "n1", "--members",
				"n1=" + address, "--listen", address,
			},
			want: []string{"3 replicas on 1 members", "--replicas 1 --read-quorum 1 --write-quorum 1"},
		},
		{
			name: "not a member", args: []string{
				"--id", "n2", "--members", "n1=" + address,
				"--listen", address, "--replicas", "1",
			},
			want: []string{`"n2" is not among the members`},
		},
		{
			name: "misspelled variable", vars: map[string]string{"CARTWHEELD_REPLICA": "1"},
			want: []string{"CARTWHEELD_REPLICA is unknown: CARTWHEELD_REPLICAS is meant"},
		},
		{name: "misspelled flag", args: []string{"--replica", "1"}, want: []string{"--replicas is meant"}},
		{
			name: "a new cluster and another one", args: []string{
				"--id", "n1", "--members", "n1=a:1", "--replicas", "1", "--join", "b:1",
			},
			want: []string{"leave out --members to join it"},
		},
		{
			name: "joins itself",
			args: []string{"--id", "n1", "--join", "a:1", "--advertise", "a:1"},
			want: []string{"--join names only this node"},
		},
		{
			name: "no ports", args: []string{
				"--id", "n1", "--members", "n1=a:", "--listen", "127.0.0.1", "--join", "::1",
				"--advertise", ":1",
			},
			want: []string{
				`--members: "a:" lacks`, "such as 127.0.0.1:7070", "such as [::1]:7070",
				`--advertise: ":1" lacks`,
			},
		},
		{
			name: "quorums above the replicas", args: []string{
				"--id", "n1", "--members", "n1=a:1", "--replicas", "1",
			},
			want: []string{"--read-quorum is 2, and --replicas only 1", "--write-quorum is 2"},
		},
		{
			name: "value of a switch", args: []string{"--bucket", "lww:last-write-wins=true"},
			want: []string{"it takes no value: write last-write-wins"},
		},
		{name: "tombstones of the future", args: []string{
			"--id", "n1", "--members", "n1=a:1",
			"--tombstone-grace", "-1s",
		}, want: []string{"--tombstone-grace"}},
		{name: "time runs backwards", args: []string{
			"--id", "n1", "--members", "n1=a:1",
			"--repair-interval", "-1s",
		}, want: []string{"--repair-interval"}},
		{name: "groups of hours", args: []string{
			"--id", "n1", "--members", "n1=a:1",
			"--group-commit", "1h",
		}, want: []string{"--group-commit", "0 to 1s"}},
		{name: "storage of glass", args: []string{
			"--id", "n1", "--members", "n1=a:1", "--storage",
			"glass",
		}, want: []string{"disk or memory"}},
		{name: "restored into memory", args: []string{
			"--id", "n1", "--members", "n1=a:1",
			"--storage", "memory", "--restore", "b",
		}, want: []string{"--restore needs"}},
		{name: "argument", args: []string{"start"}, want: []string{"start"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out syncBuffer
			err := run(t.Context(), append(c.args, "--data", t.TempDir()), environment(c.vars), &out, &out)
			for _, want := range c.want {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want it to say %q", err, want)
				}
			}
			if err != nil && c.not != "" && strings.Contains(err.Error(), c.not) {
				t.Errorf("got %v, want it not to say %q", err, c.not)
			}
		})
	}
}
