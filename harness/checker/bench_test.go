package checker

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/history/batch"
)

// A loadGenerator generates a history lazily. Clients read a key and write it back with the context
// that they read. At the end, three replicas of each key are read.
type loadGenerator struct {
	ops, keys, clients int
	blind              float64 // share of puts without a context
	seed               uint64
}

type loadKey struct {
	name     string
	siblings []harness.Sibling
	token    []byte
}

type loadClient struct {
	op   harness.Op
	step int // next line: 0 get, 1 its response, 2 put, 3 its response
	at   *loadKey
	seen []harness.Sibling
}

func (l loadGenerator) lines() iter.Seq[harness.Op] {
	return func(yield func(harness.Op) bool) {
		r := rand.New(rand.NewPCG(l.seed, 1))
		keys, clients := make([]loadKey, l.keys), make([]loadClient, l.clients)
		for i := range keys {
			keys[i].name = "k" + strconv.Itoa(i)
		}

		line, tokens := 0, uint64(0)
		put := func(op harness.Op) bool {
			op.Index, op.Time = line, time.Duration(line)*100
			line++
			return yield(op)
		}

		for done := 0; done < l.ops; {
			i := r.IntN(l.clients)
			c := &clients[i]
			switch c.step {
			case 0:
				c.at = &keys[r.IntN(l.keys)]
				c.op = harness.Op{
					Process: i, Kind: harness.Invoke, F: harness.Get, Key: c.at.name,
					Node: "n1", Phase: harness.Load,
				}
			case 1, 3:
				c.op.Kind = harness.OK
				if done++; c.step == 3 {
					c.at.put(c.op.Value, c.seen, &tokens)
				} else {
					c.seen = c.at.siblings
				}
				c.op.Siblings, c.op.Token = c.at.siblings, c.at.token
			case 2:
				token := c.op.Token // from this client's preceding get
				if r.Float64() < l.blind {
					token, c.seen = nil, nil
				}
				c.op = harness.Op{
					Process: i, Kind: harness.Invoke, F: harness.Put, Key: c.at.name,
					Node: "n1", Phase: harness.Load, Context: token,
					Value: "v" + strconv.Itoa(line),
				}
			}

			c.step = (c.step + 1) % 4
			if !put(c.op) {
				return
			}
		}

		for i := range keys {
			for _, n := range []harness.NodeID{"n1", "n2", "n3"} {
				op := harness.Op{
					Process: harness.FinalProcess, Kind: harness.Invoke,
					F: harness.ReplicaRead, Phase: harness.Final, Key: keys[i].name, Node: n,
				}
				if !put(op) {
					return
				}
				op.Kind, op.Siblings, op.Token, op.State = harness.OK, keys[i].siblings, keys[i].token, "s"
				if !put(op) {
					return
				}
			}
		}
	}
}

// put adds the new value, and removes the siblings that the writer had seen.
func (k *loadKey) put(value string, seen []harness.Sibling, tokens *uint64) {
	kept := make([]harness.Sibling, 0, len(k.siblings)+1)
	for _, s := range k.siblings {
		known := false
		for _, o := range seen {
			known = known || o.Value == s.Value
		}
		if !known {
			kept = append(kept, s)
		}
	}
	k.siblings = append(kept, harness.Sibling{Value: value})
	*tokens++
	k.token = strconv.AppendUint(nil, *tokens, 36)
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// peakMemory returns the peak resident memory of this process, in bytes.
func peakMemory(t *testing.T) float64 {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Skip("no /proc here")
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kib, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	if err != nil {
		t.Fatal(err)
	}
	return kib * 1024
}

func printFigure(name string, value float64, unit string) {
	fmt.Printf("figure %s %.4g %s\n", name, value, unit)
}

// defaultCheckers returns the checkers that a workload with siblings uses.
func defaultCheckers() []harness.Checker {
	return Under(Claims{Mode: WriteBack}, LostWrites(), Convergence(), Copies(), Sanity(),
		Recency(), Sessions(), MVR(), Siblings())
}

// checkLoad checks a generated history in batches, and returns the wall and CPU time.
func checkLoad(t *testing.T, l loadGenerator, checkers ...harness.Checker) (wall, used time.Duration) {
	t.Helper()
	began, before := time.Now(), cpuTime()
	builder := batch.NewBuilder(batch.Options{Dir: t.TempDir()})
	for op := range l.lines() {
		builder.Add(&op)
	}

	h := builder.History()
	defer h.Close()
	for _, c := range index.Share(checkers...) {
		if f := batch.Check(t.Context(), c, h); f.Verdict != harness.Valid {
			t.Fatalf("%s: got %s (%s), want valid", f.Checker, f.Verdict, f.Summary)
		}
	}
	return time.Since(began), cpuTime() - before
}

// TestBench prints how fast histories are checked, including the time to generate them. It needs a
// process of its own: make bench NAME=check.
func TestBench(t *testing.T) {
	part := os.Getenv("CARTWHEEL_BENCH_CHECK")
	ops, _ := strconv.Atoi(os.Getenv("CARTWHEEL_BENCH_OPS"))
	switch part {
	case "":
		t.Skip("make bench NAME=check runs it")
	case "large":
		l := loadGenerator{ops: 10_000_000, keys: 10_000, clients: 50, seed: 1}
		if ops > 0 {
			l.ops = ops
		}
		wall, used := checkLoad(t, l, defaultCheckers()...)
		printFigure("check_10m_seconds", wall.Seconds(), "s")
		printFigure("check_10m_cpu_seconds", used.Seconds(), "s")
		printFigure("check_10m_peak_memory", peakMemory(t)/1e9, "GB")
		printFigure("check_ops_per_second", float64(l.ops)/wall.Seconds(), "1/s")
	case "hot":
		wall, used := checkLoad(t, loadGenerator{ops: 100_000, keys: 1, clients: 50, seed: 2}, defaultCheckers()...)
		printFigure("check_hot_key_seconds", wall.Seconds(), "s")
		printFigure("check_hot_key_cpu_seconds", used.Seconds(), "s")
		wall, used = checkLoad(t, loadGenerator{ops: 100_000, keys: 1, clients: 50, blind: 0.05, seed: 2},
			defaultCheckers()...)
		printFigure("check_hot_key_blind_seconds", wall.Seconds(), "s")
		printFigure("check_hot_key_blind_cpu_seconds", used.Seconds(), "s")
		printFigure("check_hot_key_peak_memory", peakMemory(t)/1e9, "GB")
	case "causal":
		l := loadGenerator{ops: 1_000_000, keys: 1_000, clients: 50, seed: 3}
		wall, _ := checkLoad(t, l, Causal())
		printFigure("check_causal_1m_seconds", wall.Seconds(), "s")
	case "zones":
		benchZones(t)
	}
}

// benchZones times the zone checker and Porcupine on the same register history.
func benchZones(t *testing.T) {
	var h []harness.Op
	for op := range (loadGenerator{ops: 1_000_000, keys: 1_000, clients: 50, seed: 4}).lines() {
		if op.F == harness.ReplicaRead {
			continue
		}
		if op.F == harness.Get && op.Kind == harness.OK && len(op.Siblings) > 0 {
			// Last write wins, which makes it a register.
			op.Siblings = op.Siblings[len(op.Siblings)-1:]
		}
		h = append(h, op)
	}

	began, before := time.Now(), cpuTime()
	f := register.Zones().Check(t.Context(), h)
	printFigure("zones_1m_seconds", time.Since(began).Seconds(), "s")
	printFigure("zones_1m_cpu_seconds", (cpuTime() - before).Seconds(), "s")
	if f.Verdict != harness.Valid {
		t.Fatalf("got %s (%s), want valid", f.Verdict, f.Summary)
	}

	began, before = time.Now(), cpuTime()
	f = register.Linearizable(register.Budget{Time: time.Minute, Memory: 4 << 30, Ops: 1 << 20}).Check(t.Context(), h)
	printFigure("zones_and_porcupine_1m_seconds", time.Since(began).Seconds(), "s")
	printFigure("zones_and_porcupine_1m_cpu_seconds", (cpuTime() - before).Seconds(), "s")
	t.Logf("Porcupine and zones: %s: %s", f.Verdict, f.Summary)
}
