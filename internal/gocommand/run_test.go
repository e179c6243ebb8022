package gocommand

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// The real go command runs a tool that opens a named pipe and then hangs. The pipe ends when the
// tool has ended.
func TestCancelledBuildLeavesNoProcessAndNoFile(t *testing.T) {
	module, temp := t.TempDir(), t.TempDir()
	pipe := filepath.Join(module, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"go.mod":  "module example\n",
		"main.go": "package main\n\nfunc main() {}\n",
		"hang.sh": `exec sleep 600 3>"$PIPE"`,
	} {
		if err := os.WriteFile(filepath.Join(module, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("TMPDIR", temp)

	ctx, cancel := context.WithCancel(t.Context())
	toolEnded := make(chan error, 1)
	go func() {
		tool, err := os.Open(pipe)
		cancel()
		if err == nil {
			_, err = io.ReadAll(tool)
			_ = tool.Close()
		}
		toolEnded <- err
	}()

	output, err := Run(ctx, module, []string{"PIPE=" + pipe}, "build", "-toolexec=sh "+module+"/hang.sh")
	if err == nil || ctx.Err() == nil {
		t.Fatalf("got %v, want a cancelled build:\n%s", err, output)
	}
	select {
	case err := <-toolEnded:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("the tool has outlived the build")
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("got the temporary files %v (%v), want none", left, err)
	}
}
