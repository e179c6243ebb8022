package hold

//cartwheel:test slow

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

func TestHoldHidesExitFromParent(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		// Only the child keeps the output open. The parent exits with the child's status.
		parent := exec.CommandContext(t.Context(), "sh", "-c", `sh -c 'echo $$; exec sleep 60' & exec >&-; wait $!`)
		out, _ := parent.StdoutPipe()
		if err := parent.Start(); err != nil {
			t.Fatal(err)
		}

		var pid int
		if _, err := fmt.Fscan(out, &pid); err != nil {
			t.Fatal(err)
		}
		ctx, release := context.WithCancel(t.Context())
		defer release()

		said, says := io.Pipe()
		go func() { says.CloseWithError(Process(ctx, pid, says)) }()
		if _, err := bufio.NewReader(said).ReadString('\n'); err != nil {
			t.Fatal(err)
		}

		if err := syscall.Kill(pid, signal); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(out); err != nil {
			t.Fatal(err)
		}
		for stat := ""; !strings.Contains(stat, ") Z "); {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			if stat = string(text); err != nil {
				t.Fatalf("%v: the parent has reaped a held process: %v", signal, err)
			}
		}

		release()
		if err := parent.Wait(); parent.ProcessState.ExitCode() != 128+int(signal) {
			t.Errorf("%v: the parent saw %v; want exit code %d", signal, err, 128+int(signal))
		}
	}
}

// Go terminates the thread of a locked goroutine, unless it is the main thread. Locking the main
// thread here keeps the tests off it.
func init() { runtime.LockOSThread() }
