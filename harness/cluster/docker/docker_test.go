package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis/inject"
)

// needEngine skips tests that need a real engine, unless they were asked for.
//
// Such tests mostly wait, so the long ones are parallel. A test must stay serial if it measures
// time, or looks at what a dead run has left: any other cluster that starts removes those objects.
func needEngine(t *testing.T) {
	t.Helper()
	testmark.NeedsDocker(t)
}

const chatterPort = 7000

func chatterOptions(t *testing.T, run string) Options {
	t.Helper()
	image, err := StoreImage(t.Context(),
		Build{Package: "./harness/cluster/docker/testdata/chatter", Logger: logger(t)})
	if err != nil {
		t.Fatal(err)
	}
	return Options{
		Run: run, Image: image, Port: chatterPort, Logger: logger(t),
		Command: sendToAllArgs, Join: sendToSeedsArgs, ReadWallClock: wallTimeOf,
	}
}

// sendToAllArgs returns the arguments that make a chatter send to all other nodes.
func sendToAllArgs(n harness.NodeID, members map[harness.NodeID]string) []string {
	command := []string{fmt.Sprint(chatterPort)}
	for m, address := range members {
		if m != n {
			command = append(command, address)
		}
	}
	return command
}

// sendToSeedsArgs returns the arguments that make a chatter send to its seeds.
func sendToSeedsArgs(_ harness.NodeID, _ string, seeds []string) []string {
	return append([]string{fmt.Sprint(chatterPort)}, seeds...)
}

// quietOptions returns the options of a cluster whose nodes send nothing to each other.
func quietOptions(t *testing.T, run string) Options {
	o := chatterOptions(t, run)
	o.Command = func(harness.NodeID, map[harness.NodeID]string) []string {
		return []string{fmt.Sprint(chatterPort)}
	}
	return o
}

func logger(t *testing.T) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), nil))
}

// runName is unique among tests and processes.
func runName(t *testing.T) string {
	name := strings.ToLower(strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return -1
	}, t.Name()))
	return fmt.Sprintf("t%d-%.30s", os.Getpid(), name)
}

func startCluster(t *testing.T, o Options) *Cluster {
	t.Helper()
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}

	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return c
}

func leftoversOf(t *testing.T, run string) inventory {
	t.Helper()
	cli, err := connectEngine(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()
	left, err := listObjects(t.Context(), cli, runFilter(run))
	if err != nil {
		t.Fatal(err)
	}
	return left
}

func TestClusterConforms(t *testing.T) {
	t.Parallel()
	needEngine(t)
	run := runName(t)
	clustertest.Run(t, func() harness.Cluster {
		c, err := New(chatterOptions(t, run))
		if err != nil {
			t.Fatal(err)
		}
		return c
	})
	if left := leftoversOf(t, run); !left.isEmpty() {
		t.Errorf("left behind: %+v; want nothing", left)
	}
}

// awaitResponse waits until a node responds, and returns the first line of its response.
func awaitResponse(t *testing.T, address string) string {
	t.Helper()
	var last error
	for range 100 {
		output, err := queryNode(address, 5*time.Second)
		if err == nil {
			return output
		}
		last = err
		if !ctxtime.Sleep(t.Context(), 100*time.Millisecond) {
			break
		}
	}

	t.Fatalf("%s does not answer: %v", address, last)
	return ""
}

// queryNode connects to a node and returns the first line of its response.
func queryNode(address string, timeout time.Duration) (string, error) {
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return "", err
	}
	return bufio.NewReader(conn).ReadString('\n')
}

func TestStoreIsUnprivilegedAndWritesOnlyToItsVolume(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	c := startCluster(t, o)
	if got, want := awaitResponse(t, c.Address("n1")),
		"uid 65532, writes outside its volume: false, lives: 1\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	var logs strings.Builder
	if err := c.Logs(t.Context(), "n1", &logs); err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{"chatter serves\n", "chatter complains\n"} {
		if !strings.Contains(logs.String(), want) {
			t.Errorf("logs: got %q, want %q in them", logs.String(), want)
		}
	}
}

func TestClientsReachPartitionedNodesButNotPausedOnes(t *testing.T) {
	t.Parallel()
	needEngine(t)
	c := startCluster(t, quietOptions(t, runName(t)))
	if err := c.Cut(t.Context(), "f1", clustertest.AllLinks(c.Nodes())); err != nil {
		t.Fatal(err)
	}

	for _, n := range c.Nodes() {
		awaitResponse(t, c.Address(n)) // a partition between nodes does not affect clients
	}

	if err := c.Pause(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	if got, err := queryNode(c.Address("n1"), 300*time.Millisecond); err == nil {
		t.Errorf("a paused node said %q, want no answer", got)
	}
	if err := c.Resume(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}
	awaitResponse(t, c.Address("n1"))
}

// Clients are partitioned from a node while the nodes still reach each other. In either direction,
// requests get no response, and the dropped packets are counted.
func TestClientsAreCutOff(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	request, answer := harness.Link{From: harness.Clients, To: "n1"}, harness.Link{
		From: "n1",
		To:   harness.Clients,
	}

	links := append(clustertest.AllLinks(c.Nodes()), request, answer)
	for _, cut := range []harness.Link{request, answer} {
		awaitResponse(t, c.Address("n1"))
		conn, err := net.Dial("tcp", c.Address("n1"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		if err := c.Cut(t.Context(), "f1", []harness.Link{cut}); err != nil {
			t.Fatal(err)
		}

		open, err := c.Probe(t.Context(), links)
		for _, l := range links {
			if err != nil || open[l] == (l == cut) {
				t.Errorf("%s->%s is cut: %s->%s is open: %v, %v; want %v",
					cut.From, cut.To, l.From, l.To, open[l], err, l != cut)
			}
		}
		if output, err := queryNode(c.Address("n1"), 300*time.Millisecond); err == nil {
			t.Errorf("%s->%s is cut, and n1 said %q; want no answer", cut.From, cut.To, output)
		}

		awaitResponse(t, c.Address("n2"))
		if err := conn.Close(); err != nil { // causes packets in both directions
			t.Fatal(err)
		}

		for lost, left := uint64(0), 100; lost == 0; left-- {
			all, err := c.Dropped(t.Context(), "f1")
			if err != nil || left == 0 {
				t.Fatalf("nothing of %s->%s was discarded: %v, %v", cut.From, cut.To, all, err)
			}
			if lost = all[cut]; lost == 0 {
				if !ctxtime.Sleep(t.Context(), 50*time.Millisecond) {
					t.Fatal(t.Context().Err())
				}
			}
		}

		if err := c.Mend(t.Context(), "f1"); err != nil {
			t.Fatal(err)
		}
		awaitResponse(t, c.Address("n1"))
	}
}

// The admin port stays reachable during a partition from clients, so the harness can still observe
// the node.
func TestAdminPortWorksDuringClientPartition(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes, o.AdminPort, o.Env = 1, chatterPort+1, []string{fmt.Sprintf("ADMIN=%d", chatterPort+1)}
	c := startCluster(t, o)
	if c.AdminAddress("n1") == c.Address("n1") {
		t.Fatalf("both are at %s, want different admin and client addresses", c.Address("n1"))
	}

	request, answer := harness.Link{From: harness.Clients, To: "n1"}, harness.Link{
		From: "n1",
		To:   harness.Clients,
	}

	for _, cut := range [][]harness.Link{{request}, {answer}, {request, answer}} {
		awaitResponse(t, c.Address("n1"))
		if err := c.Cut(t.Context(), "f1", cut); err != nil {
			t.Fatal(err)
		}
		awaitResponse(t, c.AdminAddress("n1"))
		if output, err := queryNode(c.Address("n1"), 300*time.Millisecond); err == nil {
			t.Errorf("%v are cut, and n1 told a client %q; want no answer", cut, output)
		}
		if open, err := c.Probe(t.Context(), cut); err != nil || open[cut[0]] {
			t.Errorf("probed while %v are cut: %v, %v; want the first link closed", cut, open, err)
		}
		if err := c.Mend(t.Context(), "f1"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestProbesDoNotCountAsDropped(t *testing.T) {
	needEngine(t)
	c := startCluster(t, quietOptions(t, runName(t)))
	links := clustertest.AllLinks(c.Nodes())
	if err := c.Cut(t.Context(), "f1", links); err != nil {
		t.Fatal(err)
	}

	for range 3 {
		if _, err := c.Probe(t.Context(), links); err != nil {
			t.Fatal(err)
		}
	}

	got, err := c.Dropped(t.Context(), "f1")
	if err != nil {
		t.Fatal(err)
	}

	for l, n := range got {
		if n != 0 {
			t.Errorf("%s->%s: got %d packets, want none: nobody but the probes sent any", l.From, l.To, n)
		}
	}
}

func TestVanishedRulesAreNoticed(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	r, p, err := c.pod("n2")
	if err != nil {
		t.Fatal(err)
	}

	if _, err := execInContainer(t.Context(), r.cli, p.host, "", "iptables-"+r.iptablesBackend, "-t", "mangle",
		"-F", "INPUT"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Probe(t.Context(), []harness.Link{{From: "n1", To: "n2"}}); !errors.Is(err, inject.ErrRulesGone) {
		t.Errorf("got %v, want %v", err, inject.ErrRulesGone)
	}
}

// A probe that does not arrive shows a blocked link only if it was actually sent.
func TestFailedProbeSendIsNotABlockedLink(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 3
	c := startCluster(t, o)
	r, p, err := c.pod("n1")
	if err != nil {
		t.Fatal(err)
	}

	broken, whole := harness.Link{From: "n1", To: "n2"}, harness.Link{From: "n3", To: "n2"}
	do := func(p *pod, command ...string) {
		t.Helper()
		if _, err := execInContainer(t.Context(), r.cli, p.host, "", command...); err != nil {
			t.Fatal(err)
		}
	}

	route := r.pods["n2"].IP().String() + "/32"
	do(p, "ip", "route", "add", "unreachable", route)
	if got, err := c.Probe(t.Context(), []harness.Link{broken, whole}); err == nil ||
		!strings.Contains(err.Error(), "n1 did not send") {
		t.Errorf("without a route: got %v, %v; want an error that names the sender", got, err)
	}

	do(p, "ip", "route", "del", "unreachable", route)
	if got, err := c.Probe(t.Context(), []harness.Link{broken, whole}); err != nil || !got[broken] || !got[whole] {
		t.Errorf("with the route: got %v, %v; want both open", got, err)
	}

	// A probe that is sent and dropped before the receiver's rules counts as a blocked link.
	do(r.pods["n2"], "iptables-"+r.iptablesBackend, "-t", "raw", "-A", "PREROUTING", "-s", p.IP().String(), "-j",
		"DROP")
	if got, err := c.Probe(t.Context(), []harness.Link{broken, whole}); err != nil || got[broken] || !got[whole] {
		t.Errorf("lost on the way: got %v, %v; want n1->n2 closed", got, err)
	}
}

func TestNodesCanBeFrozenBySignal(t *testing.T) { freezeBySignal(t, harness.DiskFault{}) }

func TestTracedNodesCanBeFrozenBySignal(t *testing.T) {
	freezeBySignal(t, harness.DiskFault{Slow: time.Millisecond})
}

func freezeBySignal(t *testing.T, disk harness.DiskFault) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	c := startCluster(t, o)
	r, p, err := c.pod("n1")
	if err != nil {
		t.Fatal(err)
	}

	if disk.Slow > 0 {
		if err := c.InjectDiskFault(t.Context(), "n1", disk); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.freezeBySignal(t.Context(), r.cli); err != nil { // as Pause does if the engine cannot pause
		t.Fatal(err)
	}
	if frozen, err := c.Paused(t.Context(), "n1"); err != nil || !frozen {
		t.Errorf("after SIGSTOP: got %v, %v; want paused", frozen, err)
	}

	// A delayed pause by the engine may come on top of the signal. One Resume must undo both.
	if err := r.cli.ContainerPause(t.Context(), p.storeContainer()); err != nil {
		t.Fatal(err)
	}
	if err := c.Resume(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}

	awaitResponse(t, c.Address("n1"))
	if frozen, err := c.Paused(t.Context(), "n1"); err != nil || frozen {
		t.Errorf("after resume: got %v, %v; want running", frozen, err)
	}
}

func TestClustersRunSideBySide(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	a := startCluster(t, o)
	o.Run += "-2"
	b := startCluster(t, o)
	cleaned, err := Clean(t.Context(), Scope{})
	if err != nil {
		t.Fatal(err)
	}

	t.Logf("removed %+v, of other runs", cleaned)
	link := harness.Link{From: "n1", To: "n2"}
	if err := a.Cut(t.Context(), "f1", []harness.Link{link}); err != nil {
		t.Fatal(err)
	}

	for c, want := range map[*Cluster]bool{a: false, b: true} {
		if got, err := c.Probe(t.Context(), []harness.Link{link}); err != nil || got[link] != want {
			t.Errorf("n1->n2 of %s is open: got %v, %v; want %v", c.opts.Run, got[link], err, want)
		}
	}

	again, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Start(t.Context()); !errors.Is(err, errLeaseHeld) {
		t.Errorf("a second run of the same name: got %v, want %v", err, errLeaseHeld)
	}
}

func TestFailedStartLeavesNothing(t *testing.T) {
	needEngine(t)
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()

	for _, test := range []struct {
		name   string
		change func(*Options)
		want   string
	}{
		{name: "no such image", change: func(o *Options) {
			o.Image = "cartwheel-store:none"
		}, want: "cartwheel-store:none"},
		{name: "the store ends at once", change: func(o *Options) {
			o.Command = func(harness.NodeID, map[harness.NodeID]string) []string { return nil }
		}, want: "usage: chatter"},
		// Command is called when only some of the containers exist.
		{name: "given up half-way", change: func(o *Options) {
			whole := o.Command
			o.Command = func(n harness.NodeID, members map[harness.NodeID]string) []string {
				giveUp()
				return whole(n, members)
			}
		}, want: context.Canceled.Error()},
	} {
		t.Run(test.name, func(t *testing.T) {
			o := chatterOptions(t, runName(t))
			test.change(&o)
			c, err := New(o)
			if err != nil {
				t.Fatal(err)
			}
			err = c.Start(ctx)
			if err == nil {
				t.Error("got no error, want one")
				_ = c.Stop(t.Context())
			} else if !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q in it", err, test.want)
			}
			if left := leftoversOf(t, o.Run); !left.isEmpty() {
				t.Errorf("left behind: %+v; want nothing", left)
			}
		})
	}
}

func TestExamineFindsTheEngineUsable(t *testing.T) {
	needEngine(t)
	if _, err := HostImage(t.Context(), "", logger(t)); err != nil {
		t.Fatal(err)
	}
	r := CheckEngine(t.Context(), "")
	for _, c := range r.Checks {
		t.Logf("%s: %s: %s (%s)", c.Name, c.Level, c.Detail, c.Remedy)
	}
	if !r.Usable() || !slices.ContainsFunc(r.Checks, func(c Check) bool {
		return c.Name == "packet filter" && c.Level == LevelOK
	}) {
		t.Errorf("got %+v, want an engine that can run clusters", r)
	}
}

// The inspector must see one version of the rules while they are replaced, also if they fill
// several messages.
func TestInspectorCountsAsIptablesDoes(t *testing.T) {
	needEngine(t)
	t.Parallel()
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c, ctx := startCluster(t, o), t.Context()
	link, receiver := []harness.Link{{From: "n1", To: "n2"}}, c.running.pod("n2")
	for i := range 20 {
		mustSucceed(t, c.Cut(ctx, fmt.Sprint("f", i), link))
		_, err := c.running.pod("n1").Shell.Script(ctx, `echo >"/dev/udp/$1/7"`, receiver.IP().String())
		mustSucceed(t, err)
	}

	for _, inspector := range []*inject.Inspector{nil, receiver.Inspector} {
		receiver.Inspector = inspector
		eventually(t, "the first fault has dropped all packets", func() (bool, string) {
			got, err := c.Dropped(ctx, "f0")
			return got[link[0]] == 20, fmt.Sprint(got, err)
		})
	}

	var healing sync.WaitGroup
	defer healing.Wait()
	healing.Go(func() {
		for i := range 10 {
			if err := c.Mend(ctx, fmt.Sprint("f", i)); err != nil {
				t.Error(err)
			}
		}
	})
	for range 50 {
		if got, err := c.Probe(ctx, link); err != nil || got[link[0]] {
			t.Fatalf("got %v, %v; want a blocked link", got, err)
		}
	}
}
