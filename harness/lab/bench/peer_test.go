package bench

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

const (
	peerClients = 16
	peerRounds  = 3
)

// TestBenchPeer implements 'make bench NAME=peer'. It runs three daemons and three etcd members on
// the same machine, both untuned. It loads the two clusters in alternation, so that other activity
// on the machine affects both equally and their ratio is meaningful.
func TestBenchPeer(t *testing.T) {
	binary := os.Getenv("CARTWHEEL_BENCH_PEER")
	if binary == "" {
		t.Skip("'make bench NAME=peer' runs it")
	}
	each := loadDuration(t, 5*time.Second)
	etcd, err := exec.LookPath("etcd")
	if err != nil {
		t.Fatalf("etcd is missing: %v", err)
	}
	version, err := exec.CommandContext(t.Context(), etcd, "--version").CombinedOutput()
	if err != nil {
		t.Fatalf("%s --version: %v\n%s", etcd, err, version)
	}
	first, _, _ := strings.Cut(string(version), "\n")
	t.Log("peer:", first)

	ctx := context.WithoutCancel(t.Context())
	c, err := StartUntuned(ctx, binary, t.TempDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}()
	e, err := StartEtcd(ctx, etcd, t.TempDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	}()
	printFigure("processors", float64(len(allowedCPUs())), "1")
	b := bench{t: t, cluster: c, each: each / peerRounds}
	for _, size := range []int{100, 1024} {
		b.compareWithEtcd(e, size)
	}
}

// compareWithEtcd measures both stores with values of the given size.
func (b bench) compareWithEtcd(e *Etcd, size int) {
	ctx := b.t.Context()
	ours, err := Dial(b.cluster, peerClients, size)
	if err != nil {
		b.t.Fatal(err)
	}

	theirs, err := DialEtcd(e, peerClients, size)
	if err != nil {
		b.t.Fatal(errors.Join(err, ours.Close()))
	}
	defer func() {
		if err := errors.Join(theirs.Close(), ours.Close()); err != nil {
			b.t.Error(err)
		}
	}()

	if err := errors.Join(ours.Fill(ctx), theirs.Fill(ctx)); err != nil {
		b.t.Fatal(err)
	}

	suffix := figureSuffix(size, peerClients)
	puts := [2]*measurement{newMeasurement(b.cluster.CPU, ours.Put), newMeasurement(e.CPU, theirs.Put)}
	gets := [2]*measurement{newMeasurement(b.cluster.CPU, ours.Get), newMeasurement(e.CPU, theirs.Get)}
	for round := range peerRounds {
		for _, both := range [][2]*measurement{puts, gets} {
			for i := range both { // alternate which store goes first
				b.runRound(both[(round+i)%2])
			}
		}
	}

	printComparison("put", suffix, puts)
	printComparison("get", suffix, gets)
}

// A measurement is one kind of request to one store, with its results summed over all rounds.
type measurement struct {
	op   Op
	cpu  func() (time.Duration, error)
	load Load
	used time.Duration // CPU time of the servers
}

func newMeasurement(cpu func() (time.Duration, error), op Op) *measurement {
	return &measurement{op: op, cpu: cpu, load: newLoad()}
}

// runRound runs one more round of s and adds its results.
func (b bench) runRound(s *measurement) {
	before, err := s.cpu()
	if err != nil {
		b.t.Fatal(err)
	}
	l := Closed(b.t.Context(), peerClients, b.each, s.op)
	after, err := s.cpu()
	b.checkFailureRate(l, err)
	s.load.mergeSequential(l)
	s.used += after - before
}

func (s *measurement) cpuPerOp() float64 {
	return float64(s.used.Microseconds()) / float64(s.load.Done)
}

func (s *measurement) print(name, suffix string) {
	printFigure(name+"_ops_per_second"+suffix, s.load.Rate(), "1/s")
	s.load.print(name+"_", suffix)
	printFigure(name+"_cpu_per_op"+suffix, s.cpuPerOp(), "us")
}

// printComparison prints the figures of the reference store and of etcd, and their ratios.
func printComparison(name, suffix string, both [2]*measurement) {
	for i, who := range []string{"own_", "peer_"} {
		both[i].print(who+name, suffix)
	}
	own, peer := both[0], both[1]
	printFigure(name+"_over_peer"+suffix, own.load.Rate()/peer.load.Rate(), "1")
	printFigure(name+"_cpu_over_peer"+suffix, own.cpuPerOp()/peer.cpuPerOp(), "1")
}
