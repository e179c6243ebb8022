package model

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"cartwheel/store"
)

// checkListing lists the keys with a random prefix, start and page size, and compares them with the
// model.
func (k *keysEpisode) checkListing(ctx context.Context) error {
	prefix := k.prefix + pick[store.Key](k.randomSource, "", "", "", "0", "0\xff", "\xff")
	after := pick(k.randomSource, "", "", prefix, pick(k.randomSource, k.keys...).name, prefix[:len(prefix)-1])
	limit, byKeys := pick(k.randomSource, 2, 3, 5), after == "" && k.oneIn(2)
	if len(k.keys) <= 2 {
		limit = pick(k.randomSource, 1, store.PageKeysMax)
	}

	var want, got []string
	for _, key := range k.keys {
		if len(key.live) > 0 && key.name > after && strings.HasPrefix(string(key.name), string(prefix)) {
			want = append(want, k.shortName(key.name))
		}
	}

	var err error
	if byKeys {
		k.link.pageKeysMax = uint32(limit)
		for key, listErr := range k.kv.Keys(ctx, prefix) {
			if err = listErr; err != nil || len(got) > len(k.keys) {
				break
			}
			got = append(got, k.shortName(key))
		}
		k.logCall(err, "Keys(%s), in pages of %d", k.shortName(prefix), limit)
	} else {
		got, err = k.listAllPages(ctx, prefix, after, limit)
	}
	return cmp.Or(k.linkOrContextError(ctx), k.expectError(err, nil),
		k.expect(slices.Equal(got, want), "It lists %s, but the model has %s.", got, want))
}

func (k *keysEpisode) listAllPages(ctx context.Context, prefix, after store.Key, limit int) (got []string, err error) {
	for range len(k.keys) + 2 { // more pages than this would repeat a key
		page, err := k.kv.List(ctx, prefix, after, limit)
		k.logCall(err, "List(%s, after %q, %d)", k.shortName(prefix), after, limit)
		for _, key := range page.Keys {
			got = append(got, k.shortName(key))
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
