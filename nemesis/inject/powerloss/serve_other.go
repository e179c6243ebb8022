//go:build !linux

package powerloss

import (
	"context"
	"errors"
	"io"
)

// Serve is not supported on this platform.
func Serve(context.Context, io.Reader, io.Writer) error { return errors.ErrUnsupported }
