package client

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	"cartwheel/store"
	"cartwheel/store/version"
)

// SessionKeysMax is how many keys a Session can remember. It refuses further keys, because it
// could give no guarantees for a key that it has forgotten.
const SessionKeysMax = 10_000

// A Session never reads older data than it has written or read. For each key it gives the four
// session guarantees of Terry and others ("Session Guarantees for Weakly Consistent Replicated
// Data", 1994): read your writes, monotonic reads, monotonic writes, and writes follow reads. If
// the cluster cannot satisfy a read, it fails with store.ErrSession. There are no guarantees
// across keys, or for writes that ended with an error.
//
// A Session is safe for concurrent use. Operations that overlap have no order.
type Session struct {
	c *Client

	mu     sync.Mutex // guards floors; never held during a wait
	floors map[store.Key]version.Token
}

// Session returns a new session, which has seen nothing yet.
func (c *Client) Session() *Session {
	return &Session{c: c, floors: map[store.Key]version.Token{}}
}

// Get reads a key. If the options have a floor, the read must satisfy that, too.
func (s *Session) Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult, error) {
	floor, err := s.floorContext(key)
	if err == nil {
		o.Floor, err = mergeContexts(key, floor, o.Floor)
	}
	if err != nil {
		return store.ReadResult{}, &Error{Op: "get", Key: key, Err: err, definite: true}
	}
	if o.Timeout == 0 {
		// Leave time for "session not satisfied" to arrive before the call times out.
		o.Timeout = s.c.opts.Timeout * 3 / 4
	}

	res, err := s.c.Get(ctx, key, o)
	if err != nil {
		return res, err
	}
	return res, s.raiseFloor("get", key, floor, res.Context)
}

// Put writes a value that supersedes everything that the session has seen of the key.
func (s *Session) Put(
	ctx context.Context, key store.Key, value []byte, o store.WriteOptions,
) (store.WriteResult, error) {
	past, err := s.floorContext(key)
	if err != nil {
		return store.WriteResult{}, &Error{Op: "put", Key: key, Err: err, definite: true}
	}
	res, err := s.c.Put(ctx, key, value, past, o)
	if err != nil {
		return res, err
	}
	return res, s.raiseFloor("put", key, past, res.Context)
}

// Delete deletes everything that the session has seen of the key. It fails if the session has not
// seen any.
func (s *Session) Delete(ctx context.Context, key store.Key, o store.WriteOptions) (store.WriteResult, error) {
	past, err := s.floorContext(key)
	if err != nil {
		return store.WriteResult{}, &Error{Op: "delete", Key: key, Err: err, definite: true}
	}
	res, err := s.c.Delete(ctx, key, past, o)
	if err != nil {
		return res, err
	}
	return res, s.raiseFloor("delete", key, past, res.Context)
}

// floorContext returns a context with everything that the session has seen of a key.
func (s *Session) floorContext(key store.Key) (store.Context, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	floor, ok := s.floors[key]
	switch {
	case ok:
		return floor.Encode(key), nil
	case len(s.floors) >= SessionKeysMax:
		return nil, fmt.Errorf("session remembers %d keys already, begin another: %w", SessionKeysMax, store.ErrInvalid)
	}
	return nil, nil
}

// raiseFloor adds the context of an answer to the floor of a key. sent is the floor that the
// request had. The answer includes it, except for entries that the store has pruned, so it replaces
// the floor unless another operation has changed that meanwhile.
func (s *Session) raiseFloor(op string, key store.Key, sent, c store.Context) error {
	token, err := version.DecodeToken(key, c)
	if err != nil { // ignore the damaged answer; a write may nevertheless have succeeded
		return &Error{Op: op, Key: key, Err: fmt.Errorf("context of the answer: %v", err), definite: op == "get"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if floor := s.floors[key]; !bytes.Equal(floor.Encode(key), sent) {
		token.Vector = floor.Vector.Join(token.Vector)
	}
	s.floors[key] = token
	return nil
}

// mergeContexts returns a context that covers everything that a and b cover.
func mergeContexts(key store.Key, a, b store.Context) (store.Context, error) {
	if len(b) == 0 {
		return a, nil
	}
	x, err := version.DecodeToken(key, a)
	if err != nil {
		return nil, err
	}
	y, err := version.DecodeToken(key, b)
	if err != nil {
		return nil, err
	}
	y.Vector = x.Vector.Join(y.Vector)
	return y.Encode(key), nil
}
