package docker

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/testmark"
)

// TestHelperAttachesAndWaits is not a test. It is the child process that the next test kills. It
// blocks a link, pauses one node, kills another, and waits.
func TestHelperAttachesAndWaits(t *testing.T) {
	at := os.Getenv("CARTWHEEL_TEST_GUESTS")
	if at == "" {
		t.Skip("runs as a child of TestCleanRestoresAttachedNodesAfterRunIsKilled")
	}
	ctx := t.Context()
	a, err := Attach(ctx, Attachment{Run: runName(t), At: []string{at}, Logger: logger(t)})
	mustSucceed(t, err)
	links := []harness.Link{{From: "n2", To: "n1"}, {From: "n1", To: "n2"}}
	mustSucceed(t, a.Start(ctx), a.Cut(ctx, "f1", links), a.Pause(ctx, "n2"), a.Kill(ctx, "n3"))
	fmt.Println("faults are injected")
	_, _ = io.Copy(io.Discard, os.Stdin) // until killed
	runtime.KeepAlive(a)                 // or the garbage collector would close the file of its lease
}

// A containerState is the state of a container that a run must restore.
type containerState struct {
	id, state, rules string
	restarts         int
	policy           container.RestartPolicy
}

// containerStates returns the state and firewall rules of containers. A sidecar reads the rules,
// after it has run the script in first.
func (f attachFixture) containerStates(names []string, first string) map[string]containerState {
	f.Helper()
	f.factory.opts.Run = f.name
	found := make([]containerState, len(names))
	err := forEachConcurrently(names, func(name string) error {
		c, err := f.factory.cli.ContainerInspect(f.Context(), name)
		if err != nil {
			return err
		}

		on := container.NetworkMode("container:" + c.ID)
		beside, err := f.factory.startSidecar(f.Context(), harness.NodeID(name), "beside", f.factory.toolboxSpec(on))
		if err != nil {
			return err
		}
		defer f.factory.removeContainer(f.Context(), beside)

		rules, err := execInContainer(f.Context(), f.factory.cli, beside, "", "bash", "-c", first+`
			for f in iptables ip6tables; do $f-nft-save; done |
				grep -E "^(-A|:[^ ]* -)" | grep -v DOCKER_; true`)
		found[slices.Index(names, name)] = containerState{
			id: c.ID, state: c.State.Status, rules: rules,
			restarts: c.RestartCount, policy: c.HostConfig.RestartPolicy,
		}
		return err
	})
	if err != nil {
		f.Fatal(err)
	}

	all := map[string]containerState{}
	for i, name := range names {
		all[name] = found[i]
	}
	return all
}

func TestCleanRestoresAttachedNodesAfterRunIsKilled(t *testing.T) {
	testmark.Slow(t)
	f := newAttachFixture(t)
	var err error
	if f.factory.hostImage, err = HostImage(t.Context(), "", logger(t)); err != nil {
		t.Fatal(err)
	}
	names := f.startContainers(4, func(i int, s *containerSpec) {
		quietContainers(i, s)
		s.host.RestartPolicy = container.RestartPolicy{Name: container.RestartPolicyAlways}
		s.config.Labels = map[string]string{labelProject: f.name, labelService: fmt.Sprint("db", i)}
	})
	// The containers already have rules in a chain of their owner's.
	before := f.containerStates(names, `iptables-nft -N MINE
		iptables-nft -A MINE -s 192.0.2.9 -j DROP
		iptables-nft -I INPUT -j MINE`)

	child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^TestHelperAttachesAndWaits$")
	child.Env = append(os.Environ(), "CARTWHEEL_TEST_GUESTS="+f.name) // a compose project
	if _, err := child.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	k := startCommand(t, child)
	k.awaitOutput(t, "faults are injected")
	if done, err := Clean(t.Context(), Scope{}); err != nil || done.Released > 0 {
		t.Errorf("Clean restored the nodes of a live run: %+v, %v", done, err)
	}
	struck := fmt.Sprint(f.states(names))
	if struck != "[running paused exited running]" {
		t.Errorf("nodes are %s, want [running paused exited running]", struck)
	}
	k.kill(t)
	// Stop the sidecar of the partitioned node as well. Also freeze a node with SIGSTOP, as a run
	// does if the engine cannot pause.
	c, err := f.factory.cli.ContainerInspect(t.Context(), names[0])
	if err != nil {
		t.Fatal(err)
	}
	mustSucceed(t, f.factory.cli.ContainerKill(t.Context(), sidecarName(c.ID), "KILL"),
		f.factory.cli.ContainerKill(t.Context(), names[3], "STOP"))

	done, err := Clean(t.Context(), Scope{})
	if err != nil || done.Released != 4 {
		t.Errorf("got %+v, %v, want 4 nodes restored", done, err)
	}
	if _, err := f.factory.cli.ContainerInspect(t.Context(), sidecarName(c.ID)); err == nil {
		t.Error("a sidecar is still there")
	}
	if stopped, err := stoppedBySignal(t.Context(), f.factory.cli, names[3]); stopped || err != nil {
		t.Errorf("%s is stopped: %v, %v; want false", names[3], stopped, err)
	}
	for name, now := range f.containerStates(names, "") {
		if name == names[2] && !strings.Contains(now.rules, "-A ") {
			now.rules = before[name].rules // a restart created a new, empty network namespace
		}
		if now != before[name] {
			t.Errorf("%s was %+v and is %+v, want the same", name, before[name], now)
		}
	}
}

func (f attachFixture) states(names []string) (all []string) {
	f.Helper()
	for _, name := range names {
		c, err := f.factory.cli.ContainerInspect(f.Context(), name)
		if err != nil {
			f.Fatal(err)
		}
		all = append(all, c.State.Status)
	}
	return all
}
