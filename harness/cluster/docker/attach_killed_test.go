package docker

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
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
	do(t, err)
	links := []harness.Link{{From: "n2", To: "n1"}, {From: "n1", To: "n2"}}
	do(t, a.Start(ctx), a.Cut(ctx, "f1", links), a.Pause(ctx, "n2"), a.Kill(ctx, "n3"))
	fmt.Println("faults are injected")
	_, _ = io.Copy(io.Discard, os.Stdin) // until killed
}

// A condition is the state of a container that a run must restore.
type condition struct {
	id, state, rules string
	restarts         int
	policy           container.RestartPolicy
}

// conditions returns the state and firewall rules of containers. A sidecar reads the rules, after
// it has run the script in first.
func (l landlord) conditions(names []string, first string) map[string]condition {
	l.Helper()
	l.plan.opts.Run = l.name
	found := make([]condition, len(names))
	err := each(names, func(name string) error {
		c, err := l.plan.cli.ContainerInspect(l.Context(), name)
		if err != nil {
			return err
		}
		on := container.NetworkMode("container:" + c.ID)
		beside, err := l.plan.startAside(l.Context(), harness.NodeID(name), "beside",
			l.plan.toolbox(on))
		if err != nil {
			return err
		}
		defer discard(l.Context(), l.plan.cli, beside)
		rules, err := execute(l.Context(), l.plan.cli, beside, "", "bash", "-c", first+`
			for f in iptables ip6tables; do $f-nft-save; done |
				grep -E "^(-A|:[^ ]* -)" | grep -v DOCKER_; true`)
		found[slices.Index(names, name)] = condition{
			id: c.ID, state: c.State.Status, rules: rules,
			restarts: c.RestartCount, policy: c.HostConfig.RestartPolicy,
		}
		return err
	})
	if err != nil {
		l.Fatal(err)
	}
	all := map[string]condition{}
	for i, name := range names {
		all[name] = found[i]
	}
	return all
}

func TestCleanRestoresAttachedNodesAfterRunIsKilled(t *testing.T) {
	l := newLandlord(t)
	var err error
	if l.plan.hostImage, err = HostImage(t.Context(), "", logger(t)); err != nil {
		t.Fatal(err)
	}
	names := l.runs(4, func(i int, r *recipe) {
		quiet(i, r)
		r.host.RestartPolicy = container.RestartPolicy{Name: container.RestartPolicyAlways}
		r.config.Labels = map[string]string{labelProject: l.name, labelService: fmt.Sprint("db", i)}
	})
	// The containers already have rules in a chain of their owner's.
	before := l.conditions(names, `iptables-nft -N MINE
		iptables-nft -A MINE -s 192.0.2.9 -j DROP
		iptables-nft -I INPUT -j MINE`)

	child := exec.CommandContext(t.Context(), os.Args[0], "-test.v",
		"-test.run=^TestHelperAttachesAndWaits$")
	child.Env = append(os.Environ(), "CARTWHEEL_TEST_GUESTS="+l.name) // a compose project
	if _, err := child.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	v := began(t, child)
	v.await(t, "faults are injected")
	if done, err := Clean(t.Context(), Stale); err != nil || done.Released > 0 {
		t.Errorf("Clean restored the nodes of a live run: %+v, %v", done, err)
	}
	struck := fmt.Sprint(l.states(names))
	if struck != "[running paused exited running]" {
		t.Errorf("nodes are %s", struck)
	}
	v.kill(t)
	// Stop the sidecar of the partitioned node as well. Also freeze a node with SIGSTOP, as a run
	// does if the engine cannot pause.
	c, err := l.plan.cli.ContainerInspect(t.Context(), names[0])
	if err != nil {
		t.Fatal(err)
	}
	do(t, l.plan.cli.ContainerKill(t.Context(), sidecarName(c.ID), "KILL"),
		l.plan.cli.ContainerKill(t.Context(), names[3], "STOP"))

	done, err := Clean(t.Context(), Stale)
	if err != nil || done.Released != 4 {
		t.Errorf("got %+v, %v, want 4 nodes restored", done, err)
	}
	if _, err := l.plan.cli.ContainerInspect(t.Context(), sidecarName(c.ID)); err == nil {
		t.Error("a sidecar is still there")
	}
	if stopped, err := stoppedBySignal(t.Context(), l.plan.cli, names[3]); stopped || err != nil {
		t.Errorf("%s is stopped: %v, %v", names[3], stopped, err)
	}
	for name, now := range l.conditions(names, "") {
		if name == names[2] && !strings.Contains(now.rules, "-A ") {
			now.rules = before[name].rules // a restart created a new, empty network namespace
		}
		if now != before[name] {
			t.Errorf("%s was %+v and is %+v", name, before[name], now)
		}
	}
}

func (l landlord) states(names []string) (all []string) {
	l.Helper()
	for _, name := range names {
		c, err := l.plan.cli.ContainerInspect(l.Context(), name)
		if err != nil {
			l.Fatal(err)
		}
		all = append(all, c.State.Status)
	}
	return all
}
