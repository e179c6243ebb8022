package coordinator_test

import (
	"errors"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/admission"
)

var largeValue = strings.Repeat("v", admission.LargeBytes)

// withoutFreeMemory is withCluster for a coordinator that has no room for large data.
func withoutFreeMemory(t *testing.T, self int, f func(t *testing.T, c *testCluster)) {
	t.Helper()
	withClusterAndMemory(t, self, 1, f)
}

func TestLargeWriteWithoutMemoryIsRefused(t *testing.T) {
	withoutFreeMemory(t, 0, func(t *testing.T, tc *testCluster) {
		_, err := tc.put(largeValue, store.WriteOptions{})
		if !errors.Is(err, store.ErrOverloaded) || !store.Definite(err) || tc.callLog() != "" {
			t.Errorf("got %v after the calls %q, want a definite ErrOverloaded and no call", err, tc.callLog())
		}
		if _, err := tc.put("small", store.WriteOptions{}); err != nil {
			t.Errorf("a small put: %v", err)
		}
	})
}

func TestLargeReadWithoutMemoryFailsAndIsThenRefused(t *testing.T) {
	withoutFreeMemory(t, 3, func(t *testing.T, tc *testCluster) {
		for owner := range 3 {
			tc.writeToReplica(owner, largeValue)
		}
		if res, err := tc.read(store.ReadOptions{}); !errors.Is(err, store.ErrNoQuorum) {
			t.Errorf("got %d siblings and %v, want ErrNoQuorum", len(res.Siblings), err)
		}

		calls := tc.callLog()
		if _, err := tc.read(store.ReadOptions{}); !errors.Is(err, store.ErrOverloaded) || tc.callLog() != calls {
			t.Errorf("the next read: got %v after the calls %q, want ErrOverloaded after %q", err, tc.callLog(), calls)
		}
	})
}

func TestDroppedReplyOfAForwardedWriteIsIndefinite(t *testing.T) {
	withoutFreeMemory(t, 4, func(t *testing.T, tc *testCluster) {
		tc.forward = func(store.NodeID) (store.WriteResult, error) {
			return store.WriteResult{Siblings: []store.Sibling{{Value: []byte(largeValue)}}}, nil
		}
		if _, err := tc.put("small", store.WriteOptions{}); err == nil || store.Definite(err) ||
			tc.callLog() != "forward 0" {
			t.Errorf("got %v after the calls %q, want an unknown outcome after one call", err, tc.callLog())
		}
	})
}
