//go:build !linux || !(amd64 || arm64)

package tracer

import (
	"context"
	"fmt"
	"io"
	"runtime"
)

// Serve is not supported on this platform.
func Serve(context.Context, io.Reader, io.Writer) error {
	return fmt.Errorf("the tracer exists for amd64 and arm64 on Linux, not for %s/%s", runtime.GOOS, runtime.GOARCH)
}
