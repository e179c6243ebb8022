package launch

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Each test's child holds a FIFO open, which shows when the child has begun and when it has ended.
func TestLocalShellLeavesNoChildRunning(t *testing.T) {
	const child = `(echo begun; read -r word <in; echo "$word"; exec sleep 90) >out 2>&1 & `

	for name, ending := range map[string]string{"the command ends": "true", "the command is cut short": "wait"} {
		t.Run(name, func(t *testing.T) {
			shell := &localShell{dir: t.TempDir()}
			defer shell.Close()
			in, out := filepath.Join(shell.dir, "in"), filepath.Join(shell.dir, "out")
			if err := errors.Join(syscall.Mkfifo(in, 0o600), syscall.Mkfifo(out, 0o600)); err != nil {
				t.Fatal(err)
			}

			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			ended := make(chan error, 1)
			go func() {
				_, _, err := shell.Exec(ctx, "n1", []string{"sh", "-c", child + ending})
				ended <- err
			}()

			fifo, err := os.Open(out)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = fifo.Close() }()
			_ = fifo.SetReadDeadline(time.Now().Add(30 * time.Second)) // macOS has none for FIFOs
			output := bufio.NewReader(fifo)
			if line, err := output.ReadString('\n'); err != nil {
				t.Fatalf("got %q, %v; want the child to begin", line, err)
			}

			if ending == "wait" {
				cancel()
				if err := <-ended; !errors.Is(err, context.Canceled) {
					t.Errorf("got %v, want a canceled command", err)
				}
			} else {
				err := <-ended
				cancel()
				input, openErr := os.OpenFile(in, os.O_RDWR, 0)
				if err := errors.Join(err, openErr); err != nil {
					t.Fatal(err)
				}
				defer func() { _ = input.Close() }()

				_, _ = input.WriteString("alive\n")
				if line, err := output.ReadString('\n'); line != "alive\n" {
					t.Errorf("got %q, %v; want the child to outlive its command", line, err)
				}
				shell.Close()
			}

			if rest, err := io.ReadAll(output); err != nil {
				t.Errorf("got %q, %v; want the child to have ended", rest, err)
			}
		})
	}
}
