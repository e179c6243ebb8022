//go:build !linux

package hold

import (
	"context"
	"errors"
	"io"
)

// Process works only on Linux.
func Process(context.Context, int, io.Writer) error { return errors.ErrUnsupported }
