package model

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"cartwheel/store"
)

// list lists the keys with a random prefix, start and page size, and compares them with the model.
func (k *keyring) list(ctx context.Context) error {
	prefix := k.prefix + pick[store.Key](k.dice, "", "", "", "0", "0\xff", "\xff")
	after := pick(k.dice, "", "", prefix, pick(k.dice, k.keys...).name, prefix[:len(prefix)-1])
	limit, byKeys := pick(k.dice, 2, 3, 5), after == "" && k.oneIn(2)
	if len(k.keys) <= 2 {
		limit = pick(k.dice, 1, store.PageKeysMax)
	}
	var want, got []string
	for _, of := range k.keys {
		if len(of.live) > 0 && of.name > after &&
			strings.HasPrefix(string(of.name), string(prefix)) {
			want = append(want, k.name(of.name))
		}
	}
	var err error
	if byKeys {
		k.link.pageKeys = uint32(limit)
		for key, failed := range k.kv.Keys(ctx, prefix) {
			if err = failed; err != nil || len(got) > len(k.keys) {
				break
			}
			got = append(got, k.name(key))
		}
		k.note(err, "Keys(%s), in pages of %d", k.name(prefix), limit)
	} else {
		got, err = k.pages(ctx, prefix, after, limit)
	}
	return cmp.Or(k.disturbed(ctx), k.ended(err, nil),
		k.expect(slices.Equal(got, want), "It lists %s, but the model has %s.", got, want))
}

func (k *keyring) pages(ctx context.Context, prefix, after store.Key, limit int) (got []string,
	err error,
) {
	for range len(k.keys) + 2 { // more pages than this would repeat a key
		page, err := k.kv.List(ctx, prefix, after, limit)
		k.note(err, "List(%s, after %q, %d)", k.name(prefix), after, limit)
		for _, key := range page.Keys {
			got = append(got, k.name(key))
		}
		if len(page.Keys) > limit {
			return append(got, "in too long a page"), nil
		}
		if after = page.Next; after == "" {
			return got, err
		}
	}
	return append(got, "without an end"), nil
}
