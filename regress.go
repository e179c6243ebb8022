package cartwheel

import (
	"os"
	"os/exec"
	"time"
)

// Regress runs "cartwheel regress" with the arguments in dir, the root of the store's repository.
// It fails t unless every saved failure is fixed. The command must be on the PATH: this package
// links no client of Docker.
func Regress(t TB, dir string, args ...string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "cartwheel", append([]string{"regress"}, args...)...)
	c.Dir, c.WaitDelay = dir, time.Minute
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // so that it cleans up
	out, err := c.CombinedOutput()
	if err != nil {
		t.Errorf("cartwheel regress: %v\n%s", err, out)
		return
	}
	t.Logf("%s", out)
}
