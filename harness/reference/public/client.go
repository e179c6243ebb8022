package public

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

// Abilities returns what clients can do with some settings of the target file.
func Abilities(settings map[string]string) harness.Abilities {
	can := []string{harness.Get, harness.Put, harness.Delete, harness.Scan, harness.PutTTL}
	switch settings["copies"] {
	case "with-owners":
		can = append(can, harness.GetLocal, harness.Owners)
	case "without-owners":
		can = append(can, harness.GetLocal)
	}
	return harness.Abilities{Can: can, Contexts: true, CollectsTombstones: true}
}

// A Client talks to one node. It ignores the options of requests, because the target file has those.
type Client struct {
	keys  *client.Client
	admin *client.Admin
	read  store.ReadOptions
	write store.WriteOptions
}

var _ harness.Doer = Client{}

// NewClient returns a client that does not own its connection. Without writeIDs, these are random.
func NewClient(conn grpc.ClientConnInterface, settings map[string]string, writeIDs store.Rand) Client {
	c := Client{keys: client.New(conn, client.Options{Rand: writeIDs}), admin: client.NewAdmin(conn)}
	switch settings["quorum"] {
	case "strict":
		c.read.Mode, c.write.Mode = store.Strict, store.Strict
	case "read-one":
		c.read, c.write = store.ReadOptions{Mode: store.Strict, R: 1}, store.WriteOptions{Mode: store.Strict, W: 3}
	default:
		c.read.Mode, c.write.Mode = store.Sloppy, store.Sloppy
	}
	return c
}

// Get implements [harness.Client].
func (c Client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Get, Key: key})
}

// Put implements [harness.Client].
func (c Client) Put(
	ctx context.Context, key, value string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Put, Key: key, Value: value, Context: token})
}

// Delete implements [harness.Client].
func (c Client) Delete(ctx context.Context, key string, token []byte, _ harness.WriteOptions) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Delete, Key: key, Context: token})
}

// Do performs any function that [Abilities] can list.
func (c Client) Do(ctx context.Context, op harness.Op) (r harness.Reading, err error) {
	key, write := store.Key(op.Key), c.write
	write.TTL = op.TTL
	switch op.F {
	case harness.Get:
		var read store.ReadResult
		read, err = c.keys.Get(ctx, key, c.read)
		r.Siblings, r.Token = siblingsOf(read.Siblings), read.Context
	case harness.Put, harness.PutTTL:
		_, err = c.keys.Put(ctx, key, []byte(op.Value), op.Context, write)
	case harness.Delete:
		_, err = c.keys.Delete(ctx, key, op.Context, write)
	case harness.GetLocal:
		var own client.Copy
		own, err = c.admin.ReadReplica(ctx, key)
		r.Siblings = siblingsOf(own.Siblings)
	case harness.Owners:
		var own client.Copy
		own, err = c.admin.ReadReplica(ctx, key)
		r.Owners = convertAll[harness.NodeID](own.Owners)
	case harness.Scan:
		var page store.KeyPage
		page, err = c.keys.List(ctx, store.Key(op.Page.Prefix), store.Key(op.Page.After), op.Page.Limit)
		r.Listing = &harness.Listing{Keys: convertAll[string](page.Keys), Next: string(page.Next)}
	default:
		err = harness.NotDone(fmt.Errorf("this client does no %s", op.F))
	}

	if err != nil {
		return harness.Reading{}, err
	}
	return r, nil
}

// Close implements [harness.Client].
func (c Client) Close() error { return c.keys.Close() }

// siblingsOf leaves out the versions, which other stores do not show either.
func siblingsOf(stored []store.Sibling) (siblings []harness.Sibling) {
	for _, s := range stored {
		siblings = append(siblings, harness.Sibling{Value: string(s.Value), Tombstone: s.Tombstone})
	}
	return siblings
}

func convertAll[To, From ~string](texts []From) (converted []To) {
	for _, text := range texts {
		converted = append(converted, To(text))
	}
	return converted
}
