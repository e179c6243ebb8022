package bubble

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
)

// Run calls f in a new bubble, and returns when f and every goroutine that it started have
// returned. A panic in f itself, a deadlock, or a leaked goroutine is returned as an error. A
// panic in another goroutine ends the process, as usual. Bubbles may run concurrently, but cannot
// be nested. f must not call runtime.Goexit.
func Run(f func()) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("bubble: %v%s", p, blockedStacks())
		}
	}()

	var innerErr error

	// A zero T works as long as nothing is reported through it, so f does not get it.
	synctest.Test(&testing.T{}, func(*testing.T) {
		defer func() {
			if p := recover(); p != nil {
				innerErr = fmt.Errorf("bubble: panic: %v\n%s", p, debug.Stack())
			}
		}()
		f()
	})
	return innerErr
}

// blockedStacks returns the stacks of the goroutines that are blocked in bubbles.
func blockedStacks() string {
	all := make([]byte, 1<<20)
	var out strings.Builder
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if head, _, _ := strings.Cut(stack, "\n"); strings.Contains(head, "synctest bubble") {
			out.WriteString("\n\n" + stack)
		}
	}
	return out.String()
}
