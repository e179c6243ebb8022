package engine

import (
	"context"
	"sync"
)

type memoKey struct{}

// WithMemo returns a context in which runs share what they find out about a store before their
// load. All of them must have the same store, version, client and settings.
func WithMemo(ctx context.Context, memo *sync.Map) context.Context {
	return context.WithValue(ctx, memoKey{}, memo)
}

// Memo returns the map of [WithMemo], or an empty one. Keys should have types of their own.
func Memo(ctx context.Context) *sync.Map {
	if memo, ok := ctx.Value(memoKey{}).(*sync.Map); ok {
		return memo
	}
	return new(sync.Map)
}
