package columntest_test

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/target/client/columntest"
	"cartwheel/harness/target/thirdparty"
)

const limit = 3 * time.Second // of an operation

// A setup is a store and the settings of its clients.
type setup struct{ store, level, updates string }

func (w setup) String() string { return w.store + " " + w.level + " " + w.updates }

// open returns a function that runs an operation on a fixed key through n2.
func (w setup) open(t *testing.T, workload string, o columntest.Options) func(harness.Op) harness.Op {
	t.Helper()
	client, err := fakeStore(t, w.store, o).Protocol.Open(t.Context(), thirdparty.Hello{
		Address: "n2:1", Workload: workload,
		Settings: map[string]string{"level": w.level, "updates": w.updates},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		synctest.Wait() // gocql does not stop a heartbeat whose goroutine has yet to begin
		if err := client.Close(); err != nil {
			t.Error(err)
		}
	})
	return func(op harness.Op) harness.Op {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		op.Key = "it's a key"
		return harness.Perform(ctx, client, op, harness.ReadOptions{}, harness.WriteOptions{})
	}
}

func bubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

var (
	get = harness.Op{F: harness.Get}
	put = harness.Op{F: harness.Put, Value: "1"}
	del = harness.Op{F: harness.Delete}
)

func add(element string) harness.Op  { return harness.Op{F: harness.Add, Element: element} }
func push(element string) harness.Op { return harness.Op{F: harness.Append, Element: element} }
func cas(old, to string) harness.Op  { return harness.Op{F: harness.CAS, Element: old, Value: to} }

// shown returns the value that a get returned, or its error.
func shown(op harness.Op) string {
	if len(op.Siblings) == 1 {
		return op.Siblings[0].Value
	}
	return op.Error
}

func TestClientsRoundTripEveryDataType(t *testing.T) {
	const ok, fail = harness.OK, harness.Fail
	for workload, steps := range map[string][]struct {
		op   harness.Op
		ends harness.Kind
		then string
	}{
		"cas-register": {
			{cas("1", "2"), fail, ""},
			{put, ok, "1"},
			{cas("3", "2"), fail, "1"},
			{cas("1", "2"), ok, "2"},
			{del, ok, ""},
		},
		"set":         {{add("a"), ok, `{"items":["a"]}`}, {add("b"), ok, `{"items":["a","b"]}`}},
		"list-append": {{push("b"), ok, `{"items":["b"]}`}, {push("a"), ok, `{"items":["b","a"]}`}},
		"counter":     {{add("2"), ok, "2"}, {add("3"), ok, "5"}, {add("many"), fail, "5"}},
	} {
		for _, w := range []setup{
			{"cassandra", "serial", ""},
			{"cassandra", "all", ""},
			{"cassandra", "one", "rewrite"},
			{"scylladb", "local_serial", "rewrite"},
			{"alternator", "", ""},
		} {
			bubble(t, workload+" "+w.String(), func(t *testing.T) {
				do := w.open(t, workload, columntest.Options{})
				for i, s := range steps {
					if op, then := do(s.op), shown(do(get)); op.Kind != s.ends || then != s.then {
						t.Errorf("step %d: got %s (%s), then %q; want %s, then %q",
							i, op.Kind, op.Error, then, s.ends, s.then)
					}
				}
			})
		}
	}
}

var (
	plain      = setup{"cassandra", "quorum", ""}
	paxos      = setup{"scylladb", "serial", ""}
	alternator = setup{store: "alternator"}
)

func TestPossiblyAppliedWriteIsIndeterminateAndNotRetried(t *testing.T) {
	for _, w := range []setup{plain, paxos, alternator} {
		for _, answer := range []error{
			columntest.Unavailable, columntest.WriteTimeout, columntest.WriteFailure,
			columntest.Overloaded, columntest.ServerError, io.EOF,
		} {
			bubble(t, w.String()+answer.Error(), func(t *testing.T) {
				do := w.open(t, "counter", columntest.Options{Stored: func() error { return answer }})
				if op, then := do(add("1")), shown(do(get)); op.Kind != harness.Info || then != "1" {
					t.Errorf("got %s (%s), then %q; want info, then 1", op.Kind, op.Error, then)
				}
			})
		}
	}
}

func TestClientDoesNotFailOverFromAPartitionedNode(t *testing.T) {
	for w, want := range map[setup]harness.Kind{
		{"cassandra", "one", ""}: harness.OK,
		plain:                    harness.Fail,
		paxos:                    harness.Info,
		alternator:               harness.Info,
	} {
		bubble(t, w.String(), func(t *testing.T) {
			do := w.open(t, "register", columntest.Options{Send: func(from, to harness.NodeID) bool {
				if from == harness.Clients && to != "n2" {
					t.Errorf("the client talks to %s", to)
				}
				return from != "n2" || to == harness.Clients
			}})
			if op := do(put); op.Kind != want {
				t.Errorf("got %s (%s), want %s", op.Kind, op.Error, want)
			}
		})
	}
}

func TestWriteWithoutItsTableFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		op := paxos.open(t, "register", columntest.Options{Schema: "none"})(put)
		if op.Kind != harness.Fail || !strings.Contains(op.Error, "cartwheel.cells") {
			t.Errorf("got %s (%s), want a failure that names the table", op.Kind, op.Error)
		}
	})
}

func TestUnresponsiveNodeDoesNotExceedTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var silent atomic.Bool
		do := plain.open(t, "register", columntest.Options{
			Send: func(_, to harness.NodeID) bool { return to != harness.Clients || !silent.Load() },
		})
		// The first unanswered put was sent, so it is indeterminate. The second finds no session,
		// so it fails.
		for i, want := range []harness.Kind{harness.OK, harness.Info, harness.Fail, harness.OK} {
			silent.Store(want != harness.OK)
			begun := time.Now()
			if op := do(put); op.Kind != want || time.Since(begun) > limit {
				t.Errorf("put %d: got %s (%s) after %v, want %s", i, op.Kind, op.Error, time.Since(begun), want)
			}
		}
	})
}
