package model_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"cartwheel/harness/history/episodetheme"
	"cartwheel/harness/reference/model"
	"cartwheel/harness/reference/sim"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
	"cartwheel/store/storepb"
)

var settings = model.Cluster{
	Owners: "owners", LastWrite: "lww", Virtual: true,
	Buckets: store.Buckets{
		{Name: "lww", LastWriteWins: true},
		{Name: "owners", PR: 2, PW: 2},
		{Name: "pair", N: 2, R: 1, NotFound: store.NotFoundBasicQuorum},
	},
}

// A bug modifies requests in transit, to simulate a bug in the store.
type bug struct {
	grpc.ClientConnInterface
	change func(request any)
}

func (b bug) Invoke(ctx context.Context, method string, request, answer any, o ...grpc.CallOption) error {
	b.change(request)
	return b.ClientConnInterface.Invoke(ctx, method, request, answer, o...)
}

func on[Message any](change func(*Message)) func(any) {
	return func(request any) {
		if m, ok := request.(*Message); ok {
			change(m)
		}
	}
}

// firstFailure runs seeds on a fault-free cluster and returns the first error.
func firstFailure(t *testing.T, theme string, seeds uint64, change func(any)) (err error) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}

		c, failed := sim.NewStore(sim.Options{}, func(c *node.Config) {
			c.Buckets, c.Partitions = settings.Buckets, 16
		})
		must(failed)
		must(c.Start(t.Context()))
		defer func() { must(c.Stop(t.Context())) }()

		conn, failed := c.Conn(0, "n1")
		must(failed)
		admin := client.NewAdmin(bug{conn, change})
		for seed := uint64(0); seed < seeds && err == nil; seed++ {
			if theme != plans {
				err = model.RunEpisode(t.Context(), bug{conn, change}, settings, theme, seed)
				continue
			}
			m, failed := admin.Members(t.Context())
			must(failed)
			err = model.CheckStaging(t.Context(), admin, m, seed, func(client.Plan) {})
		}
	})
	return err
}

const plans = "plans"

func TestCorrectStoreMatchesTheModel(t *testing.T) {
	for _, theme := range append(episodetheme.All(), plans) {
		if err := firstFailure(t, theme, 40, func(any) {}); err != nil {
			t.Errorf("%s:\n%v", theme, err)
		}
	}
}

func TestIgnoredRequestFieldsAreDetected(t *testing.T) {
	type (
		get    = storepb.GetRequest
		put    = storepb.PutRequest
		remove = storepb.DeleteRequest
		list   = storepb.ListRequest
	)
	for _, c := range []struct {
		ignores, theme, says string
		change               func(any)
	}{
		{"contexts", episodetheme.Keys, "It ", on(func(q *put) { q.Context = nil })},
		{"values", episodetheme.Values, "It ", on(func(q *put) { q.Value = nil })},
		{"times to live", episodetheme.Time, "It shows", on(func(q *put) {
			q.Options = &storepb.WriteOptions{Pw: 2}
		})},
		{"prefixes", episodetheme.Keys, "It lists", on(func(q *list) { q.Prefix = nil })},
		{"where a page begins", episodetheme.Keys, "It lists", on(func(q *list) { q.After = nil })},
		{"options of gets", episodetheme.Options, "", on(func(q *get) { q.Options = nil })},
		{"options of deletes", episodetheme.Options, "", on(func(q *remove) { q.Options = nil })},
		{"capacities", plans, "The plan has", on(func(q *storepb.StageRequest) {
			q.Wishes[0].Capacity = 0
		})},
	} {
		t.Run(c.ignores, func(t *testing.T) {
			err := firstFailure(t, c.theme, 100, c.change)
			if problem, ok := errors.AsType[*model.Mismatch](err); !ok || !strings.HasPrefix(problem.Why, c.says) {
				t.Errorf("got %v, want a wrong answer with %q", err, c.says)
			}
		})
	}
}
