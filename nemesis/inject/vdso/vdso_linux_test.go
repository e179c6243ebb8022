//go:build amd64 || arm64

package vdso

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis/inject/procfs"
)

// TestMain also runs the test binary as the child processes that the tests skew.
func TestMain(m *testing.M) {
	switch os.Args[len(os.Args)-1] {
	case "busy":
		for range 3 {
			go func() {
				for start := time.Now(); time.Since(start) >= 0; {
					time.Sleep(time.Microsecond)
				}
				panic("the monotonic clock went back")
			}()
		}
		fallthrough
	case "witness":
		_ = ServeClockProbe(os.Stdin, os.Stdout)
	case "futex", "sleep":
		_ = ServeClockProbe(waiter{os.Args[len(os.Args)-1]}, os.Stdout)
	default:
		m.Run()
	}
}

// A waiter is a reader that delays each line until an absolute wall-clock deadline, as C programs
// do.
type waiter struct{ call string }

func (w waiter) Read(p []byte) (n int, err error) {
	if n, err = os.Stdin.Read(p); err != nil {
		return n, err
	}

	deadline := unix.NsecToTimespec(time.Now().Add(200 * time.Millisecond).UnixNano())
	for word := new(uint32); ; {
		var errno error
		if w.call == "sleep" {
			errno = unix.ClockNanosleep(unix.CLOCK_REALTIME, unix.TIMER_ABSTIME, &deadline, nil)
		} else {
			_, _, errno = unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(word)), 9|128|256, 0,
				uintptr(unsafe.Pointer(&deadline)), 0, 0xffffffff)
		}
		if errno == nil || errno == unix.ETIMEDOUT {
			return n, nil
		}
	}
}

func child(t *testing.T, role string) *clockProbeProcess {
	t.Helper()
	w, err := startClockProbe([]string{os.Args[0], role})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = w.cmd.Process.Kill()
		w.close()
	})
	return w
}

// A fixture skews children of the test, and no other process.
type fixture struct {
	*testing.T
	*skewServer
}

func newFixture(t *testing.T) fixture {
	im, err := readOwnImage()
	if err != nil {
		t.Skip("SKIPPED:", err)
	}
	f := fixture{t, newSkewServer(im, "", child(t, "witness"))}
	if err := procfs.RunOnOwnThread(func() error { return seizeThread(f.clockProbe.cmd.Process.Pid) }); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal(err)
		}
		t.Skip("SKIPPED: a process may not trace its child here:", err)
	}
	return f
}

// set applies a skew to a process, and returns the offset that the server's witness measures.
func (f fixture) set(pid int, s harness.Skew, age time.Duration) time.Duration {
	f.Helper()
	f.setRequest(Request{Skew: s, ID: f.request.ID + 1, Age: age, Roots: []int{pid}})
	f.preexistingPIDs = procfs.ListIDs("/proc")
	reply := f.handleRequest(f.request)
	if reply.Error != "" {
		f.Fatalf("the server replied with the error %q, want none", reply.Error)
	}
	return reply.Offset
}

func (f fixture) pristine(pid int) bool {
	p, err := openProcess(pid, len(f.wantedVDSO))
	if err != nil {
		f.Fatal(err)
	}
	defer p.close()
	return bytes.Equal(p.vdso, f.image.original)
}

func TestStubsComputeTheSkew(t *testing.T) {
	f, node, other := newFixture(t), child(t, "busy"), child(t, "witness")
	const year = 365 * 24 * time.Hour
	for _, c := range []struct {
		skew harness.Skew
		age  time.Duration
	}{
		{harness.Skew{Offset: 90*time.Second + 750*time.Millisecond}, 0},
		{harness.Skew{Offset: -30 * year}, 0},
		{harness.Skew{Drift: 0.5}, time.Hour},
		{harness.Skew{Drift: -1}, time.Hour},
		{harness.Skew{Offset: -time.Hour, Drift: 1000}, time.Hour},
		{harness.Skew{Offset: time.Minute, Strobe: time.Hour}, 2 * time.Hour},
		{harness.Skew{Offset: time.Minute, Strobe: time.Hour}, 3 * time.Hour},
		{harness.Skew{}, 0},
	} {
		measured := f.set(node.cmd.Process.Pid, c.skew, c.age)
		got, err := node.measureOffset()
		first, last := c.skew.At(c.age), c.skew.At(time.Since(f.since))
		for _, got := range []time.Duration{measured, got} {
			if err != nil || got < min(first, last)-2*time.Millisecond ||
				got > max(first, last)+2*time.Millisecond {
				t.Errorf("%+v: off by %v, %v; want %v to %v", c.skew, got, err, first, last)
			}
		}
		if !f.pristine(other.cmd.Process.Pid) {
			t.Errorf("%+v: an unrelated process was patched", c.skew)
		}
	}

	if !f.pristine(f.clockProbe.cmd.Process.Pid) {
		t.Error("a healed process does not have its original vDSO")
	}
}

func TestLibcTimeFunctionsAreSkewed(t *testing.T) {
	f, start := newFixture(t), time.Now().Unix()
	bash := func(read string) []string {
		return []string{"/bin/bash", "-c", fmt.Sprintf("while read; do %s; echo $(((${t%%[.,]*} - %d) * 10**9)); done",
			read, start)}
	}

	python := func(call string) []string {
		return []string{"/usr/bin/python3", "-Iuc", fmt.Sprintf("import ctypes,sys\n"+
			"c,t=ctypes.CDLL(None),(ctypes.c_long*2)()\n"+
			"for _ in sys.stdin: print((%s-%d)*10**9)", call, start)}
	}

	for _, command := range [][]string{
		bash("printf -v t '%(%s)T' -1"), bash("t=$EPOCHREALTIME"), // time, gettimeofday
		python("c.time(t)*0+t[0]"), python("c.gettimeofday(None,t)+c.clock_gettime(5,t)+t[0]"),
	} {
		if _, err := exec.LookPath(command[0]); err != nil {
			t.Log("SKIPPED:", err)
			continue
		}
		node, err := startClockProbe(command)
		if err != nil {
			t.Fatal(err)
		}
		f.set(node.cmd.Process.Pid, harness.Skew{Offset: -24 * time.Hour}, 0)
		if got, err := node.measureOffset(); err != nil || got.Round(time.Hour) != -24*time.Hour {
			t.Errorf("%s: off by %v, %v; want -24h", command, got, err)
		}
		node.close()
	}
}

func TestStoppedProcessIsPatchedAndStaysStopped(t *testing.T) {
	f, node := newFixture(t), child(t, "witness")
	pid := node.cmd.Process.Pid
	_ = node.cmd.Process.Signal(unix.SIGSTOP)
	stopped := func() {
		for limit := time.Now().Add(time.Minute); !strings.HasPrefix(procfs.StatusField(pid, "State"), "T"); {
			if time.Sleep(time.Millisecond); time.Now().After(limit) {
				t.Fatalf("its state is %s", procfs.StatusField(pid, "State"))
			}
		}
	}

	stopped()
	f.set(pid, harness.Skew{Offset: time.Hour}, 0)
	stopped()
	_ = node.cmd.Process.Signal(unix.SIGCONT)
	if got, err := node.measureOffset(); err != nil || got.Round(time.Minute) != time.Hour {
		t.Errorf("off by %v, %v; want 1h", got, err)
	}
}

// These waits of 200 ms would take a day if the server did not end them.
func TestWaitsForAbsoluteDeadlinesEnd(t *testing.T) {
	testmark.Slow(t)
	for _, call := range []string{"futex", "sleep"} {
		for _, healed := range []bool{false, true} {
			f, node := newFixture(t), child(t, call)
			pid := node.cmd.Process.Pid
			f.set(pid, harness.Skew{Offset: 24 * time.Hour}, 0)
			ended := make(chan error, 1)
			go func() {
				_, err := node.measureOffset()
				ended <- err
			}()

			limit := time.Now().Add(time.Minute)
			for len(f.waits) == 0 && time.Now().Before(limit) {
				time.Sleep(time.Millisecond)
				f.waits.recordWaits([]int{pid}, 24*time.Hour, time.Time{})
			}
			if clear(f.waits); healed {
				f.set(pid, harness.Skew{}, 0)
			}

			for len(ended) == 0 && time.Now().Before(limit) {
				f.patchNewAndExpireWaits(time.Now())
				time.Sleep(scanInterval)
			}
			if len(ended) == 0 || <-ended != nil {
				t.Errorf("%s, healed %v: the wait did not end", call, healed)
			}
		}
	}
}

func TestUnknownVDSOIsRefused(t *testing.T) {
	im := newFixture(t).image
	if im.matches(bytes.Repeat([]byte{1}, len(im.original))) {
		t.Error("other bytes were taken for the vDSO")
	}
	if _, err := parseImage(im.original[:100]); err == nil {
		t.Error("a truncated vDSO was accepted")
	}
}
