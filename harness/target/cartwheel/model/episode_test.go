package model_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim"
	"cartwheel/harness/target/cartwheel/model"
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

// A bug changes a request on its way, so that it seems to be the store's.
type bug struct {
	grpc.ClientConnInterface
	change func(asks any)
}

func (b bug) Invoke(ctx context.Context, method string, asks, answer any, o ...grpc.CallOption,
) error {
	b.change(asks)
	return b.ClientConnInterface.Invoke(ctx, method, asks, answer, o...)
}

func on[Message any](change func(*Message)) func(any) {
	return func(asks any) {
		if m, is := asks.(*Message); is {
			change(m)
		}
	}
}

type connection = grpc.ClientConnInterface

// first returns the first error of some seeds on a cluster without faults.
func first(t *testing.T, theme string, seeds uint64, change func(any)) error {
	return firstOver(t, settings, theme, seeds, func(c connection) connection {
		return bug{c, change}
	})
}

func firstOver(t *testing.T, known model.Cluster, theme string, seeds uint64,
	wrap func(connection) connection,
) (err error) {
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
		admin := client.NewAdmin(wrap(conn))
		for seed := uint64(0); seed < seeds && err == nil; seed++ {
			if theme != plans {
				err = model.Play(t.Context(), wrap(conn), known, theme, seed)
				continue
			}
			m, failed := admin.Members(t.Context())
			must(failed)
			err = model.Plan(t.Context(), admin, m, seed, func(client.Plan) {})
		}
	})
	return err
}

const plans = "plans"

func TestASoundStoreGivesTheAnswersOfTheModel(t *testing.T) {
	for _, theme := range append(harness.Themes(), plans) {
		if err := first(t, theme, 40, func(any) {}); err != nil {
			t.Errorf("%s:\n%v", theme, err)
		}
	}
}

// A narrow connection takes no larger answers than gRPC's does by default.
type narrow struct{ grpc.ClientConnInterface }

func (n narrow) Invoke(ctx context.Context, method string, asks, answer any, o ...grpc.CallOption,
) error {
	err := n.ClientConnInterface.Invoke(ctx, method, asks, answer, o...)
	if proto.Size(answer.(proto.Message)) > 4<<20 {
		return status.Error(codes.ResourceExhausted, "received message larger than max")
	}
	return err
}

func TestALimitOfFourMiBIsFound(t *testing.T) {
	heavy := settings
	heavy.Heavy = true
	err := firstOver(t, heavy, harness.OfKeys, 100, func(c connection) connection { return narrow{c} })
	if wrong, is := errors.AsType[*model.Wrong](err); !is ||
		!strings.Contains(wrong.Why, "larger than max") {
		t.Errorf("got %v, want a put that failed for its size", err)
	}
}

func TestWhatAStoreIgnoresIsFound(t *testing.T) {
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
		{"contexts", harness.OfKeys, "It ", on(func(q *put) { q.Context = nil })},
		{"values", harness.OfValues, "It ", on(func(q *put) { q.Value = nil })},
		{"times to live", harness.OfTime, "It shows", on(func(q *put) {
			q.Options = &storepb.WriteOptions{Pw: 2}
		})},
		{"prefixes", harness.OfKeys, "It lists", on(func(q *list) { q.Prefix = nil })},
		{"where a page begins", harness.OfKeys, "It lists", on(func(q *list) { q.After = nil })},
		{"options of gets", harness.OfOptions, "", on(func(q *get) { q.Options = nil })},
		{"options of deletes", harness.OfOptions, "", on(func(q *remove) { q.Options = nil })},
		{"capacities", plans, "The plan has", on(func(q *storepb.StageRequest) {
			q.Wishes[0].Capacity = 0
		})},
	} {
		t.Run(c.ignores, func(t *testing.T) {
			err := first(t, c.theme, 100, c.change)
			if wrong, is := errors.AsType[*model.Wrong](err); !is ||
				!strings.HasPrefix(wrong.Why, c.says) {
				t.Errorf("got %v, want a wrong answer with %q", err, c.says)
			}
		})
	}
}
