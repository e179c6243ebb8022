package coordinator_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/version"
)

func (c *testCluster) read(o store.ReadOptions) (store.ReadResult, error) {
	return c.c.Get(context.Background(), key, o)
}

// Unless a case changes it, owner 0 holds "milk" and owner 1 holds the concurrent value "bread".
func TestGet(t *testing.T) {
	for _, c := range []struct {
		name    string
		self    int
		options store.ReadOptions
		prepare func(tc *testCluster)
		missed  int // if the get must fail: the number of answers that it needed
		values  []string
		after   time.Duration // latency of the reply
		replies string
		finally [3]string // what the owners hold in the end
	}{
		{
			name:   "the first two answers are joined, and all owners repaired after the reply",
			values: []string{"bread", "milk"}, after: 2 * time.Millisecond,
			replies: "0:stale 1:stale",
			finally: [3]string{"0:bread+milk", "1:bread+milk", "2:bread+milk"},
		},
		{
			name: "any node reads", self: 4,
			values: []string{"bread", "milk"}, after: 2 * time.Millisecond,
			replies: "0:stale 1:stale",
			finally: [3]string{"0:bread+milk", "1:bread+milk", "2:bread+milk"},
		},
		{
			name: "without repair nothing is repaired", options: store.ReadOptions{
				R:      3,
				Repair: store.RepairNone,
			},
			values: []string{"bread", "milk"}, after: 3 * time.Millisecond,
			replies: "0:stale 1:stale 2:notfound",
			finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name: "one answer is enough where one is asked for", options: store.ReadOptions{
				R:      1,
				Repair: store.RepairNone,
			}, self: 4,
			values: []string{"milk"}, after: time.Millisecond, replies: "0:ok",
			finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name: "what a straggler shows is repaired too", prepare: func(tc *testCluster) {
				tc.replicaAt(2).delay = 90 * time.Millisecond
				tc.writeToReplica(2, "eggs")
			},
			values: []string{"bread", "milk"}, after: 2 * time.Millisecond,
			replies: "0:stale 1:stale",
			finally: [3]string{"0:bread+eggs+milk", "1:bread+eggs+milk", "2:bread+eggs+milk"},
		},
		{
			name: "a straggler that comes too late is left to anti-entropy",
			prepare: func(tc *testCluster) {
				tc.replicaAt(2).delay = 200 * time.Millisecond
			},
			values: []string{"bread", "milk"}, after: 2 * time.Millisecond,
			replies: "0:stale 1:stale",
			finally: [3]string{"0:bread+milk", "1:bread+milk", ""},
		},
		{
			name: "a failure is not an empty answer", prepare: func(tc *testCluster) {
				tc.replicaAt(1).err = errBroken
			},
			values: []string{"milk"}, after: 3 * time.Millisecond,
			replies: "0:ok 1:failed 2:notfound",
			finally: [3]string{"0:milk", "1:bread", "2:milk"},
		},
		{
			name: "a fallback shows its hint", prepare: func(tc *testCluster) {
				tc.markDown(1)
				tc.replicaAt(3).records[tc.list[1]] = tc.replicaAt(1).mergedRecords()
			},
			values: []string{"bread", "milk"}, options: store.ReadOptions{R: 3},
			after:   4 * time.Millisecond,
			replies: "0:stale 1:skipped 2:notfound 3/1:stale", finally: [3]string{
				"0:bread+milk",
				"1:bread", "2:bread+milk",
			},
		},
		{
			name: "a fallback replaces a silent owner", prepare: func(tc *testCluster) {
				tc.replicaAt(1).silent, tc.replicaAt(2).silent = true, true
				tc.replicaAt(3).records[tc.list[1]] = tc.replicaAt(1).mergedRecords()
			},
			values: []string{"bread", "milk"}, after: 254 * time.Millisecond,
			replies: "0:stale 3/1:stale", finally: [3]string{"0:bread+milk", "1:bread", ""},
		},
		{
			name: "strict: nobody stands in", options: store.ReadOptions{Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err, tc.replicaAt(2).err = errBroken, errBroken },
			missed:  2, after: 3 * time.Millisecond, replies: "0:ok 1:failed 2:failed",
			finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name:    "strict: too few are known to be up",
			options: store.ReadOptions{Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.markDown(1, 2) },
			missed:  2, replies: "1:skipped 2:skipped", finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name: "pr: a fallback's answer is not an owner's", options: store.ReadOptions{
				R:  2,
				PR: 2,
			},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err, tc.replicaAt(2).err = errBroken, errBroken },
			missed:  2, after: 3 * time.Millisecond, replies: "0:ok 1:failed 2:failed",
			finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name: "pr: too few owners are known to be up", options: store.ReadOptions{R: 1, PR: 2},
			prepare: func(tc *testCluster) { tc.markDown(1, 2) },
			missed:  2, replies: "1:skipped 2:skipped", finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name:    "node confirms: one answer is R, and two more are waited for",
			options: store.ReadOptions{R: 1, NodeConfirms: 3},
			values:  []string{"bread", "milk"}, after: 3 * time.Millisecond,
			replies: "0:stale 1:stale 2:notfound",
			finally: [3]string{"0:bread+milk", "1:bread+milk", "2:bread+milk"},
		},
		{
			name: "n: only the first owners are asked", options: store.ReadOptions{N: 1, R: 1},
			values: []string{"milk"}, replies: "0:ok", finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name:    "sampled: owners that are not needed are not asked",
			options: store.ReadOptions{Repair: store.RepairSampled},
			values:  []string{"bread", "milk"}, after: 2 * time.Millisecond,
			replies: "0:stale 1:stale",
			finally: [3]string{"0:bread+milk", "1:bread+milk", ""},
		},
		{
			name:    "sampled: an owner that is down is not asked",
			options: store.ReadOptions{Repair: store.RepairSampled, Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.markDown(1) },
			values:  []string{"milk"}, after: 3 * time.Millisecond,
			replies: "0:ok 1:skipped 2:notfound", finally: [3]string{"0:milk", "1:bread", "2:milk"},
		},
		{
			name:    "sampled: a failure brings the others in",
			options: store.ReadOptions{Repair: store.RepairSampled, Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err = errBroken },
			values:  []string{"milk"}, after: 5 * time.Millisecond,
			replies: "0:ok 1:failed 2:notfound", finally: [3]string{"0:milk", "1:bread", "2:milk"},
		},
		{
			name:    "sampled: an owner that was spared comes before a fallback",
			options: store.ReadOptions{Repair: store.RepairSampled},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err = errBroken; tc.writeToReplica(2, "eggs") },
			values:  []string{"eggs", "milk"}, after: 5 * time.Millisecond,
			replies: "0:stale 1:failed 2:stale", finally: [3]string{"0:eggs+milk", "1:bread", "2:eggs+milk"},
		},
		{
			name:    "sampled: a fallback comes soon where the others are silent",
			options: store.ReadOptions{Repair: store.RepairSampled},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err, tc.replicaAt(2).silent = errBroken, true },
			values:  []string{"milk"}, after: 31 * time.Millisecond,
			replies: "0:ok 1:failed 3/1:notfound", finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name:    "sampled: fallbacks come at once where all others refuse",
			options: store.ReadOptions{Repair: store.RepairSampled},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err, tc.replicaAt(2).err = errBroken, errBroken },
			values:  []string{"milk"}, after: 9 * time.Millisecond,
			replies: "0:ok 1:failed 2:failed 3/1:notfound", finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name:    "sampled: a short timeout leaves time for the skipped owners",
			options: store.ReadOptions{Repair: store.RepairSampled, Timeout: 20 * time.Millisecond},
			prepare: func(tc *testCluster) { tc.replicaAt(1).silent = true },
			values:  []string{"milk"}, after: 8 * time.Millisecond, replies: "0:ok 2:notfound",
			finally: [3]string{"0:milk", "1:bread", "2:milk"},
		},
		{
			name:    "sampled: there is time for a fallback, too",
			options: store.ReadOptions{Repair: store.RepairSampled, Timeout: 20 * time.Millisecond},
			prepare: func(tc *testCluster) { tc.replicaAt(1).err, tc.replicaAt(2).silent = errBroken, true },
			values:  []string{"milk"}, after: 11 * time.Millisecond,
			replies: "0:ok 1:failed 3/1:notfound", finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name: "sampled: as many as have to confirm are needed", options: store.ReadOptions{
				R:            1,
				NodeConfirms: 3, Repair: store.RepairSampled,
			},
			values: []string{"bread", "milk"}, after: 3 * time.Millisecond,
			replies: "0:stale 1:stale 2:notfound", finally: [3]string{
				"0:bread+milk",
				"1:bread+milk", "2:bread+milk",
			},
		},
		{
			name: "sampled: no coordinator is needed among the owners", self: 4,
			options: store.ReadOptions{PR: 2, R: 1, Repair: store.RepairSampled},
			values:  []string{"bread", "milk"}, after: 2 * time.Millisecond,
			replies: "0:stale 1:stale", finally: [3]string{"0:bread+milk", "1:bread+milk", ""},
		},
		{
			name:    "sampled: a late answer brings the others in",
			options: store.ReadOptions{Repair: store.RepairSampled},
			prepare: func(tc *testCluster) { tc.replicaAt(1).delay = 60 * time.Millisecond },
			values:  []string{"milk"}, after: 28 * time.Millisecond, replies: "0:ok 2:notfound",
			finally: [3]string{"0:bread+milk", "1:bread+milk", "2:bread+milk"},
		},
		{
			name: "sampled: all owners are asked if not-found does not count",
			options: store.ReadOptions{
				Repair:   store.RepairSampled,
				NotFound: store.NotFoundDoesNotCount,
			},
			prepare: func(tc *testCluster) {
				clear(tc.replicaAt(0).records)
				clear(tc.replicaAt(1).records)
				tc.writeToReplica(2, "eggs")
			},
			values: []string{"eggs"}, after: 3 * time.Millisecond,
			replies: "0:notfound 1:notfound 2:ok", finally: [3]string{"0:eggs", "1:eggs", "2:eggs"},
		},
		{
			name: "not found counts: a lone holder is missed", options: store.ReadOptions{
				R:      2,
				Repair: store.RepairNone,
			},
			prepare: func(tc *testCluster) { tc.replicaAt(1).records, tc.replicaAt(0).delay = nil, 9*time.Millisecond },
			after:   3 * time.Millisecond, replies: "1:notfound 2:notfound",
			finally: [3]string{"0:milk", "", ""},
		},
		{
			name:    "not found does not count: the lone holder is waited for",
			options: store.ReadOptions{R: 2, Repair: store.RepairNone, NotFound: store.NotFoundDoesNotCount},
			prepare: func(tc *testCluster) { tc.replicaAt(1).records, tc.replicaAt(0).delay = nil, 9*time.Millisecond },
			values:  []string{"milk"}, after: 9 * time.Millisecond,
			replies: "0:ok 1:notfound 2:notfound", finally: [3]string{"0:milk", "", ""},
		},
		{
			name:    "basic quorum: a majority that has nothing is enough",
			options: store.ReadOptions{R: 2, Repair: store.RepairNone, NotFound: store.NotFoundBasicQuorum},
			prepare: func(tc *testCluster) { tc.replicaAt(1).records, tc.replicaAt(0).delay = nil, 9*time.Millisecond },
			after:   3 * time.Millisecond, replies: "1:notfound 2:notfound",
			finally: [3]string{"0:milk", "", ""},
		},
		{
			name:    "blocking: enough owners hold the result before the reply",
			options: store.ReadOptions{Repair: store.RepairBlocking},
			// The write-back to node 1 is sent when the second answer arrives.
			values: []string{"bread", "milk"}, after: 4 * time.Millisecond,
			replies: "0:repaired 1:repaired 2:notfound", finally: [3]string{
				"0:bread+milk",
				"1:bread+milk", "2:bread+milk",
			},
		},
		{
			name:    "blocking: nothing to do where enough hold it",
			options: store.ReadOptions{Repair: store.RepairBlocking, Mode: store.Strict},
			prepare: func(tc *testCluster) { tc.replicaAt(1).records[tc.list[1]] = tc.replicaAt(0).mergedRecords() },
			values:  []string{"milk"}, after: 2 * time.Millisecond, replies: "0:ok 1:ok",
			finally: [3]string{"0:milk", "1:milk", "2:milk"},
		},
		{
			name: "blocking: a single answer is spread to all", options: store.ReadOptions{
				R:      1,
				Repair: store.RepairBlocking,
			},
			values: []string{"milk"}, after: 3 * time.Millisecond,
			replies: "0:ok 1:repaired 2:repaired",
			// "bread" arrived after the reply.
			finally: [3]string{"0:bread+milk", "1:bread+milk", "2:bread+milk"},
		},
		{
			name:    "blocking: an owner that never answered may be the one that holds it",
			options: store.ReadOptions{Repair: store.RepairBlocking},
			// Node 0 answers "milk" and node 2 answers "not found".
			prepare: func(tc *testCluster) { tc.replicaAt(1).delay = 200 * time.Millisecond },
			values:  []string{"milk"}, after: 6 * time.Millisecond, replies: "0:ok 2:repaired",
			finally: [3]string{"0:milk", "1:bread+milk", "2:milk"},
		},
		{
			name:    "blocking: a fallback's copy is not an owner's",
			options: store.ReadOptions{Repair: store.RepairBlocking},
			prepare: func(tc *testCluster) { tc.markDown(1, 2) },
			missed:  2, replies: "1:skipped 2:skipped", finally: [3]string{"0:milk", "1:bread", ""},
		},
		{
			name:    "blocking: it fails where too few owners can be made to hold it",
			options: store.ReadOptions{Repair: store.RepairBlocking, R: 2},
			prepare: func(tc *testCluster) { tc.replicaAt(1).silent, tc.replicaAt(2).silent = true, true },
			missed:  2, after: 1254 * time.Millisecond,
			replies: "0:ok 1:timeout 2:timeout 3/1:notfound 4/2:notfound",
			finally: [3]string{"0:milk", "1:bread", ""},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, c.self, func(t *testing.T, tc *testCluster) {
				tc.writeToReplica(0, "milk")
				tc.writeToReplica(1, "bread")
				if c.prepare != nil {
					c.prepare(tc)
				}

				res, err := tc.read(c.options)
				took, meta := time.Since(tc.began), res.Meta
				if missed, ok := errors.AsType[*store.QuorumError](err); ok {
					meta = missed.Meta
					if missed.Need != c.missed || missed.Op != "get" {
						t.Errorf("got %v, want a get that needed %d", err, c.missed)
					}
				} else if err != nil || c.missed > 0 {
					t.Errorf("got %v, want a missed quorum of %d", err, c.missed)
				}

				if got := values(res.Siblings); !slices.Equal(got, c.values) {
					t.Errorf("got %q, want %q", got, c.values)
				}
				if took != c.after {
					t.Errorf("answered after %v, want %v", took, c.after)
				}
				if got := tc.formatReplies(meta); got != c.replies {
					t.Errorf("replies %q, want %q", got, c.replies)
				}
				if err == nil {
					tc.checkToken(res)
				}

				time.Sleep(5 * time.Second)
				if got := [3]string{tc.describeData(0), tc.describeData(1), tc.describeData(2)}; got != c.finally {
					t.Errorf("the owners end with %q, want %q", got, c.finally)
				}
				if n := tc.c.Stats().InFlight; n != 0 {
					t.Errorf("%d requests in flight after the end", n)
				}
			})
		})
	}
}

// checkToken checks that a context covers each sibling shown and no event that was not joined.
func (c *testCluster) checkToken(res store.ReadResult) {
	c.t.Helper()
	token, err := version.DecodeToken(key, res.Context)
	if err != nil {
		c.t.Error(err)
	}
	if len(token.Vector) != len(res.Siblings) { // here every event is still a sibling
		c.t.Errorf("the context covers %v, and %d siblings were shown", token.Vector, len(res.Siblings))
	}
	if !slices.Contains(c.list[:3], token.Hint) {
		c.t.Errorf("the hint is %q, no owner", token.Hint)
	}
	if res.Meta.Siblings != len(res.Siblings) {
		c.t.Errorf("meta says %d siblings, want %d", res.Meta.Siblings, len(res.Siblings))
	}
}

func TestSampledRepairAsksEveryOwnerOnceInTenReads(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		read := func() (all bool) {
			c.asked = nil
			if _, err := c.read(store.ReadOptions{Repair: store.RepairSampled}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			return strings.Contains(c.callLog(), "get 2")
		}

		// Every periodic subset of the reads, such as every tenth, must be sampled at the same
		// rate.
		for rhythm := 1; rhythm <= 10; rhythm++ {
			asked := 0
			for n := range 100 * rhythm {
				if all := read(); all && n%rhythm == 0 {
					asked++
				}
			}
			if asked < 7 || asked > 13 {
				t.Errorf("of 100 reads, each the %dth, %d asked all owners; want about 10", rhythm, asked)
			}
		}

		if n := c.c.Stats().Hedged; n != 0 {
			t.Errorf("%d reads were hedged before an answer was late", n)
		}

		c.replicaAt(1).delay = 60 * time.Millisecond
		for range 10 {
			read()
		}
		if n := c.c.Stats().Hedged; n < 8 || n > 10 {
			t.Errorf("%d of 10 reads were hedged when answers were late; want all but one or so", n)
		}
	})
}

func TestGetOfMissingKeySucceeds(t *testing.T) {
	for _, repair := range []store.RepairMode{store.RepairAsync, store.RepairBlocking} {
		withCluster(t, 0, func(t *testing.T, c *testCluster) {
			res, err := c.read(store.ReadOptions{Repair: repair})
			if err != nil || len(res.Siblings) != 0 || c.formatReplies(res.Meta) != "0:notfound 1:notfound" {
				t.Errorf("got %+v, %v; want no siblings, and notfound from 0 and 1", res, err)
			}
			time.Sleep(time.Second)
			if got := sortCalls(c.callLog()); got != sortCalls("get 1, get 2") {
				t.Errorf("asked %q, want gets at 1 and 2", got)
			}
		})
	}
}

func TestOptionsOfAGetAreChecked(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		for _, o := range []store.ReadOptions{
			{R: 4},
			{R: -1},
			{Mode: 9},
			{Repair: 9},
			{PR: 4},
			{NodeConfirms: 4},
			{N: 4},
			{NotFound: 9},
		} {
			if _, err := c.read(o); !errors.Is(err, store.ErrInvalid) {
				t.Errorf("%+v: got %v, want ErrInvalid", o, err)
			}
		}
		if _, err := c.c.Get(context.Background(), "", store.ReadOptions{}); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("empty key: got %v; want ErrInvalid", err)
		}
	})
}

func TestCloseEndsReads(t *testing.T) {
	withCluster(t, 4, func(t *testing.T, c *testCluster) {
		for i := range 4 {
			c.replicaAt(i).silent = true
		}
		failed := make(chan error, 1)
		go func() {
			_, err := c.read(store.ReadOptions{})
			failed <- err
		}()
		synctest.Wait()
		began := time.Now()
		if err := c.c.Close(); err != nil || time.Since(began) != 0 {
			t.Errorf("close took %v: %v; want no wait", time.Since(began), err)
		}
		if err := <-failed; !errors.Is(err, store.ErrNoQuorum) {
			t.Errorf("the read got %v, want ErrNoQuorum", err)
		}
	})
}
