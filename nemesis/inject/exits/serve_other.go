//go:build !linux

package exits

import (
	"context"
	"errors"
	"io"
)

// Serve is not supported on this platform.
func Serve(context.Context, []string, io.Reader, io.Writer) error { return errors.ErrUnsupported }

// EnableAccounting is not supported on this platform.
func EnableAccounting(string) error { return errors.ErrUnsupported }
