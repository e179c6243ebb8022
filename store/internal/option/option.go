package option

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"cartwheel/store"
)

// Logger returns l, or if that is nil, a logger that discards.
func Logger(l *slog.Logger) *slog.Logger {
	if l == nil {
		return slog.New(slog.DiscardHandler)
	}
	return l
}

// Admit returns admit, or if that is nil, a function that admits background work without a wait.
func Admit(admit func(ctx context.Context, sizeBytes int) error) func(context.Context, int) error {
	if admit == nil {
		return func(ctx context.Context, _ int) error { return ctx.Err() }
	}
	return admit
}

// A Validator collects what is wrong with the options of a mechanism.
type Validator struct {
	Mechanism string // begins each error

	errs []error
}

// RejectIf adds an error if bad is set.
func (v *Validator) RejectIf(bad bool, text string) {
	if bad {
		v.errs = append(v.errs, fmt.Errorf("%s: %s: %w", v.Mechanism, text, store.ErrInvalid))
	}
}

// Err returns all errors, each of which is [store.ErrInvalid], or nil.
func (v *Validator) Err() error { return errors.Join(v.errs...) }
