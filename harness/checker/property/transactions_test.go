package property_test

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/history/txn"
)

// transact runs transactions one at a time on the single keys of a fakeStore, so they are strictly
// serializable unless the store has a defect.
func (s *fakeStore) transact(n harness.NodeID, op harness.Op) (r harness.Reading, err error) {
	s.serial.Lock()
	defer s.serial.Unlock()
	r.Result, err = s.attempt(n, op)
	if s.defect == appliesTwice {
		_, err = s.attempt(n, op)
	}
	return r, err
}

func (s *fakeStore) attempt(n harness.NodeID, op harness.Op) ([]byte, error) {
	c := &fakeCells{store: s, node: n, values: make(map[string]string), written: make(map[string]bool)}
	result, err := txn.Execute(context.Background(), c, op)
	if err != nil {
		return nil, err
	}
	for _, key := range op.Keys {
		if c.written[key] {
			_, failed := s.do(n, harness.Op{F: harness.Put, Key: key, Value: c.values[key]})
			err = cmp.Or(err, failed)
		}
	}
	return result, err
}

// fakeCells reads each key once, and buffers writes.
type fakeCells struct {
	store   *fakeStore
	node    harness.NodeID
	values  map[string]string
	written map[string]bool
}

func (c *fakeCells) Get(_ context.Context, key string) (string, error) {
	if value, known := c.values[key]; known {
		return value, nil
	}
	r, err := c.store.do(c.node, harness.Op{F: harness.Get, Key: key})
	value := append(r.Siblings, harness.Sibling{})[0].Value
	if c.store.workload == "txn-list-append" && value != "" {
		value = "," + strings.TrimPrefix(value, ",") // an invented value is a list, too
	}
	c.values[key] = value
	return value, err
}

func (c *fakeCells) Put(_ context.Context, key, value string) error {
	c.values[key], c.written[key] = value, true
	return nil
}

func (c *fakeCells) Append(ctx context.Context, key, text string) error {
	old, err := c.Get(ctx, key)
	return cmp.Or(err, c.Put(ctx, key, old+text))
}

// Between any two reads, one transaction aborts and one commits.
func TestAbortedTransactionsAreNotAnOutage(t *testing.T) {
	var h []harness.Op
	for i := range 300 {
		op := harness.Op{Kind: harness.Invoke, F: txn.Txn, Node: "n1", ReadOnly: i%3 == 0}
		op.Index, op.Time = 2*i, time.Duration(i)*50*time.Millisecond
		done := op
		done.Index, done.Time, done.Kind = op.Index+1, op.Time+49*time.Millisecond, harness.OK
		if i%3 == 1 {
			done.Kind, done.Error = harness.Fail, "conflict"
		}
		h = append(h, op, done)
	}

	if f := property.LivenessChecker().Check(t.Context(), h); f.Verdict != harness.Valid {
		t.Errorf("got %s: %s, want valid", f.Verdict, f.Summary)
	}
}
