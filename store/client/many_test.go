package client

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// Later keys answer first. A third of the requests are refused, and a third get no answer.
func TestEachOfManyKeysHasItsOwnOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 3 * batchConcurrencyMax
		refused := statusError(t, codes.FailedPrecondition, "BAD_CONTEXT", "true")
		var running, most atomic.Int64
		answer := func(key []byte) error {
			var i int
			if _, err := fmt.Sscan(string(key), &i); err != nil {
				return err
			}
			most.Store(max(most.Load(), running.Add(1)))
			defer running.Add(-1)
			time.Sleep(time.Duration(count-i) * time.Millisecond)
			return []error{nil, refused, status.Error(codes.Unavailable, "reset")}[i%3]
		}

		c := New(&fakeConn{f: func(_ context.Context, args, reply any) error {
			switch r := args.(type) {
			case *storepb.GetRequest:
				*reply.(*storepb.GetReply) = storepb.GetReply{Versions: []*storepb.Version{{Value: r.GetKey()}}}
				return answer(r.GetKey())
			case *storepb.PutRequest:
				*reply.(*storepb.PutReply) = storepb.PutReply{Context: r.GetKey()}
				return answer(r.GetKey())
			}
			return errors.New("neither get nor put")
		}}, Options{})

		var keys []store.Key
		var writes []store.Write
		for i := range count {
			keys = append(keys, store.Key(fmt.Sprint(i)))
			writes = append(writes, store.Write{Key: keys[i], Value: []byte("v")})
		}

		for i, got := range c.GetMany(t.Context(), keys, store.ReadOptions{}) {
			if i%3 == 0 && (got.Err != nil || string(got.Siblings[0].Value) != string(keys[i])) ||
				i%3 != 0 && got.Err == nil {
				t.Errorf("get %d: %+v, want the value for every third key, and errors for the others", i, got)
			}
		}

		want := []store.Outcome{store.OutcomeOK, store.OutcomeNotWritten, store.OutcomeUnknown}
		for i, got := range c.WriteMany(t.Context(), writes) {
			if Outcome(got.Err) != want[i%3] || got.WriteID.IsZero() ||
				i%3 == 0 && string(got.Context) != string(keys[i]) {
				t.Errorf("put %d: %+v, want %v with a write id", i, got, want[i%3])
			}
		}
		if most.Load() != batchConcurrencyMax {
			t.Errorf("%d requests at once, want %d", most.Load(), batchConcurrencyMax)
		}
	})
}

func TestWriteManyRetryKeepsTheWriteID(t *testing.T) {
	k := &singleKeyStore{fate: func(put int) error {
		return []error{status.Error(codes.Unavailable, "reset"), nil}[put-1]
	}}
	c := New(k.conn(), Options{})
	w := store.Write{Key: "k", Value: []byte("v")}
	tooLarge := store.Write{Key: "l", Value: make([]byte, store.ValueSizeBytesMax+1)}
	first := c.WriteMany(t.Context(), []store.Write{w, tooLarge})
	if Outcome(first[0].Err) != store.OutcomeUnknown || !errors.Is(first[1].Err, store.ErrTooLarge) {
		t.Fatalf("got %v, want an unknown outcome, then ErrTooLarge", first)
	}

	w.WriteID = first[0].WriteID
	if again := c.WriteMany(t.Context(), []store.Write{w}); again[0].Err != nil {
		t.Errorf("the second attempt: %v", again[0].Err)
	}
	if len(k.puts) != 2 || string(k.puts[0].GetWriteId()) != string(k.puts[1].GetWriteId()) {
		t.Errorf("%d puts, want two of one id", len(k.puts))
	}
}
