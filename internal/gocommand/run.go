package gocommand

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Run runs the go command in dir, with further environment variables, and returns all its output.
// If ctx ends, Run kills the command with its children, and removes their temporary files.
func Run(ctx context.Context, dir string, env []string, args ...string) (output []byte, err error) {
	work, err := os.MkdirTemp("", "cartwheel-go-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()

	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = dir
	cmd.Env = append(append(cmd.Environ(), env...), "GOTMPDIR="+work)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd.CombinedOutput()
}

// StaticLinux returns the environment variables for a program that runs in any Linux container of
// that architecture.
func StaticLinux(arch string) []string {
	return []string{"CGO_ENABLED=0", "GOOS=linux", "GOARCH=" + arch}
}
