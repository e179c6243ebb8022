package engine

import (
	"context"
	"sync"
)

type storeProbeCacheKey struct{}

// WithStoreProbeCache returns a context in which runs share what they find out about a store before
// their load. All of them must have the same store, version, client and settings.
func WithStoreProbeCache(ctx context.Context, memo *sync.Map) context.Context {
	return context.WithValue(ctx, storeProbeCacheKey{}, memo)
}

// StoreProbeCache returns the map of [WithStoreProbeCache], or an empty one. Keys should have types
// of their own.
func StoreProbeCache(ctx context.Context) *sync.Map {
	if memo, ok := ctx.Value(storeProbeCacheKey{}).(*sync.Map); ok {
		return memo
	}
	return new(sync.Map)
}
