package invariant_test

//cartwheel:test slow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/reference/sim/invariant"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A bug alters a node's environment below the monitor, so that the node appears to misbehave.
type bug func(*sim.NodeEnv)

func noBug(*sim.NodeEnv) {}

type droppingConn struct {
	grpc.ClientConnInterface
	which func(ofClient bool, req any) bool
}

func (c droppingConn) Invoke(ctx context.Context, method string, req, answer any, o ...grpc.CallOption) error {
	if c.which(store.RequestOf(ctx) != "", req) {
		return nil
	}
	return c.ClientConnInterface.Invoke(ctx, method, req, answer, o...)
}

// dropCalls reports success for the selected calls without making them.
func dropCalls[Message any](which func(ofClient bool, m *Message) bool) bug {
	return func(s *sim.NodeEnv) {
		dial := s.Peers
		s.Peers = func(to store.Member) grpc.ClientConnInterface {
			return droppingConn{dial(to), func(ofClient bool, req any) bool {
				m, ok := req.(*Message)
				return ok && which(ofClient, m)
			}}
		}
	}
}

func matchAll[Message any](bool, *Message) bool { return true }

type repeatingConn struct {
	grpc.ClientConnInterface
	times func(ctx *context.Context, req any) int
}

func (c repeatingConn) Invoke(ctx context.Context, method string, req, answer any, o ...grpc.CallOption) error {
	err := store.ErrDown // returned if the call is dropped
	for range c.times(&ctx, req) {
		err = c.ClientConnInterface.Invoke(ctx, method, req, answer, o...)
	}
	return err
}

// alterCalls lets times modify each call, and decide how often it is made.
func alterCalls[Message any](times func(ctx *context.Context, m *Message) int) bug {
	return func(s *sim.NodeEnv) {
		dial := s.Peers
		s.Peers = func(to store.Member) grpc.ClientConnInterface {
			return repeatingConn{dial(to), func(ctx *context.Context, req any) int {
				if m, ok := req.(*Message); ok {
					return times(ctx, m)
				}
				return 1
			}}
		}
	}
}

type unsyncedKV struct{ storage.KV }

func (u unsyncedKV) Apply(b *storage.Batch, _ bool) error { return u.KV.Apply(b, false) }

type blindKV struct{ storage.KV }

func (b blindKV) Get(key []byte) ([]byte, bool, error) {
	if storage.IsRecord(key) {
		return nil, false, nil
	}
	return b.KV.Get(key)
}

func wrapStorage(problem func(storage.KV) storage.KV) bug {
	return func(s *sim.NodeEnv) {
		wrap := s.Disk
		s.Disk = func(kv storage.KV) storage.KV { return problem(wrap(kv)) }
	}
}

// logLosingFS is a file system that loses the log files of a backup.
type logLosingFS struct{ vfs.FS }

func (f logLosingFS) Create(name string, kind vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.Contains(name, "backups") && strings.HasSuffix(name, ".log") {
		name += ".lost"
	}
	return f.FS.Create(name, kind)
}

// unreachableFloor returns a session floor for key "k" with an event that no node has.
func unreachableFloor() store.Context {
	never := version.Dot{Node: 1, Epoch: 1, Counter: 1}
	return version.Token{Vector: version.Vector{never}}.Encode("k")
}

// backUpAndDrain takes a backup of a node, then drains it and undoes the drain.
func backUpAndDrain(ctx context.Context, conn grpc.ClientConnInterface) error {
	a := client.NewAdmin(conn)
	_, _, backup := a.Backup(ctx, "b")
	_, drain := a.Drain(ctx, false)
	_, undo := a.Drain(ctx, true)
	return errors.Join(backup, drain, undo)
}

// runScenario writes and reads some keys before and while a node is dead, and reads again after
// its restart.
func runScenario(t *testing.T, b bug, watch func(sim.Open) sim.Open) (tally wire.Tally) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}

		c, err := sim.New(sim.Options{Watch: watch, Open: func(s sim.NodeEnv) (sim.Process, error) {
			b(&s)
			return sim.Store(nil)(s)
		}})
		must(err)
		ctx := t.Context()
		must(c.Start(ctx))
		defer func() { must(c.Stop(ctx)) }()

		conn, err := c.Conn(0, "n1")
		must(err)
		kv := client.New(conn, client.Options{Rand: sim.WriteIDSource(0)})
		for _, then := range []func(context.Context, harness.NodeID) error{c.Kill, c.Restart} {
			time.Sleep(5 * time.Second)
			for i := range 8 { // with a bug, requests may fail
				key := store.Key(fmt.Sprint("k", i))
				put, _ := kv.Put(ctx, key, []byte("v"), nil, store.WriteOptions{})
				_, _ = kv.Get(ctx, key, store.ReadOptions{})
				_, _ = kv.Get(ctx, key, store.ReadOptions{Floor: put.Context})
			}
			kv.GetMany(ctx, []store.Key{"k0", "k1", "k2", "k3"}, store.ReadOptions{})
			time.Sleep(6 * time.Second)
			must(then(ctx, "n2"))
		}

		must(backUpAndDrain(ctx, conn))
		time.Sleep(12 * time.Second)
		_, _ = kv.Get(ctx, "k", store.ReadOptions{Floor: unreachableFloor(), Timeout: time.Second / 4})
		tally = c.Tally()
	})
	return tally
}

func TestCorrectStorePassesAndRunsUnchanged(t *testing.T) {
	m := invariant.New(func(*node.Config) {})
	watched, alone := runScenario(t, noBug, m.Watch), runScenario(t, noBug, nil)
	if watched != alone {
		t.Errorf("packets: %v with a monitor, %v without; want the same", watched, alone)
	}
	if flaws := m.Flaws(); len(flaws) > 0 {
		t.Errorf("got the violations %v, want none", flaws)
	}
}

func TestMaskedBugsAreDetected(t *testing.T) {
	type merge = storepb.ReplicaMergeRequest
	for _, c := range []struct {
		kind, invariant, says string
		bug                   bug
	}{
		{
			invariantkind.LostCopy, "durable-acks", "are not on its disk",
			wrapStorage(func(kv storage.KV) storage.KV { return unsyncedKV{kv} }),
		},
		{
			invariantkind.LostCopy, "copies-only-grow", "by one that knows less",
			wrapStorage(func(kv storage.KV) storage.KV { return blindKV{kv} }),
		},
		{
			invariantkind.WrongAnswer, "answers-match-disk", "ReplicaGet lacks versions",
			wrapStorage(func(kv storage.KV) storage.KV { return blindKV{kv} }),
		},
		{
			invariantkind.LostCopy, "handoff-before-delete", "it deleted its hint",
			dropCalls(func(ofClient bool, _ *merge) bool { return !ofClient }),
		},
		{
			invariantkind.SkippedStep, "writes-reach-owners", "neither n2 nor a hint",
			dropCalls(func(_ bool, m *merge) bool { return m.GetHintFor() != "" }),
		},
		{invariantkind.SkippedStep, "reads-repair", "did not repair", dropCalls(matchAll[merge])},
		{
			invariantkind.SkippedStep, "reads-ask-owners", "did not ask the owner",
			dropCalls(matchAll[storepb.ReplicaGetRequest]),
		},
		{invariantkind.SkippedStep, "peers-stay-in-touch", "has not probed", dropCalls(matchAll[storepb.PingRequest])},
		{
			invariantkind.SkippedStep, "peers-stay-in-touch", "has not gossiped",
			dropCalls(matchAll[storepb.GossipRequest]),
		},
		{
			invariantkind.SkippedStep, "hints-are-delivered", "its hints for n2 have waited",
			alterCalls(func(ctx *context.Context, _ *merge) int { return min(len(store.RequestOf(*ctx)), 1) }),
		},
		{
			invariantkind.LostCopy, "durable-acks", "has asked 1 to sync",
			alterCalls(func(_ *context.Context, m *merge) int { m.Buffered = true; return 1 }),
		},
		{
			invariantkind.SkippedStep, "reads-ask-owners", "gave up on its floor",
			dropCalls(func(_ bool, m *storepb.ReplicaGetRequest) bool { return string(m.GetKey()) == "k" }),
		},
		{
			invariantkind.LostCopy, "backups-restore", "does not bring back",
			func(s *sim.NodeEnv) { s.FS = logLosingFS{s.FS} },
		},
		{
			invariantkind.SkippedStep, "process-is-notified", "draining is true",
			func(s *sim.NodeEnv) { s.OnDrain = nil },
		},
		{
			invariantkind.SkippedStep, "process-is-notified", "of the members []",
			func(s *sim.NodeEnv) { s.OnMembers = nil },
		},
		{
			invariantkind.NeedlessAction, "no-false-alarms", `it logs "wolf"`,
			func(s *sim.NodeEnv) { s.Logger.Error("wolf") },
		},
	} {
		t.Run(c.says, func(t *testing.T) {
			m := invariant.New(func(*node.Config) {})
			runScenario(t, c.bug, m.Watch)
			if flaws := m.Flaws(); !slices.ContainsFunc(flaws, func(f harness.Flaw) bool {
				return f.Kind == c.kind && f.Invariant == c.invariant && strings.Contains(f.What, c.says)
			}) {
				t.Errorf("no such %s among %v", c.kind, flaws)
			}
			if again := m.Flaws(); len(again) > 0 {
				t.Errorf("reported twice: %v", again)
			}
		})
	}
}

func TestIgnoredRequestLimitIsDetected(t *testing.T) {
	m := invariant.New(func(c *node.Config) { c.InFlight = 1 }) // only the monitor gets this limit
	runScenario(t, noBug, m.Watch)
	if flaws := m.Flaws(); len(flaws) != 1 || !strings.Contains(flaws[0].What, "a limit of 1") {
		t.Errorf("got the violations %v, want one about a limit of 1", flaws)
	}
}
