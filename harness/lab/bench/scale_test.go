package bench

import (
	"context"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

const (
	scaleNodes  = 5
	scaleOwners = 3
	// scaleStepTimeMax ends a benchmark whose cluster never settles.
	scaleStepTimeMax = 30 * time.Minute
	// The load during a change of the cluster. An update is a get and a put.
	updatingClients  = 16
	updatesPerSecond = 100
)

// TestBenchScale implements 'make bench NAME=scale'. It fills five untuned nodes, changes the
// cluster while clients update keys, and checks every key.
func TestBenchScale(t *testing.T) {
	binary := os.Getenv("CARTWHEEL_BENCH_SCALE")
	if binary == "" {
		t.Skip("'make bench NAME=scale' runs it")
	}
	count, err := strconv.Atoi(os.Getenv("CARTWHEEL_BENCH_KEYS"))
	if err != nil || count < updatingClients {
		t.Fatalf("KEYS is %q, want a number from %d", os.Getenv("CARTWHEEL_BENCH_KEYS"), updatingClients)
	}

	b := scaleBench{t: t, binary: binary, dir: t.TempDir()}
	b.cluster, err = StartUntuned(context.WithoutCancel(t.Context()), binary, b.dir, scaleNodes)
	b.must(err)
	defer func() { b.must(b.cluster.Close()) }()
	conn, err := client.Dial(client.Options{Addresses: b.cluster.Addresses, Routing: client.ClientDriven})
	b.must(err)
	defer func() { b.must(conn.Close()) }()
	b.keys = newNumberedKeys(conn, count)

	b.measure("fill", func() { b.must(b.keys.forEach(t.Context(), b.keys.create)) })
	b.measureUnderLoad("join", b.joinNewNode)
	b.measureUnderLoad("leave", b.removeFirstNode)
	b.measureUnderLoad("restart", b.restartEachNode)
	b.measure("check", func() { b.must(b.keys.forEach(t.Context(), b.keys.check)) })
	if got, want := b.countCopies(), count*scaleOwners; got != want {
		t.Errorf("the nodes hold %d copies, want %d", got, want)
	}
}

type scaleBench struct {
	t           *testing.T
	binary, dir string
	cluster     *Cluster
	keys        *numberedKeys
}

func (b *scaleBench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// measure prints what a step costs, including the work that the nodes do afterwards.
func (b *scaleBench) measure(name string, step func()) {
	before, err := b.cluster.CPU()
	b.must(err)
	began := time.Now()

	step()
	printFigure(name+"_time", time.Since(began).Seconds(), "s")
	b.waitForAllNodes("settled", func(s client.Status) bool { return s.Settled })
	printFigure(name+"_time_until_settled", time.Since(began).Seconds(), "s")

	after, err := b.cluster.CPU()
	b.must(err)
	printFigure(name+"_cpu", (after - before).Seconds(), "s")
	printFigure(name+"_peak_memory", float64(b.takePeakMemoryKiB())/1024, "MiB")
}

// measureUnderLoad is measure, with clients that update keys during the step.
func (b *scaleBench) measureUnderLoad(name string, step func()) {
	b.measure(name, func() {
		ctx, stop := context.WithCancel(b.t.Context())
		defer stop()
		ended := make(chan Load, 1)
		go func() { ended <- Open(ctx, updatingClients, math.MaxInt64, updatesPerSecond, b.keys.update) }()

		step()
		stop()
		load := <-ended
		printFigure(name+"_updates", float64(load.Done), "1")
		printFigure(name+"_updates_failed", float64(load.Failed), "1")
		printFigure(name+"_update_p99", load.Quantile(99).Seconds()*1000, "ms")
		if load.Err != nil {
			b.t.Log(load.Err)
		}
	})
}

func (b *scaleBench) joinNewNode() {
	c := b.cluster
	b.must(c.addNode(b.binary, b.dir, "--join", strings.Join(c.Addresses, ",")))
	address := c.Addresses[scaleNodes]
	c.args[scaleNodes] = append(c.args[scaleNodes], "--advertise", address)
	b.must(c.startNode(context.WithoutCancel(b.t.Context()), scaleNodes))

	id := store.NodeID(fmt.Sprintf("n%d", scaleNodes+1))
	b.changeMembers(client.Wish{Kind: client.WishJoin, Node: id, Address: address})
}

func (b *scaleBench) removeFirstNode() {
	b.changeMembers(client.Wish{Kind: client.WishLeave, Node: "n1"})
	b.must(b.cluster.Stop(0))
}

// changeMembers commits a change, and waits until it is complete.
func (b *scaleBench) changeMembers(wish client.Wish) {
	a := b.dialAdmin(1)
	plan, err := a.Stage(b.t.Context(), wish)
	b.must(err)
	_, err = a.Commit(b.t.Context(), plan.Number)
	b.must(err)

	b.waitForAllNodes("done with "+wish.String(), func(s client.Status) bool {
		return s.Live == 1 && s.Version.Number >= plan.Number
	})
}

func (b *scaleBench) restartEachNode() {
	for node := 1; node <= scaleNodes; node++ {
		b.must(b.cluster.Stop(node))
		b.must(b.cluster.Start(context.WithoutCancel(b.t.Context()), node))
		b.waitForAllNodes("rid of its hints", func(s client.Status) bool { return s.Hints == 0 })
	}
}

// waitForAllNodes waits until the status of each running node has met a condition.
func (b *scaleBench) waitForAllNodes(condition string, isMet func(client.Status) bool) {
	deadline := time.Now().Add(scaleStepTimeMax)
	for _, a := range b.dialRunningNodes() {
		for {
			status, err := a.Status(b.t.Context())
			if err == nil && isMet(status) {
				break
			}
			if time.Now().After(deadline) {
				b.t.Fatalf("a node is not %s after %v: %+v, %v", condition, scaleStepTimeMax, status, err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func (b *scaleBench) countCopies() (sum int) {
	for _, a := range b.dialRunningNodes() {
		report, err := a.Trees(b.t.Context(), false)
		b.must(err)
		for _, tree := range report.Trees {
			sum += tree.Keys
		}
	}
	return sum
}

func (b *scaleBench) dialRunningNodes() (admins []*client.Admin) {
	for node, daemon := range b.cluster.daemons {
		if daemon != nil {
			admins = append(admins, b.dialAdmin(node))
		}
	}
	return admins
}

func (b *scaleBench) dialAdmin(node int) *client.Admin {
	a, err := client.DialAdmin(b.cluster.Addresses[node], client.Options{})
	b.must(err)
	b.t.Cleanup(func() { b.must(a.Close()) })
	return a
}

// takePeakMemoryKiB returns the most resident memory that a running node has had since the last
// call. See proc_pid_clear_refs(5).
func (b *scaleBench) takePeakMemoryKiB() (peak int) {
	for _, daemon := range b.cluster.runningDaemons() {
		dir := fmt.Sprintf("/proc/%d/", daemon.Process.Pid)
		status, err := os.ReadFile(dir + "status")
		b.must(err)
		b.must(os.WriteFile(dir+"clear_refs", []byte("5"), 0))

		var used int
		_, field, _ := strings.Cut(string(status), "VmHWM:")
		_, err = fmt.Sscan(field, &used)
		b.must(err)
		peak = max(peak, used)
	}
	return peak
}
