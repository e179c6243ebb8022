// Package gotest adapts a test binary to the cache and the timeout of "go test", which know nothing
// of a cluster outside the process. In any other program its functions do nothing.
package gotest
