package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/go-connections/nat"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
)

// An attachFixture starts containers outside of any run, for tests to attach to. They run
// testdata/chatter as an unprivileged user, on their own network.
type attachFixture struct {
	*testing.T
	name    string // name of its network, and prefix of its containers' names
	factory *podFactory
}

func newAttachFixture(t *testing.T) attachFixture {
	t.Helper()
	needEngine(t)
	cli, err := connectEngine(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	f := attachFixture{t, "landlord-" + runName(t), &podFactory{cli: cli, labels: map[string]string{}}}
	f.factory.network, f.factory.subnet, err = createNetwork(t.Context(), cli, f.name, "", nil, netip.Prefix{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cli.NetworkRemove(context.Background(), f.factory.network); err != nil {
			t.Error(err)
		}
		_ = cli.Close()
	})
	return f
}

// startContainers starts containers that talk to each other, and returns their names.
func (f attachFixture) startContainers(count int, change func(i int, s *containerSpec)) (names []string) {
	f.Helper()
	image := chatterOptions(f.T, f.name).Image
	command := func(but int) []string {
		words := []string{fmt.Sprint(chatterPort)}
		for i := range count {
			if i != but {
				words = append(words, net.JoinHostPort(f.address(i).String(), words[0]))
			}
		}
		return words
	}

	recipes := make([]containerSpec, count)
	for i := range count {
		s := containerSpec{
			name: fmt.Sprintf("%s-%d", f.name, i+1),
			config: &container.Config{
				Image: image, User: storeUser, Cmd: command(i), Labels: map[string]string{},
				ExposedPorts: nat.PortSet{tcpPort(chatterPort): {}},
			},
			host: &container.HostConfig{NetworkMode: container.NetworkMode(f.factory.network)},
			net: &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{
				f.factory.network: {IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: f.address(i).String()}},
			}},
		}
		if change != nil {
			change(i, &s)
		}
		recipes[i], names = s, append(names, s.name)
	}

	f.Cleanup(func() {
		err := forEachConcurrently(names, func(name string) error {
			return ignoreNotFound(0, f.factory.cli.ContainerRemove(context.Background(), name,
				container.RemoveOptions{Force: true, RemoveVolumes: true}))
		})
		if err != nil {
			f.Error(err)
		}
	})

	err := forEachConcurrently(recipes, func(s containerSpec) error {
		_, err := f.factory.cli.ContainerCreate(f.Context(), s.config, s.host, s.net, nil, s.name)
		if err == nil {
			err = f.factory.startContainer(f.Context(), s.name)
		}
		return err
	})
	if err != nil {
		f.Fatal(err)
	}
	return names
}

func (f attachFixture) address(i int) netip.Addr { return hostAddress(f.factory.subnet, i) }

// attach attaches to containers without starting the cluster.
func (f attachFixture) attach(names ...string) *Attached {
	f.Helper()
	a, err := Attach(f.Context(), Attachment{Run: runName(f.T), At: names, Logger: logger(f.T)})
	if err != nil {
		f.Fatal(err)
	}
	return a
}

// attachAndStart attaches to containers and starts the cluster.
func (f attachFixture) attachAndStart(names ...string) *Attached {
	f.Helper()
	a := f.attach(names...)
	f.start(a)
	return a
}

func (f attachFixture) start(a *Attached) {
	f.Helper()
	if err := a.Start(f.Context()); err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() {
		if err := a.Stop(context.Background()); err != nil {
			f.Error(err)
		}
	})
}

// quietContainers configures containers that send nothing and have addresses assigned by the
// engine.
func quietContainers(_ int, s *containerSpec) {
	s.config.Cmd, s.net = s.config.Cmd[:1], nil
}

// The test runs outside a checkout, so the shaper must be built from the test binary's source
// tree.
func TestAttachedClusterConforms(t *testing.T) {
	testmark.Slow(t)

	t.Parallel()
	f := newAttachFixture(t)
	a := f.attach(f.startContainers(4, func(_ int, s *containerSpec) {
		// Neither a restart policy nor a custom stop signal may interfere with kills.
		s.host.RestartPolicy = container.RestartPolicy{Name: container.RestartPolicyAlways}
		s.config.StopSignal = "SIGINT"
	})...)
	clustertest.Run(t, func() harness.Cluster { return a })
	if got := a.Shapes(); !slices.Contains(got, harness.ShapeDelay) {
		t.Errorf("packets can be shaped by %v, want delay among them", got)
	}
	if left := leftoversOf(t, runName(t)); !left.isEmpty() {
		t.Errorf("left behind: %+v; want nothing", left)
	}
}

// mustSucceed fails the test at the first step that returned an error.
func mustSucceed(t *testing.T, steps ...error) {
	t.Helper()
	for i, err := range steps {
		if err != nil {
			t.Fatalf("step %d: %v", i+1, err)
		}
	}
}

// expectOpen checks that exactly the links in cut are blocked.
func expectOpen(t *testing.T, a *Attached, when string, cut ...harness.Link) {
	t.Helper()
	got, err := a.Probe(t.Context(), clustertest.AllLinks(a.Nodes()))
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	for l, open := range got {
		if open == slices.Contains(cut, l) {
			t.Errorf("%s: %s->%s is open: %v; want %v", when, l.From, l.To, open, !open)
		}
	}
}

// Two nodes restart with each other's addresses. Blocked links must follow the nodes, and clients
// must reach them at their new published ports.
func TestPartitionsFollowNodesThatSwapAddresses(t *testing.T) {
	testmark.Slow(t)
	t.Parallel()
	f := newAttachFixture(t)
	names := f.startContainers(3, func(i int, s *containerSpec) {
		quietContainers(i, s)
		s.host.PortBindings = nat.PortMap{tcpPort(chatterPort): {{HostIP: "127.0.0.1"}}}
	})

	a := f.attachAndStart(names...)
	ctx, cut := t.Context(), harness.Link{From: "n1", To: "n3"}
	back := harness.Link{From: "n2", To: "n1"}
	mustSucceed(t, a.Cut(ctx, "f1", []harness.Link{cut, back}))
	first, second := a.Inside("n1"), a.Inside("n2")
	mustSucceed(t, a.Kill(ctx, "n1"), a.Kill(ctx, "n2"))
	expectOpen(t, a, "while two are dead")

	for i, at := range []string{second, first} {
		host, _, _ := net.SplitHostPort(at)
		there := &network.EndpointSettings{IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: host}}
		mustSucceed(t, f.factory.cli.NetworkDisconnect(ctx, f.factory.network, names[i], true),
			f.factory.cli.NetworkConnect(ctx, f.factory.network, names[i], there))
	}

	mustSucceed(t, a.Restart(ctx, "n2"))
	expectOpen(t, a, "while one is dead")
	mustSucceed(t, a.Restart(ctx, "n1"))
	if a.Inside("n1") != second || a.Inside("n2") != first {
		t.Fatalf("n1 and n2 were at %s and %s, and are at %s and %s", first, second, a.Inside("n1"), a.Inside("n2"))
	}

	expectOpen(t, a, "after the swap", cut, back)
	for _, n := range a.Nodes() {
		if at := a.Address(n); !strings.HasPrefix(at, "127.0.0.1:") {
			t.Errorf("clients reach %s at %s, want a port of 127.0.0.1", n, at)
		}
		awaitResponse(t, a.Address(n))
	}

	request := harness.Link{From: harness.Clients, To: "n1"}
	mustSucceed(t, a.Cut(ctx, "f2", []harness.Link{request}))
	if mustProbe(t, a, request)[request] {
		t.Error("clients are not cut off from a published port")
	}
	mustSucceed(t, a.Mend(ctx, "f1"), a.Mend(ctx, "f2"))
	expectOpen(t, a, "after the heal")
}

func TestSecondRunOnANodeIsRefused(t *testing.T) {
	f := newAttachFixture(t)
	names := f.startContainers(3, quietContainers)
	second := Attachment{Run: runName(t) + "-2", At: names[1:], Logger: logger(t)}
	b, err := Attach(t.Context(), second)
	if err != nil {
		t.Fatal(err)
	}

	a := f.attachAndStart(names[:2]...)
	_, late := Attach(t.Context(), second)
	first := fmt.Sprintf("%s, process %d", a.cluster.opts.Run, os.Getpid())
	for _, err := range []error{b.Start(t.Context()), late} {
		if !errors.Is(err, errAlreadyAttached) || !strings.Contains(err.Error(), first) {
			t.Errorf("got %v, want %v by %s", err, errAlreadyAttached, first)
		}
	}

	if left := leftoversOf(t, b.cluster.opts.Run); !left.isEmpty() {
		t.Errorf("left behind: %+v; want nothing", left)
	}
	expectOpen(t, a, "after the second run")

	// Once a run's process is gone, another run can attach, and undoes its faults.
	mustSucceed(t, a.Kill(t.Context(), "n2"))
	abandonClaim(t, a.cluster.Cluster)
	if _, err := Attach(t.Context(), second); err != nil {
		t.Errorf("after the end of the first run: %v", err)
	}
	if got := f.states(names[:2]); !slices.Equal(got, []string{"running", "running"}) {
		t.Errorf("its nodes are %v, want both running", got)
	}
}

func TestClientsReachNodesByARelay(t *testing.T) {
	t.Parallel()
	l := newAttachFixture(t)
	a := l.attach(l.startContainers(2, quietContainers)...)
	a.cluster.forceRelay = true
	l.start(a)
	ctx := t.Context()
	request := harness.Link{From: harness.Clients, To: "n1"}
	answer := harness.Link{From: "n1", To: harness.Clients}
	address := a.Address("n1")
	if !strings.HasPrefix(address, "127.0.0.1:") || address == a.Address("n2") {
		t.Fatalf("nodes are reached at %s and %s, want different ports of 127.0.0.1", address, a.Address("n2"))
	}

	awaitResponse(t, address)
	for _, cut := range []harness.Link{request, answer} {
		mustSucceed(t, a.Cut(ctx, "f1", []harness.Link{cut}))
		for l, open := range mustProbe(t, a, request, answer) {
			if open == (l == cut) {
				t.Errorf("%v is cut, %v is open: %v; want %v", cut, l, open, !open)
			}
		}
		if output, err := queryNode(address, 300*time.Millisecond); err == nil {
			t.Errorf("%v is cut, and n1 said %q; want no answer", cut, output)
		}
		mustSucceed(t, a.Mend(ctx, "f1"))
		awaitResponse(t, address)
	}

	mustSucceed(t, a.Kill(ctx, "n1"), a.Restart(ctx, "n1"))
	if a.Address("n1") != address {
		t.Errorf("n1 was reached at %s and is at %s", address, a.Address("n1"))
	}
	awaitResponse(t, address)
}

// Overlapping partitions and kills must be verified. One node is isolated, killed and restarted;
// another is dead from before the partition until after it. Packet delay and capture must continue
// across the restart.
func TestPartitionsAndKillsOfAttachedNodesAreVerified(t *testing.T) {
	t.Parallel()
	af := newAttachFixture(t)
	a, err := Attach(t.Context(), Attachment{
		Run: runName(t), At: af.startContainers(4, nil), Capture: "udp and src host n2", Logger: logger(t),
	})
	mustSucceed(t, err)
	af.start(a)
	both := nemesis.Compose(&nemesis.Partition{}, &nemesis.Kill{})
	mustSucceed(t, both.Check(a))
	begun := time.Now()
	now := func() time.Duration { return time.Since(begun) }
	fault := func(id, kind string, n harness.NodeID) harness.Fault {
		return harness.Fault{ID: id, Kind: kind, Name: "one", Nodes: []harness.NodeID{n}}
	}
	proofs := map[string]harness.Evidence{}
	inject := func(f harness.Fault) {
		e, err := both.Inject(t.Context(), a, f, now)
		mustSucceed(t, err)
		proofs[f.ID] = e
	}

	heal := func(f harness.Fault) {
		e := proofs[f.ID]
		mustSucceed(t, both.Heal(t.Context(), a, f, &e, now))
		if !e.IsVerified() {
			t.Errorf("%s of %v is not verified: %+v", f.Kind, f.Nodes, e)
		}
	}

	late := harness.Link{From: "n2", To: "n1"}
	if slices.Contains(a.Shapes(), harness.ShapeDelay) {
		mustSucceed(t, a.Shape(t.Context(), "f0", []harness.Link{late}, harness.Shape{Delay: time.Millisecond}))
	}

	other, cut := fault("f1", nemesis.KillKind, "n4"), fault("f2", nemesis.PartitionKind, "n1")
	same := fault("f3", nemesis.KillKind, "n1")
	inject(other)
	inject(cut)
	inject(same)
	heal(same)
	heal(cut)
	heal(other)
	if slices.Contains(a.Shapes(), harness.ShapeDelay) {
		eventually(t, "packets are late in the new network", func() (bool, string) {
			hit, err := a.Shaped(t.Context(), "f0")
			return hit[late] > 0, fmt.Sprint(hit, err)
		})
	}

	var packets bytes.Buffer
	mustSucceed(t, a.Capture(t.Context(), "n1", &packets))
	if from := af.address(1).AsSlice(); bytes.Count(packets.Bytes(), from) < 2 {
		t.Errorf("the capture of %d bytes has too few packets from n2", packets.Len())
	}
}

func mustProbe(t *testing.T, a *Attached, links ...harness.Link) map[harness.Link]bool {
	t.Helper()
	got, err := a.Probe(t.Context(), links)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// Containers have link-local addresses on a network without IPv6, if their owner enables it.
func TestIPv6IsBlockedBetweenAttachedNodes(t *testing.T) {
	testmark.Slow(t)
	f := newAttachFixture(t)
	if _, err := os.Stat("/proc/net/if_inet6"); err != nil {
		t.Skip("this kernel has no IPv6")
	}

	a := f.attachAndStart(f.startContainers(2, func(_ int, s *containerSpec) {
		s.host.Sysctls = map[string]string{"net.ipv6.conf.all.disable_ipv6": "0"}
	})...)
	in := func(n harness.NodeID, script string) string {
		_, p, err := a.cluster.pod(n)
		if err != nil {
			t.Fatal(err)
		}
		out, err := p.Shell.Run(t.Context(), "", "bash", "-c", script)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}

	for i, n := range a.Nodes() {
		in(n, fmt.Sprintf("ip address add fe80::%d/64 dev eth0 nodad", i+1))
	}

	// Nobody listens there, so a connection that gets through is refused at once.
	got := in("n1", `timeout 2 bash -c ': </dev/tcp/fe80::2%eth0/9' 2>&1; echo "status $?"`)
	if got != "status 124\n" {
		t.Errorf("got %q, want a timeout", got)
	}
	if got := in("n1", "ip -6 neighbour show fe80::2"); !strings.Contains(got, "lladdr") {
		t.Errorf("neighbor discovery failed: %q; want an entry with lladdr", got)
	}
}

// A node that exits just after its start must not count as restored.
func TestStopReportsAnAttachedNodeThatStaysDown(t *testing.T) {
	testmark.Slow(t)
	f := newAttachFixture(t)
	names := f.startContainers(2, func(_ int, s *containerSpec) { s.config.Env = []string{"LIVES=1"} })
	ctx := t.Context()
	a, err := Attach(ctx, Attachment{Run: runName(t), At: names, Logger: logger(t)})
	mustSucceed(t, err)
	mustSucceed(t, a.Start(ctx), a.Kill(ctx, "n1"))
	if err := a.Stop(ctx); !errors.Is(err, errNotRestored) ||
		!strings.Contains(err.Error(), "docker start "+names[0]) {
		t.Errorf("got %v, want the command that starts %s", err, names[0])
	}
	mustSucceed(t, f.factory.cli.ContainerRemove(ctx, names[0], container.RemoveOptions{
		Force: true, RemoveVolumes: true,
	}), a.Stop(ctx))
}
