package testmark

import (
	"os"
	"testing"
)

// Slow skips the test if "go test" has the flag -short.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("SKIPPED: slow; it runs without -short")
	}
}

// NeedsDocker skips the test unless the environment has CARTWHEEL_DOCKER=1.
func NeedsDocker(t testing.TB) {
	t.Helper()
	if os.Getenv("CARTWHEEL_DOCKER") != "1" { //nolint:forbidigo // only tests call this
		t.Skip("SKIPPED: needs a Docker Engine; CARTWHEEL_DOCKER=1 runs it")
	}
}
