package store

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

// Background work skips a key after a per-key error. Mistaking a node-wide error for one would
// flood the failing node, and the opposite mistake would let one key block all others.
func TestOfOneKeySeparatesKeyErrorsFromNodeErrors(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{ErrCorrupt, true},
		{ErrInvalid, true},
		{ErrNotOwner, true},
		{fmt.Errorf("deliver: %w", ErrCorrupt), true},
		{ErrDown, false},
		{ErrClosed, false},
		{ErrOverloaded, false},
		{context.DeadlineExceeded, false},
		{errors.New("disk stopped"), false},
	} {
		if got := OfOneKey(c.err); got != c.want {
			t.Errorf("%v: got %t, want %t", c.err, got, c.want)
		}
	}
}

// If the error contains a QuorumError, only that decides. A write that was sent to any replica may
// take effect, whatever other errors are joined to it.
func TestDefiniteOnlyIfNothingWasWritten(t *testing.T) {
	for _, c := range []struct {
		name string
		err  error
		want bool
	}{
		{name: "refused", err: fmt.Errorf("put: %w", ErrOverloaded), want: true},
		{name: "refused by a disk that has failed", err: fmt.Errorf("put: %w", ErrReadOnly), want: true},
		{name: "sent to nobody", err: &QuorumError{Need: 2}, want: true},
		{
			name: "sent to nobody in time",
			err:  fmt.Errorf("%w: %w", &QuorumError{Need: 2}, context.DeadlineExceeded),
			want: true,
		},
		{name: "sent to one", err: &QuorumError{Need: 2, Sent: 1}},
		{name: "sent to one, another refused", err: fmt.Errorf("%w: %w", &QuorumError{Need: 2, Sent: 1}, ErrDown)},
		{name: "deadline", err: context.DeadlineExceeded},
		{name: "damaged", err: ErrCorrupt},
		{name: "anything else", err: errors.New("boom")},
	} {
		if got := Definite(c.err); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
