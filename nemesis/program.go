package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/secret"
	"cartwheel/nemesis/schedule"
)

// ProgramKind is the kind of a [Program]'s faults. Their name is the program's path. It is not
// among [Kinds], because all its faults are supplied by the user.
const ProgramKind = "script"

// IsProgram reports whether a name in a list of nemeses is the path of a program.
func IsProgram(name string) bool { return strings.Contains(name, "/") }

// A Program injects faults by running a user's programs on this machine, one fault at a time. A
// program gets an action and the affected nodes as arguments. "start" injects the fault, "stop"
// heals it, and "verify" exits with 0 while it is active and with 1 otherwise.
type Program struct {
	// Programs maps each program's path to the nodes that its faults affect: "one", which is the
	// default, "minority", "majority", "all", a role, or a list such as "n1-n3".
	Programs map[string][]string
	Dir      string          // working directory, and base of relative paths; default: current
	Timing   schedule.Timing // fault durations and gaps

	verifyTimeoutOverride time.Duration // replaces programVerifyTimeout in tests
	started               sync.Map      // the call of each fault that needs "stop", by its id
	turn                  contextLock   // held while a fault is active
	registryHolder
	layout harness.Layout // set by Check
}

// Name returns the programs as a command line names them.
func (p *Program) Name() string {
	var names []string
	for _, path := range slices.Sorted(maps.Keys(p.Programs)) {
		names = append(names, Kind{Name: path}.flagValue(p.Programs[path]))
	}
	return strings.Join(names, ",")
}

func (p *Program) kinds() []string { return []string{ProgramKind} }

// kindFor returns a Kind whose faults are the ways to select nodes for a program.
func (p *Program) kindFor(path string, nodes []harness.NodeID) Kind {
	return Kind{
		Name:          path,
		IsSupportedBy: func(harness.Cluster) bool { return true },
		Faults: append(roleFaultMakers(), targetOne.faultMaker("one", nil),
			asOptIn("", targetMinority.faultMaker("minority", nil)),
			asOptIn("", targetMajority.faultMaker("majority", nil)), asOptIn("", targetAll.faultMaker("all", nil))),
	}.withFaults(explicitNodeMakers(p.Programs[path], nodes))
}

// Find returns an error unless all programs are executable files.
func (p *Program) Find() error {
	var errs []error
	for _, path := range slices.Sorted(maps.Keys(p.Programs)) {
		_, err := exec.LookPath(p.absolutePath(path))
		if errors.Is(err, os.ErrPermission) {
			err = errors.New("it is not executable: run chmod +x on it")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("nemesis %s: %w", path, err))
		}
	}
	return errors.Join(errs...)
}

func (p *Program) absolutePath(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	if absolute, err := filepath.Abs(filepath.Join(p.Dir, path)); err == nil {
		return absolute
	}
	return path
}

// Check requires executable programs, and nodes that they can reach.
func (p *Program) Check(c harness.Cluster) error {
	p.layout = harness.LayoutOf(c)
	if harness.Simulated(c.World()) {
		return fmt.Errorf("nemesis %s: a script cannot reach simulated nodes: use --cluster docker", p.Name())
	}
	errs := []error{p.Find()}
	for _, path := range slices.Sorted(maps.Keys(p.Programs)) {
		errs = append(errs, p.kindFor(path, c.Nodes()).checkSupported(c, p.Programs[path]))
	}
	return errors.Join(errs...)
}

// Plan schedules faults, one at a time.
func (p *Program) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	var makers []schedule.Maker
	for _, path := range slices.Sorted(maps.Keys(p.Programs)) {
		for _, m := range p.kindFor(path, nodes).forLayout(p.layout).selectMakers(p.Programs[path]) {
			m.Kind, m.Name = ProgramKind, path
			makers = append(makers, m)
		}
	}
	return schedule.Draw(r, nodes, span, p.Timing, makers)
}

// Inject runs "start". It verifies that the fault was not active before and is active afterwards,
// so a program that always exits with 0 verifies nothing.
func (p *Program) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e := evidenceRecorder{&harness.Evidence{}, now}
	if _, named := p.Programs[f.Name]; !named { // a schedule alone must not run programs
		return *e.Evidence, fmt.Errorf("the script %s is not named by --nemesis", f.Name)
	}
	if err := p.turn.acquireAfterPreviousFault(ctx, e, f); err != nil {
		return *e.Evidence, err
	}

	state, err := os.MkdirTemp("", "cartwheel-script-")
	if err != nil {
		p.turn.release()
		return *e.Evidence, err
	}

	call := &programCall{Program: p, state: state, cluster: c, fault: f}
	p.started.Store(f.ID, call)
	err = p.registry().injectCustom(ctx, e, f, call)
	return *e.Evidence, err
}

// Heal runs "stop", even if "start" failed. It verifies that the fault was still active before,
// unless a kill may have ended it, and that it is gone afterwards.
func (p *Program) Heal(
	ctx context.Context, _ harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	stored, _ := p.started.LoadAndDelete(f.ID)
	call, started := stored.(*programCall)
	if !started {
		return nil
	}
	defer p.turn.release()
	err := p.registry().healCustom(ctx, evidenceRecorder{e, now}, f, call)
	return errors.Join(err, os.RemoveAll(call.state))
}

// A programCall runs the program of one fault.
type programCall struct {
	*Program
	state   string
	cluster harness.Cluster
	fault   harness.Fault
}

const (
	scriptTimeout         = 30 * time.Second // of one call
	scriptOutputTailBytes = 1 << 10          // bytes of trailing output quoted in an error
	scriptOutputReadBytes = 64 << 10         // bytes of trailing output searched for secrets
	programVerifyTimeout  = 5 * time.Second  // for the effect of "start" or "stop" to show
)

// expectActive runs "verify" and records its result. If that differs from want, it retries briefly
// and then records a problem.
func (p programCall) expectActive(ctx context.Context, e evidenceRecorder, when string, want bool) {
	status, output, err := p.runProgram(ctx, "verify")
	for end := time.Now().Add(cmp.Or(p.verifyTimeoutOverride, programVerifyTimeout)); err == nil && status <= 1 &&
		(status == 0) != want && when != phaseBefore && time.Now().Before(end) && ctxtime.Sleep(ctx, retryInterval); {
		status, output, err = p.runProgram(ctx, "verify")
	}

	name := p.fault.Name
	switch {
	case err != nil:
		e.addProblem("%s: %s verify: %v", when, name, err)
		return
	case status > 1:
		e.addProblem("%s: %s verify: exit status %d, not 0 or 1%s", when, name, status, output)
		return
	case want && status != 0:
		e.addProblem("%s: %s verify says that the fault is not active%s", when, name, output)
	case !want && status == 0:
		e.addProblem("%s: %s verify exits with 0, but must exit with 1 without the fault%s", when, name, output)
	}
	e.addProbe(when, name+" active", want, status == 0)
}

func (p programCall) start(ctx context.Context) error { return p.runAction(ctx, "start") }
func (p programCall) stop(ctx context.Context) error  { return p.runAction(ctx, "stop") }

// runAction runs "start" or "stop".
func (p programCall) runAction(ctx context.Context, action string) error {
	status, output, err := p.runProgram(ctx, action)
	if err == nil && status != 0 {
		err = fmt.Errorf("exit status %d%s", status, output)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", p.fault.Name, action, err)
	}
	return nil
}

// runProgram runs the program. It returns the exit status, and the end of the output formatted as
// the suffix of an error message.
func (p programCall) runProgram(ctx context.Context, action string) (status int, tail string, err error) {
	// Use a file: closing a pipe would kill the processes that "start" leaves in the background.
	log, err := os.CreateTemp("", "cartwheel-script-")
	if err != nil {
		return 0, "", err
	}
	defer func() { err = errors.Join(err, log.Close(), os.Remove(log.Name())) }()

	ctx, cancel := context.WithTimeoutCause(ctx, scriptTimeout, fmt.Errorf("it did not exit within %v", scriptTimeout))
	defer cancel()

	cmd := exec.CommandContext(ctx, p.absolutePath(p.fault.Name), action)
	for _, n := range p.fault.Nodes {
		cmd.Args = append(cmd.Args, string(n))
	}

	cmd.Dir, cmd.Stdout, cmd.Stderr = p.Dir, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that Ctrl-C does not leave a fault half done
	cmd.Env = append(cmd.Environ(), p.environment()...)
	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return 0, "", context.Cause(ctx)
	case errors.Is(err, os.ErrNotExist):
		return 0, "", fmt.Errorf("%w: check its #! line, which must not end with CRLF", err)
	case cmd.ProcessState == nil || !cmd.ProcessState.Exited():
		return 0, "", err
	}

	info, err := log.Stat()
	if err != nil {
		return 0, "", err
	}

	end := make([]byte, min(info.Size(), scriptOutputReadBytes))
	if _, err := log.ReadAt(end, info.Size()-int64(len(end))); err != nil {
		return 0, "", err
	}
	return cmd.ProcessState.ExitCode(), quoteScriptOutput(string(end)), nil
}

// quoteScriptOutput returns the last words of an output. The syntax of a secret needs whole lines,
// so it masks those first. The runner masks the secrets that it knows, so no word may be cut.
func quoteScriptOutput(output string) (tail string) {
	words := strings.Fields(strings.ToValidUTF8(secret.Set{}.Mask(output), ""))
	for _, word := range slices.Backward(words) {
		if len(tail)+len(word) > scriptOutputTailBytes {
			break
		}
		tail = " " + word + tail
	}
	if tail == "" {
		return ""
	}
	return ":" + tail
}

// environment tells the program where the affected nodes are. Lists are in the order of its
// arguments.
func (p programCall) environment() []string {
	var addresses, containers, cluster []string
	for _, n := range p.fault.Nodes {
		addresses = append(addresses, p.cluster.Address(n))
		if c, ok := p.cluster.(optional.ContainerNamer); ok {
			containers = append(containers, c.ContainerID(n))
		}
	}

	for _, n := range p.cluster.Nodes() {
		cluster = append(cluster, string(n)+"="+p.cluster.Address(n))
	}

	return []string{
		"CARTWHEEL_FAULT_STATE=" + p.state,
		"CARTWHEEL_FAULT_ADDRESSES=" + strings.Join(addresses, " "),
		"CARTWHEEL_FAULT_CONTAINERS=" + strings.Join(containers, " "),
		"CARTWHEEL_ALL_NODES=" + strings.Join(cluster, " "),
	}
}
