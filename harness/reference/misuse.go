package reference

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

// An invalidRequest is a request that must be refused, with the expected error. Requests that are
// just within a limit carry a damaged context, which a node checks last. So no misuse changes any
// data.
type invalidRequest struct {
	what string
	send func() error
	want error
}

// sendInvalidRequests sends every misuse to a node and checks its errors. Active faults may keep
// the node from answering some.
func (t *Target) sendInvalidRequests(ctx context.Context, c harness.Cluster, n harness.NodeID) (string, error) {
	l, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Ring))
	if err != nil {
		return "", err
	}

	conn, closer, err := dial(c, harnessClientNumber, n)
	if err != nil {
		return "", err
	}

	kv, refused := client.New(conn, client.Options{Rand: t.writeIDSource(harnessClientNumber)}), 0
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()

	all := append(invalidClientRequests(ctx, kv, l.Replicas), invalidAdminRequests(ctx, client.NewAdmin(conn), l)...)
	for _, r := range all {
		if ctx.Err() != nil {
			break
		}
		got := r.send()
		if errors.Is(got, r.want) {
			var failed *client.Error
			t.expectContract(n, errors.As(got, &failed) && (failed.Key == "" || failed.Definite()),
				"%s is refused, but may still take effect: %v", r.what, got)
			refused++
			continue
		}
		acceptable := got != nil && !isUnexpectedError(got) &&
			!errors.Is(got, store.ErrTooLarge) && !errors.Is(got, store.ErrNotOwner)
		t.expectContract(n, acceptable, "%s must be refused as %q, but the error is: %v", r.what, r.want, got)
	}

	if refused == 0 {
		err = fmt.Errorf("%s does not answer", n)
	}
	return fmt.Sprintf("refused %d wrong requests", refused), errors.Join(err, kv.Close(), closer())
}

func invalidClientRequests(ctx context.Context, kv *client.Client, replicas int) (all []invalidRequest) {
	damaged := store.Context("no context")
	get := func(want error, keyBytes int, o store.ReadOptions) {
		what := fmt.Sprintf("a get with a key of %d bytes and %+v", keyBytes, o)
		o.Floor = damaged
		all = append(all, invalidRequest{what, func() error {
			_, err := kv.Get(ctx, store.Key(strings.Repeat("k", keyBytes)), o)
			return err
		}, want})
	}

	put := func(want error, valueBytes int, o store.WriteOptions) {
		what := fmt.Sprintf("a put of %d bytes with %+v", valueBytes, o)
		all = append(all, invalidRequest{what, func() error {
			_, err := kv.Put(ctx, "k", make([]byte, valueBytes), damaged, o)
			return err
		}, want})
	}

	// First exactly at each limit, then beyond it.
	for past, want := range []error{store.ErrBadContext, store.ErrInvalid} {
		n := replicas + past
		get(want, 1-past, store.ReadOptions{})
		get(want, store.KeySizeBytesMax+past, store.ReadOptions{})
		for _, o := range []store.ReadOptions{{N: n}, {R: n}, {PR: n}, {NodeConfirms: n}, {N: 1, R: 1 + past}} {
			get(want, 1, o)
		}
		for _, o := range []store.WriteOptions{
			{N: n},
			{W: n},
			{PW: n},
			{DW: n},
			{NodeConfirms: n},
			{N: 1, W: 1 + past},
			{TTL: store.TTLMax << past},
		} {
			put(want, 0, o)
		}
	}

	put(store.ErrBadContext, store.ValueSizeBytesMax, store.WriteOptions{})
	return append(all, invalidRequest{"a delete without a context", func() error {
		_, err := kv.Delete(ctx, "k", nil, store.WriteOptions{})
		return err
	}, store.ErrInvalid}, invalidRequest{"too long a page", func() error {
		_, err := kv.List(ctx, "k", "", store.PageKeysMax+1)
		return err
	}, store.ErrInvalid})
}

func invalidAdminRequests(ctx context.Context, a *client.Admin, l client.Layout) (all []invalidRequest) {
	for _, w := range []client.Wish{
		{Kind: client.WishJoin},
		{Kind: client.WishLeave},
		{Kind: client.WishForceRemove},
		{Kind: client.WishSet, Capacity: 2},
		{Kind: client.WishReplace, Other: "nobody-else"},
	} {
		w.Node = "nobody"
		all = append(all, invalidRequest{fmt.Sprint("the wish ", w), func() error {
			_, err := a.Stage(ctx, w)
			return err
		}, store.ErrInvalid})
	}

	for _, name := range []string{"", ".a", "a/b", "a b", "a\n", strings.Repeat("a", 101)} {
		all = append(all, invalidRequest{fmt.Sprintf("a backup named %q", name), func() error {
			_, _, err := a.Backup(ctx, name)
			return err
		}, store.ErrInvalid})
	}

	missingPartition := ring.Partition(len(l.Partitions))
	return append(all, invalidRequest{"a commit of the first version", func() error {
		_, err := a.Commit(ctx, 1)
		return err
	}, store.ErrInvalid}, invalidRequest{"an archive of no partition", func() error {
		_, err := a.Archive(ctx, "none", missingPartition)
		return err
	}, store.ErrInvalid}, invalidRequest{"a restore of no partition", func() error {
		_, _, err := a.Restore(ctx, "none", missingPartition)
		return err
	}, store.ErrInvalid})
}
