package inject

import (
	"context"
	"os/exec"
	"runtime"
	"testing"
)

func TestCanResetRequiresClosedSocket(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the script is for Linux")
	}

	const socket = "echo ESTAB 0 0 127.0.0.1:4000 127.0.0.1:9"
	for ss, want := range map[string]bool{
		`[ "$1" != -KHnu ] || ` + socket: true,
		socket:                           false, // from /proc/net
		"true":                           false, // the kernel refused
	} {
		run := func(ctx context.Context, _ string, command ...string) (string, error) {
			out, err := exec.CommandContext(ctx, "bash", "-c", "ss() { "+ss+"; }\n"+command[2]).Output()
			return string(out), err
		}
		if got := CanResetConnections(t.Context(), run); got != want {
			t.Errorf("%s: got %t, want %t", ss, got, want)
		}
	}
}
