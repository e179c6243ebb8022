package coordinator_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

var (
	errBroken = errors.New("disk on fire")
	errFull   = fmt.Errorf("no room for a hint: %w", store.ErrOverloaded)
)

func TestPutIsAnsweredAfterWAndReachesAllOwners(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		res, err := c.put("milk", store.WriteOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if took := time.Since(c.began); took != 2*time.Millisecond {
			t.Errorf("answered after %v, want with the second replica, after 2ms", took)
		}
		if got := c.formatReplies(res.Meta); got != "0:ok 1:ok" || res.Meta.Coordinator != c.self ||
			res.Meta.Siblings != 1 {
			t.Errorf("replies %q in %+v, want ok from 0 and 1, one sibling, and this node as the coordinator",
				got, res.Meta)
		}

		token, err := version.DecodeToken(key, res.Context)
		if err != nil || !token.Vector.Equal(c.replicaAt(0).mergedRecords().Vector) || token.Hint != c.self {
			t.Errorf("context %+v, %v; want this node's vector, and this node as the hint", token, err)
		}
		synctest.Wait()
		time.Sleep(time.Second)
		if got := sortCalls(c.callLog()); got != sortCalls("put 1, put 2") {
			t.Errorf("asked %q, want the two other owners and nobody else", got)
		}
		if c.describeData(2) != "2:milk" {
			t.Errorf("the third owner holds %q", c.describeData(2))
		}
	})
}

// The cases differ in how the nodes behave and in the options of the put.
func TestPutUnderFailures(t *testing.T) {
	for _, c := range []struct {
		name    string
		self    int
		options store.WriteOptions
		prepare func(tc *testCluster)
		outcome store.Outcome
		after   time.Duration // latency of the reply
		asked   string        // all calls to peers, including those after the reply
		parked  string        // held by the coordinator at the end
		replies string
	}{
		{
			name:    "an owner is known to be down: the next fallback keeps a hint, which counts",
			prepare: func(tc *testCluster) { tc.markDown(1); tc.replicaAt(2).silent = true },
			after:   4 * time.Millisecond, asked: "hint 3 for 1, put 2, hint 4 for 2",
			parked:  "0:milk",
			replies: "0:ok 1:skipped 3/1:ok",
		},
		{
			name:    "an owner refuses: the next fallback keeps a hint",
			options: store.WriteOptions{W: 3},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err = errBroken },
			after:   6 * time.Millisecond, asked: "put 1, put 2, hint 3 for 1", parked: "0:milk",
			replies: "0:ok 1:failed 2:ok 3/1:ok",
		},
		{
			name:    "an owner is silent for too long: the next fallback keeps a hint",
			options: store.WriteOptions{W: 3},
			prepare: func(tc *testCluster) { tc.replicaAt(1).silent = true },
			after:   254 * time.Millisecond, asked: "put 1, put 2, hint 3 for 1", parked: "0:milk",
			replies: "0:ok 2:ok 3/1:ok",
		},
		{
			name:    "an owner answers late, and counts after all",
			options: store.WriteOptions{W: 3},
			prepare: func(tc *testCluster) {
				tc.replicaAt(1).delay = 300 * time.Millisecond
				tc.replicaAt(3).silent = true
			},
			after: 300 * time.Millisecond, asked: "put 1, put 2, hint 3 for 1", parked: "0:milk",
			replies: "0:ok 1:ok 2:ok",
		},
		{
			name:    "a fallback fails: the next one is asked",
			options: store.WriteOptions{W: 3},
			prepare: func(tc *testCluster) { tc.markDown(1); tc.replicaAt(3).err = errBroken },
			after:   9 * time.Millisecond, asked: "hint 3 for 1, put 2, hint 4 for 1",
			parked:  "0:milk",
			replies: "0:ok 1:skipped 2:ok 3/1:failed 4/1:ok",
		},
		{
			name:    "a fallback has no room for the hint: it does not count, the next one is asked",
			options: store.WriteOptions{W: 3},
			prepare: func(tc *testCluster) { tc.markDown(1); tc.replicaAt(3).err = errFull },
			after:   9 * time.Millisecond, asked: "hint 3 for 1, put 2, hint 4 for 1",
			parked:  "0:milk",
			replies: "0:ok 1:skipped 2:ok 3/1:refused 4/1:ok",
		},
		{
			name:    "no fallback has room: the quorum is missed, though the coordinator keeps the hint",
			options: store.WriteOptions{W: 3},
			prepare: func(tc *testCluster) {
				tc.markDown(1)
				tc.replicaAt(3).err, tc.replicaAt(4).err = errFull, errFull
			},
			outcome: store.OutcomeUnknown,
			after:   9 * time.Millisecond, asked: "hint 3 for 1, put 2, hint 4 for 1",
			parked:  "0:milk 1:milk",
			replies: "0:ok 1:skipped 2:ok 3/1:refused 4/1:refused",
		},
		{
			name:    "no fallback is left: the coordinator keeps the hint, which does not count twice",
			options: store.WriteOptions{W: 3},
			prepare: func(tc *testCluster) {
				tc.replicaAt(1).err = errBroken
				tc.replicaAt(3).err = errBroken
				tc.replicaAt(4).err = errBroken
			},
			outcome: store.OutcomeUnknown,
			after:   11 * time.Millisecond, asked: "put 1, put 2, hint 3 for 1, hint 4 for 1",
			parked:  "0:milk 1:milk",
			replies: "0:ok 1:failed 2:ok 3/1:failed 4/1:failed",
		},
		{
			name: "the coordinator's disk fails after its write: another replica stores the hint",
			prepare: func(tc *testCluster) {
				tc.replicaAt(1).err, tc.replicaAt(3).err, tc.replicaAt(4).err = errBroken, errBroken, errBroken
				tc.replicaAt(2).taken = func() { tc.replicaAt(0).err = errBroken }
			},
			after: 3 * time.Millisecond,
			asked: "put 1, put 2, hint 3 for 1, hint 4 for 1, hint 2 for 1", parked: "0:milk",
			replies: "0:ok 1:failed 2:ok",
		},
		{
			name: "nobody answers: unknown, because some may have taken it",
			prepare: func(tc *testCluster) {
				tc.replicaAt(1).silent, tc.replicaAt(2).silent, tc.replicaAt(3).silent, tc.replicaAt(4).silent = true,
					true, true, true
			},
			outcome: store.OutcomeUnknown,
			after:   1250 * time.Millisecond,
			asked:   "put 1, put 2, hint 3 for 1, hint 4 for 2",
			parked:  "0:milk 1:milk 2:milk",
			replies: "0:ok 0/1:ok 0/2:ok 1:timeout 2:timeout 3/1:timeout 4/2:timeout",
		},
		{
			name:    "too few are known to be up: nothing is written",
			prepare: func(tc *testCluster) { tc.markDown(1, 2, 3, 4) },
			outcome: store.OutcomeNotWritten,
			replies: "1:skipped 2:skipped",
		},
		{
			name:    "pw: a fallback's hint counts toward w and is no owner's",
			options: store.WriteOptions{W: 2, PW: 2},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err, tc.replicaAt(2).err = errBroken, errBroken },
			outcome: store.OutcomeUnknown,
			after:   3 * time.Millisecond, asked: "put 1, put 2, hint 3 for 1, hint 4 for 2",
			parked:  "0:milk",
			replies: "0:ok 1:failed 2:failed",
		},
		{
			name:    "pw: too few owners are known to be up: nothing is written",
			options: store.WriteOptions{W: 1, PW: 2},
			prepare: func(tc *testCluster) { tc.markDown(1, 2) },
			outcome: store.OutcomeNotWritten,
			replies: "1:skipped 2:skipped",
		},
		{
			name:    "dw and node confirms ask for more than w",
			options: store.WriteOptions{W: 1, DW: 2, NodeConfirms: 3},
			prepare: func(tc *testCluster) {},
			after:   3 * time.Millisecond, asked: "put 1, put 2", parked: "0:milk",
			replies: "0:ok 1:ok 2:ok",
		},
		{
			name:    "n: the write goes to the first owners only",
			options: store.WriteOptions{N: 2, W: 2},
			prepare: func(tc *testCluster) {},
			after:   2 * time.Millisecond, asked: "put 1", parked: "0:milk",
			replies: "0:ok 1:ok",
		},
		{
			name:    "its own timeout ends it: unknown",
			options: store.WriteOptions{W: 3, Timeout: 100 * time.Millisecond},
			prepare: func(tc *testCluster) { tc.replicaAt(1).silent = true },
			outcome: store.OutcomeUnknown,
			after:   100 * time.Millisecond, asked: "put 1, put 2, hint 3 for 1", parked: "0:milk",
			replies: "0:ok 2:ok",
		},
		{
			name: "the coordinator's disk fails in the middle of its write: others keep it for that owner too",
			prepare: func(tc *testCluster) {
				tc.markDown(1)
				tc.replicaAt(0).err = &storage.WriteError{Err: errBroken}
			},
			outcome: store.OutcomeUnknown,
			asked:   "hint 3 for 1, put 2, hint 4 for 0", parked: "0:milk",
			replies: "0:failed 1:skipped",
		},
		{
			name:    "strict: the coordinator's disk fails, a replica stores the hints",
			options: store.WriteOptions{Mode: store.Strict},
			prepare: func(tc *testCluster) {
				tc.markDown(1)
				tc.replicaAt(0).err = &storage.WriteError{Err: errBroken}
			},
			outcome: store.OutcomeUnknown,
			asked:   "put 2, hint 2 for 0, hint 2 for 1", parked: "0:milk",
			replies: "0:failed 1:skipped",
		},
		{
			name: "a fallback coordinates and its disk fails: the next one keeps the hint",
			self: 3,
			prepare: func(tc *testCluster) {
				tc.markDown(0)
				tc.replicaAt(3).err = &storage.WriteError{Err: errBroken}
			},
			outcome: store.OutcomeUnknown,
			asked:   "put 1, put 2, hint 4 for 0", parked: "0:milk",
			replies: "0:skipped 3/0:failed",
		},
		{
			name:    "strict: a disk slower than every timeout still stores the only hint",
			options: store.WriteOptions{Mode: store.Strict, W: 1},
			prepare: func(tc *testCluster) {
				tc.markDown(1)
				tc.replicaAt(0).delay = 2 * time.Second
				tc.replicaAt(0).taken = func() { tc.replicaAt(0).delay = 0 }
			},
			after: 2 * time.Second, asked: "put 2", parked: "0:milk 1:milk",
			replies: "0:ok 1:skipped",
		},
		{
			name:    "its own timeout ends while the disk works: what the others have said by then counts",
			options: store.WriteOptions{W: 3, Timeout: 100 * time.Millisecond},
			prepare: func(tc *testCluster) { tc.replicaAt(0).delay = 200 * time.Millisecond },
			after:   200 * time.Millisecond, asked: "put 1, put 2", parked: "0:milk",
			replies: "0:ok 1:ok 2:ok",
		},
		{
			name:    "strict: a hint at the coordinator does not count",
			options: store.WriteOptions{Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err, tc.replicaAt(2).err = errBroken, errBroken },
			outcome: store.OutcomeUnknown,
			after:   3 * time.Millisecond, asked: "put 1, put 2", parked: "0:milk 1:milk 2:milk",
			replies: "0:ok 0/1:ok 1:failed 2:failed",
		},
		{
			name:    "strict: an owner that is down is not stood in for",
			options: store.WriteOptions{Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.markDown(1) },
			after:   3 * time.Millisecond, asked: "put 2", parked: "0:milk 1:milk",
			replies: "0:ok 0/1:ok 1:skipped 2:ok",
		},
		{
			name:    "strict: too few owners are known to be up, however many others are",
			options: store.WriteOptions{Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.markDown(1, 2) },
			outcome: store.OutcomeNotWritten,
			replies: "1:skipped 2:skipped",
		},
		{
			name:    "a fallback coordinates: its own write is the hint",
			self:    3,
			prepare: func(tc *testCluster) { tc.markDown(0) },
			after:   2 * time.Millisecond, asked: "put 1, put 2", parked: "0:milk",
			replies: "0:skipped 1:ok 3/0:ok",
		},
		{
			name:    "a fallback coordinates and two owners are down: the other fallback takes the second",
			self:    3,
			prepare: func(tc *testCluster) { tc.markDown(0, 1) },
			options: store.WriteOptions{W: 3},
			after:   5 * time.Millisecond, asked: "hint 4 for 1, put 2", parked: "0:milk",
			replies: "0:skipped 1:skipped 2:ok 3/0:ok 4/1:ok",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, c.self, func(t *testing.T, tc *testCluster) {
				c.prepare(tc)
				res, err := tc.put("milk", c.options)
				took := time.Since(tc.began)
				var missed *store.QuorumError
				outcome, meta := store.OutcomeOK, res.Meta
				if errors.As(err, &missed) {
					outcome, meta = missed.Outcome(), missed.Meta
				}

				if outcome != c.outcome || (err != nil && missed == nil) ||
					store.Definite(err) != (outcome == store.OutcomeNotWritten && err != nil) {
					t.Errorf("outcome %v, want %v: %v", outcome, c.outcome, err)
				}
				if took != c.after {
					t.Errorf("answered after %v, want %v", took, c.after)
				}
				if got := tc.formatReplies(meta); got != c.replies {
					t.Errorf("replies %q, want %q", got, c.replies)
				}

				time.Sleep(5 * time.Second) // let the background work finish
				if got := sortCalls(tc.callLog()); got != sortCalls(c.asked) {
					t.Errorf("asked %q, want %q", got, c.asked)
				}
				if got := tc.describeData(c.self); got != c.parked {
					t.Errorf("the coordinator holds %q, want %q", got, c.parked)
				}
				if n := tc.c.Stats().InFlight; n != 0 {
					t.Errorf("%d requests are in flight after the end", n)
				}
			})
		})
	}
}

// sortCalls sorts a list of calls, because concurrent calls are logged in any order.
func sortCalls(asked string) string {
	list := strings.Split(asked, ", ")
	for i := range list {
		for j := range i {
			if list[i] < list[j] {
				list[i], list[j] = list[j], list[i]
			}
		}
	}
	return strings.Join(list, ", ")
}

func TestLocalFailureIsDefiniteUnlessTheWriteBegan(t *testing.T) {
	for _, c := range []struct {
		name     string
		err      error
		definite bool
		is       error
	}{
		{"in the middle of the write", &storage.WriteError{Err: errBroken}, false, errBroken},
		{"a sick disk refuses", storage.ErrStopped, true, storage.ErrStopped},
		{"damaged record", store.ErrCorrupt, true, store.ErrCorrupt},
		{"too many siblings", store.ErrSiblings, true, store.ErrSiblings},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, 0, func(t *testing.T, tc *testCluster) {
				tc.replicaAt(0).err = fmt.Errorf("put: %w", c.err)
				_, err := tc.put("milk", store.WriteOptions{})
				if err == nil || store.Definite(err) != c.definite || !errors.Is(err, c.is) {
					t.Errorf("got %v, definite %v; want definite %v and %v", err, store.Definite(err), c.definite, c.is)
				}
				synctest.Wait()
				if got := tc.callLog(); (got == "") != c.definite {
					t.Errorf("asked %q, want calls only if the failure is indefinite", got)
				}
			})
		})
	}
}

func TestReplicationOverlapsTheLocalWrite(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		c.replicaAt(0).delay = 10 * time.Millisecond
		res, err := c.put("milk", store.WriteOptions{W: 3})
		if took := time.Since(c.began); err != nil || took != 10*time.Millisecond {
			t.Errorf("stored after %v: %v, want success after 10ms", took, err)
		}
		if got := c.formatReplies(res.Meta); got != "0:ok 1:ok 2:ok" {
			t.Errorf("replies %q, want ok from 0, 1 and 2", got)
		}
	})
}

// Answers that arrive during a slow local write must not be treated as overdue.
func TestSlowLocalDiskTriggersNoFallbacks(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		c.replicaAt(0).delay = 900 * time.Millisecond
		if _, err := c.put("milk", store.WriteOptions{}); err != nil {
			t.Error(err)
		}
		time.Sleep(5 * time.Second)
		if got := sortCalls(c.callLog()); got != sortCalls("put 1, put 2") {
			t.Errorf("asked %q, want puts at 1 and 2", got)
		}
	})
}

func TestForwarding(t *testing.T) {
	refused := fmt.Errorf("go away: %w", store.ErrOverloaded)
	unsent := fmt.Errorf("no connection: %w", store.ErrDown)
	for _, c := range []struct {
		name     string
		answers  []error // each node's answer, in the order the nodes are tried
		tried    string
		definite bool
		ok       bool
	}{
		{name: "the first takes it", answers: []error{nil}, tried: "forward 0", ok: true},
		{
			name: "one that never got it is skipped", answers: []error{unsent, nil},
			tried: "forward 0, forward 1", ok: true,
		},
		{
			name: "one that refused is skipped", answers: []error{refused, refused, nil},
			tried: "forward 0, forward 1, forward 2", ok: true,
		},
		{name: "one that has written nothing is skipped", answers: []error{
			&store.QuorumError{},
			nil,
		}, tried: "forward 0, forward 1", ok: true},
		{
			name: "all refuse", answers: []error{refused, unsent, refused},
			tried: "forward 0, forward 1, forward 2", definite: true,
		},
		{name: "an unclear outcome is final", answers: []error{context.DeadlineExceeded}, tried: "forward 0"},
		{name: "a missed quorum is final", answers: []error{&store.QuorumError{Sent: 1}}, tried: "forward 0"},
		{
			name:    "an error that all nodes would return is final",
			answers: []error{store.ErrSiblings},
			tried:   "forward 0", definite: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, 4, func(t *testing.T, tc *testCluster) {
				tc.forward = func(store.NodeID) (store.WriteResult, error) {
					err := c.answers[0]
					c.answers = c.answers[1:]
					return store.WriteResult{}, err
				}
				_, err := tc.put("milk", store.WriteOptions{})
				if (err == nil) != c.ok || (err != nil && store.Definite(err) != c.definite) {
					t.Errorf("got %v, definite %v; want success %t, definite %t",
						err, store.Definite(err), c.ok, c.definite)
				}
				if got := tc.callLog(); got != c.tried {
					t.Errorf("tried %q, want %q", got, c.tried)
				}
				if tc.describeData(4) != "" {
					t.Errorf("this node has written %q", tc.describeData(4))
				}
			})
		})
	}
}

func TestForwardedWriteIsNeverForwardedAgain(t *testing.T) {
	ctx := context.Background()
	withCluster(t, 4, func(t *testing.T, c *testCluster) {
		res, err := c.c.Forwarded(ctx, store.Write{Key: key, Value: []byte("milk")})
		if err != nil || !res.Meta.Forwarded || res.Meta.Coordinator != c.self {
			t.Errorf("got %+v, %v; want a forwarded write that this node coordinated", res.Meta, err)
		}
		if c.describeData(4) != "2:milk" { // it sees all owners up, so it stands in for the last
			t.Errorf("holds %q, want 2:milk", c.describeData(4))
		}
		_, err = c.c.Forwarded(ctx, store.Write{
			Key: key, Value: []byte("milk"),
			Options: store.WriteOptions{Mode: store.Strict},
		})
		if !errors.Is(err, store.ErrNotOwner) {
			t.Errorf("strict, on a node that is no owner: %v", err)
		}
	})
}

func TestInvalidWritesAreRejected(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, tc *testCluster) {
		other := version.Token{}.Encode("another key")
		for _, c := range []struct {
			name  string
			write store.Write
			want  error
		}{
			{"no key", store.Write{}, store.ErrInvalid},
			{
				"long key",
				store.Write{Key: store.Key(strings.Repeat("k", store.KeySizeBytesMax+1))},
				store.ErrInvalid,
			},
			{
				"large value",
				store.Write{Key: key, Value: bytes.Repeat([]byte("v"), store.ValueSizeBytesMax+1)},
				store.ErrTooLarge,
			},
			{"w above n", store.Write{Key: key, Options: store.WriteOptions{W: 4}}, store.ErrInvalid},
			{"negative w", store.Write{Key: key, Options: store.WriteOptions{W: -1}}, store.ErrInvalid},
			{"unknown mode", store.Write{Key: key, Options: store.WriteOptions{Mode: 9}}, store.ErrInvalid},
			{"delete without context", store.Write{Key: key, Tombstone: true}, store.ErrInvalid},
			{"context of another key", store.Write{Key: key, Context: other}, store.ErrBadContext},
		} {
			if _, err := tc.c.Write(context.Background(), c.write); !errors.Is(err, c.want) || !store.Definite(err) {
				t.Errorf("%s: got %v, want %v", c.name, err, c.want)
			}
		}

		if tc.describeData(0) != "" || tc.callLog() != "" {
			t.Errorf("something was written: %q, %q", tc.describeData(0), tc.callLog())
		}
	})
}

// A cancelled write returns at once, but the owners still receive the state.
func TestCancelledWriteStillReplicates(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		c.replicaAt(1).delay, c.replicaAt(2).delay = 100*time.Millisecond, 100*time.Millisecond
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
		defer cancel()
		_, err := c.c.Write(ctx, store.Write{Key: key, Value: []byte("milk")})
		if took := time.Since(c.began); took != 10*time.Millisecond {
			t.Errorf("answered after %v, want 10ms", took)
		}
		if !errors.Is(err, context.DeadlineExceeded) || store.Definite(err) {
			t.Errorf("got %v, definite %v; want an indefinite DeadlineExceeded", err, store.Definite(err))
		}
		time.Sleep(time.Second)
		if c.describeData(1) != "1:milk" || c.describeData(2) != "2:milk" {
			t.Errorf("owners hold %q and %q, want 1:milk and 2:milk", c.describeData(1), c.describeData(2))
		}
	})
}

// Close cancels requests in flight, stores hints for the owners that they did not reach, and waits
// for the background work.
func TestCloseStoresHintsForUnreachedOwners(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		for i := 1; i < 5; i++ {
			c.replicaAt(i).silent = true
		}

		failed := make(chan error, 1)
		go func() {
			_, err := c.put("milk", store.WriteOptions{})
			failed <- err
		}()
		synctest.Wait()
		if n := c.c.Stats().InFlight; n != 1 {
			t.Errorf("%d requests in flight, want 1", n)
		}

		began := time.Now()
		if err := c.c.Close(); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("close took %v, want no wait", took)
		}
		if err := <-failed; err == nil || store.Definite(err) {
			t.Errorf("the put in flight got %v", err)
		}

		if got := c.describeData(0); got != "0:milk 1:milk 2:milk" {
			t.Errorf("holds %q, want milk for 0, 1 and 2", got)
		}
		if _, err := c.put("bread", store.WriteOptions{}); !errors.Is(err, store.ErrClosed) {
			t.Errorf("a put after close got %v", err)
		}
		if _, err := c.c.Get(context.Background(), key, store.ReadOptions{}); !errors.Is(err, store.ErrClosed) {
			t.Errorf("a get after close got %v", err)
		}
	})
}

func TestRequestsAboveTheLimitAreRefused(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		c.replicaAt(1).silent, c.replicaAt(2).silent = true, true
		for range 8 {
			// Closing the coordinator ends these goroutines.
			go func() { _, _ = c.put("milk", store.WriteOptions{}) }()
		}
		synctest.Wait()
		if _, err := c.put("bread", store.WriteOptions{}); !errors.Is(err, store.ErrOverloaded) ||
			!store.Definite(err) {
			t.Errorf("the ninth got %v, want a definite ErrOverloaded", err)
		}
		if got := c.c.Stats(); got.Refused != 1 || got.InFlight != 8 {
			t.Errorf("stats %+v, want 1 refused and 8 in flight", got)
		}
		time.Sleep(10 * time.Second)
		if _, err := c.put("bread", store.WriteOptions{W: 1}); err != nil {
			t.Errorf("after they have ended: %v", err)
		}
	})
}

// The test checks which nodes must sync before they acknowledge, and the count in Meta.Durable.
func TestDurabilitySelectsWhichNodesSync(t *testing.T) {
	for _, c := range []struct {
		name     string
		o        store.WriteOptions
		buffered int  // other nodes that may answer from memory
		local    bool // whether the coordinator may answer from memory
		durable  int
	}{
		{"all", store.WriteOptions{W: 3}, 0, false, 3},
		{"one", store.WriteOptions{W: 3, Durability: store.DurabilityOne}, 2, false, 1},
		{"none", store.WriteOptions{W: 3, Durability: store.DurabilityNone}, 2, true, 0},
		{"none, and one on disk", store.WriteOptions{W: 3, DW: 1, Durability: store.DurabilityNone}, 2, false, 1},
		{"one, and two on disk", store.WriteOptions{W: 1, DW: 2, Durability: store.DurabilityOne}, 0, false, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, 0, func(t *testing.T, tc *testCluster) {
				res, err := tc.put("milk", c.o)
				synctest.Wait()
				tc.mu.Lock()
				defer tc.mu.Unlock()
				if err != nil || tc.buffered != c.buffered || tc.localBuffered != c.local ||
					res.Meta.Durable != c.durable {
					t.Errorf(
						"%v: %d others may answer from memory, the coordinator %v, %d have it on disk; want %d, %v, %d",
						err, tc.buffered, tc.localBuffered, res.Meta.Durable, c.buffered, c.local, c.durable)
				}
			})
		})
	}
}
