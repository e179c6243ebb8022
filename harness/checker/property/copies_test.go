package property_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/workloads/kv"
)

// A maskingClient answers gets correctly, but n3's local copy misses every delete.
type maskingClient struct {
	directClient
	stale   *sync.Map // the copies of n3
	repairs bool      // a get during the final reads repairs n3
	refuses bool      // no local copy can be read
	hides   bool      // n3's local copy cannot be read
}

func (c maskingClient) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	if _, final := c.stale.Load("asked " + key); final && c.repairs {
		c.stale.Delete(key)
	}
	return c.directClient.Get(ctx, key, o)
}

func (c maskingClient) Put(
	ctx context.Context, key, value string, token []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	c.stale.Store(key, value)
	return c.directClient.Put(ctx, key, value, token, o)
}

func (c maskingClient) Do(_ context.Context, op harness.Op) (r harness.Reading, err error) {
	if c.refuses || c.hides && c.node == "n3" {
		return r, errors.New("no such route")
	}
	c.stale.Store("asked "+op.Key, "")
	if value, ok := c.stale.Load(op.Key); ok && c.node == "n3" {
		r.Siblings = []harness.Sibling{{Value: value.(string)}}
	}
	return r, nil // the other nodes are not replicas
}

func TestLocalReadsFindWhatQuorumReadsHide(t *testing.T) {
	for _, c := range []struct {
		name   string
		model  harness.ConsistencyModel
		client maskingClient
		lacks  bool // the client does not offer the call
		want   harness.Verdict
		says   string
	}{
		{"hidden", harness.EventuallyOne, maskingClient{}, true, harness.Valid, ""},
		{"found", harness.EventuallyOne, maskingClient{}, false, harness.Invalid, "copy on n3"},
		{"with siblings", harness.SiblingsKept, maskingClient{}, false, harness.Invalid, "copy on n3"},
		{"a follower may lag", harness.Linearizable, maskingClient{}, false, harness.Valid, ""},
		{
			"read repair is enough", harness.EventuallyOne,
			maskingClient{repairs: true},
			false, harness.Valid, "stale until the final reads",
		},
		{
			"the call fails", harness.EventuallyOne,
			maskingClient{refuses: true},
			false, harness.Valid, "no such route",
		},
		{
			"it fails on one node", harness.EventuallyOne,
			maskingClient{hides: true},
			false, harness.Unknown, "could not be read (n3: ",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, terms := storeFor("delete", c.model)
				if !c.lacks {
					terms.Can = append(slices.Clone(terms.Can), harness.GetLocal)
				}

				w, err := kv.New(store.workload, terms)
				if err != nil {
					t.Fatal(err)
				}

				c.client.stale = new(sync.Map)
				described := thirdparty.Store{Name: "fake", Protocol: thirdparty.NewDriverProtocol(terms.Abilities,
					func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
						client := c.client
						client.directClient = directClient{store: store, node: h.Node}
						return client, nil
					})}

				res, err := noisetest.Run(t, runner.Options{
					Seed: 7, Workload: w, Time: 5 * s, ConvergeLimit: 5 * s, Cluster: fake.New(3),
					Target: described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
				})

				said := ""
				for _, f := range res.Findings {
					said += findingText(f) + "\n"
				}
				if err != nil || res.Verdict != c.want || !strings.Contains(said, c.says) {
					t.Errorf("got %s (%v), want %s with %q:\n%s", res.Verdict, err, c.want, c.says, said)
				}
			})
		})
	}
}
