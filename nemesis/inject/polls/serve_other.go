//go:build !linux

package polls

import (
	"errors"
	"io"
)

// Serve is not supported on this platform.
func Serve(io.Reader, io.Writer) error { return errors.ErrUnsupported }
