package storeerror

import (
	"errors"
	"strings"
)

type prefixedError struct {
	prefix string
	err    error
}

func (e prefixedError) Error() string { return e.prefix + e.err.Error() }
func (e prefixedError) Unwrap() error { return e.err }

// WithPrefix puts words of the harness before the error of a store.
func WithPrefix(prefix string, err error) error { return prefixedError{prefix, err} }

// TextWithoutPrefix returns the text of an error without the words of [WithPrefix], which must not
// influence its class.
func TextWithoutPrefix(err error) string {
	if prefixed, ok := errors.AsType[prefixedError](err); ok {
		// The wrapped error's own text may have secrets, which an outer error masks.
		return strings.TrimPrefix(err.Error(), prefixed.prefix)
	}
	return err.Error()
}
