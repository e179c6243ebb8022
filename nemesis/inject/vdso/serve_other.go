//go:build !linux || !(amd64 || arm64)

package vdso

import (
	"context"
	"fmt"
	"io"
	"runtime"
)

var errUnsupported = fmt.Errorf("the vDSO patch exists for amd64 and arm64 on Linux, not for %s/%s",
	runtime.GOOS, runtime.GOARCH)

// Serve is not supported on this platform.
func Serve(context.Context, string, []string, io.Reader, io.Writer) error { return errUnsupported }

// ServeClockProbe is not supported on this platform.
func ServeClockProbe(io.Reader, io.Writer) error { return errUnsupported }
