package client

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"

	"cartwheel/store"
)

// withRequestID adds a request id to ctx, unless the caller has done that with store.WithRequest.
// All nodes that take part log the id. If no random numbers are available the request has no id.
func (c *Client) withRequestID(ctx context.Context) context.Context {
	if id := store.RequestOf(ctx); id != "" {
		return ctx
	}
	var id [8]byte
	if c.opts.Rand != nil {
		// Write ids pass two numbers to Rand. Passing three here keeps the results distinct.
		binary.BigEndian.PutUint64(id[:], c.opts.Rand(c.requestIDCount.Add(1), 0, 0))
	} else if _, err := rand.Read(id[:]); err != nil {
		return ctx
	}
	return store.WithRequest(ctx, hex.EncodeToString(id[:]))
}
