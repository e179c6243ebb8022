//go:build amd64 || arm64

package tracer

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
)

const roleVariable = "CARTWHEEL_TRACER_TEST"

// TestMain lets the test binary be the server, or the store that it traces.
func TestMain(m *testing.M) {
	switch dir := os.Getenv(roleVariable); dir {
	case "":
		m.Run()
	case "server":
		_ = Serve(context.Background(), os.Stdin, os.Stdout)
	default:
		runStore(dir)
	}
}

// runStore answers each line with the result of saving a file, or of another command.
func runStore(dir string) {
	_ = unix.Prctl(unix.PR_SET_PTRACER, unix.PR_SET_PTRACER_ANY, 0, 0, 0) // for Yama
	fmt.Println("ready")
	var busy sync.WaitGroup
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if fileCalls[lines.Text()] != nil {
			fmt.Println(callOnLog(lines.Text(), dir))
			continue
		}
		switch lines.Text() {
		case "save":
			busy.Go(func() { fmt.Println(save(dir)) })
		case "load":
			_, err := os.ReadFile(filepath.Join(dir, "state"))
			fmt.Println(err)
		case "poll":
			busy.Go(func() { pollWithoutHandlers(-1) })
		case "poll often":
			busy.Go(func() { pollWithoutHandlers(1) })
		case "segfault":
			busy.Go(segfault)
		case "spin":
			for range 4 {
				busy.Go(func() {
					for {
						fileClass("wal")
					}
				})
			}
			fmt.Println("spinning")
		default:
			fmt.Println("alive")
		}
	}
}

//go:noinline
func save(dir string) error {
	f, err := os.Create(filepath.Join(dir, "state-17.tmp"))
	if err != nil {
		return err
	}
	_, err = f.WriteString("x")
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), filepath.Join(dir, "state"))
}

type child struct {
	*exec.Cmd
	in  io.WriteCloser
	out *bufio.Scanner
}

func startChild(t *testing.T, role string, attr *syscall.SysProcAttr) child {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env, cmd.Stderr = append(os.Environ(), roleVariable+"="+role), os.Stderr
	cmd.SysProcAttr, cmd.Dir = attr, t.TempDir() // for a core dump
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil && attr != nil {
		t.Skip("SKIPPED: no user namespaces here:", err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait()
	})
	return child{cmd, in, bufio.NewScanner(out)}
}

func (c child) send(line string) { fmt.Fprintln(c.in, line) }

func (c child) receive() string {
	c.out.Scan()
	return c.out.Text()
}

func (c child) call(line string) string {
	c.send(line)
	return c.receive()
}

type tracedStore struct {
	*testing.T
	store, server child
	dir           string
}

func startTraced(t *testing.T) tracedStore { return startTracedWith(t, nil) }

func startTracedWith(t *testing.T, attr *syscall.SysProcAttr) tracedStore {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := tracedStore{t, startChild(t, dir, attr), startChild(t, "server", nil), dir}
	s.store.receive()
	return s
}

func (s tracedStore) request(q Request) (r Reply) {
	s.Helper()
	q.Root, q.Dir = s.store.Process.Pid, s.dir
	line, _ := json.Marshal(q)
	if err := json.Unmarshal([]byte(s.server.call(string(line))), &r); err != nil {
		s.Fatal(err)
	}
	if strings.Contains(r.Error, unix.EPERM.Error()) && os.Getenv("CI") == "" {
		s.Skip("SKIPPED: processes may not be traced here")
	} else if r.Error != "" {
		s.Fatalf("the tracer replied with the error %q, want none", r.Error)
	}
	return r
}

// awaitHeldThread polls until a thread is held. The children's time limit ends the wait.
func (s tracedStore) awaitHeldThread() Reply {
	s.Helper()
	for {
		if r := s.request(Request{Op: Poll}); r.Held {
			return r
		}
	}
}

func (s tracedStore) expect(got, want string) {
	s.Helper()
	if !strings.Contains(got, want) {
		s.Fatalf("got %q, want %q", got, want)
	}
}

func (s tracedStore) expectDetached() {
	s.Helper()
	for _, tid := range procfs.ListIDs(procfs.Path(s.store.Process.Pid, "task")) {
		if by := procfs.StatusField(tid, "TracerPid"); by != "0" && by != "" {
			s.Fatalf("thread %d is traced by %s", tid, by)
		}
	}
}

func TestDiskFaultsHitPlainCallsOnDataFilesOnly(t *testing.T) {
	s := startTraced(t)
	s.expect(s.store.call("save"), "<nil>")
	for _, c := range []struct {
		fault         harness.DiskFault
		command, want string
	}{
		{harness.DiskFault{Full: true}, "save", "state-17.tmp: no space left"},
		{harness.DiskFault{ReadOnly: true}, "save", "read-only file system"},
		{harness.DiskFault{WriteErrors: 1}, "save", "write " + s.dir},
		{harness.DiskFault{ReadErrors: 1}, "load", "state: input/output error"},
		{harness.DiskFault{Slow: 50 * time.Millisecond}, "save", "<nil>"},
	} {
		s.request(Request{Op: InjectDiskFault, Disk: c.fault})
		began := time.Now()
		s.expect(s.store.call(c.command), c.want) // through pipes, which must go on working
		if took := time.Since(began); took < 2*c.fault.Slow {
			t.Errorf("a write and a sync took %v", took)
		}
		if s.request(Request{Op: Heal}).Hits == 0 {
			t.Errorf("%+v has hit nothing", c.fault)
		}
		s.expectDetached()
		s.expect(s.store.call(c.command), "<nil>")
	}
}

func TestThreadIsHeldAtEachCallWhileOthersRun(t *testing.T) {
	s := startTraced(t)
	var tried []string
	for _, want := range []string{
		"before creating", "after creating", "before writing", "after writing",
		"before syncing", "after syncing", "before renaming", "after renaming",
	} {
		_ = os.Remove(filepath.Join(s.dir, "state"))
		p := harness.Point{
			After: strings.HasPrefix(want, "after"), File: "state-*.tmp",
			Call: []string{"create", "write", "sync", "rename"}[len(tried)/2],
		}

		s.request(Request{Op: HoldAtPoint, Point: p})
		s.store.send("save")
		r := s.awaitHeldThread()
		s.expect(r.Reached.String(), want+" state-*.tmp")
		if tried = append(tried, r.Reached.String()); !slices.Equal(r.Passed, tried) {
			t.Errorf("passed %q, want %q", r.Passed, tried)
		}
		if _, err := os.Stat(filepath.Join(s.dir, "state")); (err == nil) != (len(tried) == 8) {
			t.Errorf("%s: the new name: %v; want it to exist only at the eighth point", want, err)
		}

		s.expect(s.store.call("ping"), "alive")
		s.request(Request{Op: Release})
		s.expect(s.store.receive(), "<nil>")
	}
}

func TestAnyPointPassesOverThoseToSkip(t *testing.T) {
	s := startTraced(t)
	s.request(Request{
		Op: HoldAtPoint, Point: harness.Point{Call: harness.AnyPoint},
		Skip: []string{"before creating state-*.tmp"},
	})
	s.store.send("save")
	s.expect(s.awaitHeldThread().Reached.String(), "after creating")
}

const thisPackage = "cartwheel/nemesis/inject/tracer."

func TestThreadIsHeldAtAFunctionAndGoesOnUnharmed(t *testing.T) {
	s := startTraced(t)
	s.request(Request{Op: HoldAtPoint, Point: harness.Point{Function: thisPackage + "save"}})
	s.store.send("save")
	s.awaitHeldThread()
	if files, _ := os.ReadDir(s.dir); len(files) > 0 {
		t.Errorf("the function has run: %v", files)
	}
	s.expect(s.store.call("ping"), "alive")
	s.request(Request{Op: Release})
	s.expect(s.store.receive(), "<nil>")
	s.expectDetached()
}

// Several threads reach a breakpoint at about the time when it is removed.
func TestReleasingBreakpointsNeverKillsTheStore(t *testing.T) {
	s := startTraced(t)
	s.store.call("spin")
	for i := range 20 {
		s.request(Request{Op: HoldAtPoint, Point: harness.Point{Function: thisPackage + "fileClass"}})
		if i%2 == 0 {
			s.awaitHeldThread()
		}
		s.request(Request{Op: Release})
	}
	s.expect(s.store.call("ping"), "alive")
}

func TestDyingHarnessLeavesNoBreakpointAndNoStoppedThread(t *testing.T) {
	for _, held := range []bool{false, true} {
		s := startTraced(t)
		s.request(Request{Op: HoldAtPoint, Point: harness.Point{Function: thisPackage + "save"}})
		if held {
			s.store.send("save")
			s.awaitHeldThread()
		}
		_ = s.server.in.Close()
		_ = s.server.Wait()
		if s.expectDetached(); held {
			s.expect(s.store.receive(), "<nil>")
		}
		s.expect(s.store.call("save"), "<nil>")
	}
}

func TestOnlyTheProjectsOwnFunctionsAreChosen(t *testing.T) {
	names := []string{
		"main.run", "runtime.mallocgc", "net/http.Get", "google.golang.org/grpc.Dial",
		"github.com/a/db/wal.Save", "github.com/a/raft.Step", "github.com/ab/log.Print",
	}
	for module, want := range map[string]int{"github.com/a/db/v2": 3, "": 4} {
		var all []function
		for _, name := range names {
			all = append(all, function{name: name})
		}
		if got := projectFunctions(all, module); len(got) != want {
			t.Errorf("module %q: got %v; want %d functions", module, got, want)
		}
	}
}

// awaitCall polls until a thread of the store is in a system call.
func (s tracedStore) awaitCall(number int) {
	s.Helper()
	for !slices.ContainsFunc(procfs.ListIDs(procfs.Path(s.store.Process.Pid, "task")), func(tid int) bool {
		call, _ := os.ReadFile(procfs.Path(tid, "syscall"))
		return strings.HasPrefix(string(call), fmt.Sprint(number, " "))
	}) {
		s.request(Request{Op: Poll}) // fails after the children's time limit
	}
}

func TestHeldCallsWaitForTheirReleaseAndNotForATime(t *testing.T) {
	for call, slow := range map[int]time.Duration{unix.SYS_FSYNC: 0, unix.SYS_WRITE: 1} {
		s := startTraced(t)
		s.request(Request{Op: HoldSyncs})
		s.request(Request{Op: InjectDiskFault, Disk: harness.DiskFault{Slow: slow}})
		s.store.send("save")
		for range 20 {
			s.awaitCall(call)
			s.expect(s.store.call("ping"), "alive")
		}
		s.request(Request{Op: ReleaseSyncs})
		s.expect(s.store.receive(), "<nil>")
	}
}

func TestAimNamesAMissingFunction(t *testing.T) {
	s := startTraced(t)
	s.request(Request{Op: HoldAtPoint, Point: harness.Point{Function: "_ZN7generic4main17hda433ebcb978b772E"}})

	if got := s.request(Request{Op: Poll}).MissingFunction; got != "generic::main" {
		t.Errorf("got %q, want generic::main", got)
	}
	s.request(Request{Op: Release})
}

// The symbols of Rust are those of harness/checker/crash/testdata/programs/generic.rs.
func TestFindMatchesTheSymbolsOfOtherBuilds(t *testing.T) {
	const get = "_ZN7generic18Store$LT$T$C$U$GT$3get17h"
	const repair = "_RNvMNtCsdjWSHz6dZOB_7generic11replicationINtB4_5StoreNtB4_4DiskINtNtCslNYArtu3iFV_5alloc" +
		"3vec3VecFEhEE6repairB4_"
	program := symbols{functions: []function{
		{get + "05fd289d0d7017f9E", 1}, {get + "b6252318b0cc3f54E", 2}, {repair, 3}, {"flush.llvm.4711", 4},
	}}

	for symbol, want := range map[string][]uint64{
		get + "b6252318b0cc3f54E":                  {2},
		get + "0123456789abcdefE.llvm.12":          {1, 2},
		strings.Replace(repair, "djWS", "abcd", 1): {3},
		"flush.llvm.815":                           {4},
		"_ZN7generic4main17hda433ebcb978b772E":     nil,

		"_ZN7generic11replication45_$LT$impl$u20$generic..Store$LT$T$C$U$GT$$GT$6repair17hfe07d321e2103b27E": {3},
	} {
		var got []uint64
		for _, f := range program.find(symbol) {
			got = append(got, f.address)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got the addresses %v, want %v", symbol, got, want)
		}
	}
}
