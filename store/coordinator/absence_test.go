package coordinator_test

import (
	"slices"
	"testing"
	"time"

	"cartwheel/store"
)

// The last owner is slower than all other nodes, and has the only copy.
func TestReadHearsOwnersBeforeItReturnsNoValue(t *testing.T) {
	for name, c := range map[string]struct {
		down    []int
		delay   time.Duration
		options store.ReadOptions
	}{
		"two fallback nodes":           {down: []int{0, 1}, delay: 20 * time.Millisecond},
		"an owner and a fallback node": {down: []int{0}, delay: 20 * time.Millisecond},
		"an overdue owner":             {down: []int{0, 1}, delay: 500 * time.Millisecond},
		"R=1":                          {[]int{0, 1}, 20 * time.Millisecond, store.ReadOptions{R: 1}},
		"basic quorum": {
			[]int{0, 1}, 20 * time.Millisecond, store.ReadOptions{NotFound: store.NotFoundBasicQuorum},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, tc *testCluster) {
				tc.writeToReplica(2, "eggs")
				tc.markDown(c.down...)
				tc.replicaAt(2).delay = c.delay

				res, err := tc.read(c.options)
				if got := values(res.Siblings); err != nil || !slices.Equal(got, []string{"eggs"}) {
					t.Errorf("got %q and %v, want the value of the last owner", got, err)
				}
			})
		})
	}
}

func TestReadReturnsNoValueAfterROwners(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, tc *testCluster) {
		tc.replicaAt(2).silent = true

		began := time.Now()
		res, err := tc.read(store.ReadOptions{})
		if took := time.Since(began); err != nil || len(res.Siblings) > 0 || took > 100*time.Millisecond {
			t.Errorf("got %q and %v after %v, want no value without a wait", values(res.Siblings), err, took)
		}
	})
}
