package store

import (
	"context"
	"strings"
)

// RequestIDSizeMax is the longest request id that a node accepts, in bytes.
const RequestIDSizeMax = 64

// IsRequestID reports whether a node accepts id as the id of a request. Ids appear in logs, so
// they must be printable ASCII without spaces.
func IsRequestID(id string) bool {
	return id != "" && len(id) <= RequestIDSizeMax && !strings.ContainsFunc(id, func(c rune) bool {
		return c <= ' ' || c > '~'
	})
}

// requestIDKey is the key of a request's id in a context.
type requestIDKey struct{}

// WithRequest returns a context that carries the id of a client's request. Every node that takes
// part adds the id to its logs and errors. Without an id it returns ctx.
func WithRequest(ctx context.Context, id string) context.Context {
	if id == "" {
		return ctx
	}
	return context.WithValue(ctx, requestIDKey{}, id)
}

// RequestOf returns the id of the client's request that ctx belongs to, or "" if there is none.
func RequestOf(ctx context.Context) string {
	id, _ := ctx.Value(requestIDKey{}).(string)
	return id
}
