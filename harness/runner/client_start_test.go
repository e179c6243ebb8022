package runner_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

// slowClientStore is the test store with clients that take 11 s to start, and end after an
// operation.
type slowClientStore struct{ *store }

type endedClient struct{ harness.Client }

func (endedClient) Ended() bool { return true }

func (slowClientStore) Traits() optional.Traits {
	return optional.Traits{ClientStartLimit: time.Minute}
}

func (s slowClientStore) Open(ctx context.Context, c harness.Cluster, n harness.NodeID) (harness.Client, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(11 * time.Second):
		client, err := s.store.Open(ctx, c, n)
		return endedClient{client}, err
	}
}

func TestStartingAClientIsNoPartOfAnOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 1)
		fx.options.Target, fx.options.Nemesis = slowClientStore{fx.store}, nil
		// Each of ten threads has a client after 0, 11 and 22 s of the load.
		res, _, err := fx.run(t)
		if s := res.Stats; err != nil || s.OK != 30 || s.Fail+s.Info > 0 {
			t.Errorf("got error %v and %+v, want 30 operations that all succeed: %s", err, s, joinReasons(res))
		}
	})
}
