package coordinator_test

import (
	"slices"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/storage"
)

func TestBasicQuorumWithARefillingNodeWaitsForTheLastOwner(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, tc *testCluster) {
		tc.writeToReplica(2, "eggs")
		tc.replicaAt(0).err = new(storage.RefillError)
		tc.replicaAt(2).delay = 9 * time.Millisecond

		res, err := tc.read(store.ReadOptions{R: 3, Repair: store.RepairNone, NotFound: store.NotFoundBasicQuorum})
		if got := values(res.Siblings); err != nil || !slices.Equal(got, []string{"eggs"}) {
			t.Errorf("got %q and %v, want the value of the last owner", got, err)
		}
	})
}
