package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
)

// Limits of [Client.Update]: the number of attempts, and the first pause between them. Each pause
// is twice as long as the one before.
const (
	updateAttempts       = 5
	updateBackoffInitial = 20 * time.Millisecond
)

// ErrKeep ends an Update without a write, if the function of the Update returns it.
var ErrKeep = errors.New("keep the current value")

// Update changes the value of a key without losing concurrent writes (paper, section 4.4). It
// reads the key, calls change with the live siblings, and writes the result in their place. If the
// key has no value there are no siblings. change may be called more than once and must depend only
// on its argument. If it returns an error the update ends with that error, except for ErrKeep,
// which ends it without a write and without an error.
//
// If the outcome of a put is unknown, Update sends it again with the same id, value and context,
// so that it takes effect once. If the put certainly had no effect, Update starts again with a new
// read. It makes at most five attempts, and then returns the error of the last one. [Definite]
// tells whether that write may still take effect.
func (c *Client) Update(
	ctx context.Context, key store.Key, change func(live []store.Sibling) ([]byte, error),
) (res store.WriteResult, err error) {
	pause := updateBackoffInitial
	var pending *writeRequest // a put whose outcome is unknown
	for attempt := range updateAttempts {
		if attempt > 0 {
			if !ctxtime.Sleep(ctx, pause) {
				return store.WriteResult{}, err
			}
			pause *= 2
		}

		if pending == nil {
			next, rerr := c.prepareUpdate(ctx, key, change)
			if errors.Is(rerr, ErrKeep) {
				return store.WriteResult{}, nil
			}
			if err = rerr; err != nil {
				if isFinal(err) {
					return store.WriteResult{}, err
				}
				continue
			}
			pending = &next
		}

		unclear := err != nil && !Definite(err)
		if res, err = c.sendWrite(ctx, *pending); err == nil {
			return res, nil
		}

		switch {
		// this attempt had no effect, but an earlier one may have had one
		case unclear && Definite(err):
			if e, ok := errors.AsType[*Error](err); ok {
				e.definite = false
			}
		case Definite(err):
			if isFinal(err) {
				return store.WriteResult{}, err
			}
			pending = nil
		}
	}
	return store.WriteResult{}, err
}

// PutAgain is like Put, but retries while the outcome is unknown, with exponential backoff and at
// most attempts times in total. All attempts have the same id, so the write takes effect once. It
// also returns how often the write was sent. The error is that of the last attempt. It is definite
// only if no attempt can have had an effect.
//
// If the write was sent more than once, the result's context may cover only the last attempt. Read
// the key before you replace or delete the value, or the first attempt can reappear.
func (c *Client) PutAgain(
	ctx context.Context, key store.Key, value []byte, past store.Context, attempts int, o store.WriteOptions,
) (res store.WriteResult, sent int, err error) {
	w, err := c.prepareWrite(writeRequest{Key: key, Value: value, Context: past, Options: o})
	if err != nil {
		return store.WriteResult{}, 0, err
	}

	pause := updateBackoffInitial
	for unclear := false; ; unclear = true {
		res, err = c.sendWrite(ctx, w)
		sent++
		e, ok := errors.AsType[*Error](err)
		if unclear && ok {
			e.definite = false // an earlier attempt may have had an effect
		}
		if err == nil || Definite(err) || sent >= attempts || unclear && isFinal(err) || !ctxtime.Sleep(ctx, pause) {
			return res, sent, err
		}
		pause *= 2
	}
}

// prepareUpdate reads a key and prepares the put that replaces its value.
func (c *Client) prepareUpdate(
	ctx context.Context, key store.Key, change func([]store.Sibling) ([]byte, error),
) (writeRequest, error) {
	read, err := c.Get(ctx, key, store.ReadOptions{})
	if err != nil {
		return writeRequest{}, err
	}
	value, err := change(Live(read.Siblings))
	if err != nil {
		return writeRequest{}, &Error{Op: "update", Key: key, Err: &updateCallbackError{err}, definite: true}
	}
	return c.prepareWrite(writeRequest{Key: key, Value: value, Context: read.Context})
}

// Live returns the siblings that are not tombstones.
func Live(siblings []store.Sibling) (out []store.Sibling) {
	for _, s := range siblings {
		if !s.Tombstone {
			out = append(out, s)
		}
	}
	return out
}

// An updateCallbackError is an error of the application's function.
type updateCallbackError struct{ err error }

func (e *updateCallbackError) Error() string { return fmt.Sprintf("change: %v", e.err) }
func (e *updateCallbackError) Unwrap() error { return e.err }

// isFinal reports whether another attempt would fail, too.
func isFinal(err error) bool {
	_, ok := errors.AsType[*updateCallbackError](err)
	return ok || errors.Is(err, store.ErrInvalid) || errors.Is(err, store.ErrTooLarge) ||
		errors.Is(err, store.ErrBadContext) || errors.Is(err, store.ErrClosed)
}
