package batch_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/resource"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
)

var (
	soakOps     = flag.Int("soak-ops", 0, "operations of TestSoak, for measurements")
	soakResults = flag.String("soak-results", "", "folder in which TestSoak leaves its runs")
)

// TestSoak runs a store under pauses in virtual time, and plants one lost write near the end.
func TestSoak(t *testing.T) {
	testmark.Slow(t)
	for workload, model := range map[string]harness.ConsistencyModel{
		"register": harness.EventuallyOne, "unique": harness.Linearizable, "cart": harness.SiblingsKept,
	} {
		t.Run(workload, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runSoak(t, workload, harness.Terms{Model: model}) })
		})
	}

	t.Run("get-local", func(t *testing.T) {
		terms := harness.Terms{Model: harness.EventuallyOne}
		terms.Can, terms.Replication = []string{harness.GetLocal}, harness.Replication{N: 3, W: 2, Converges: true}
		synctest.Test(t, func(t *testing.T) { runSoak(t, "register", terms) })
	})
}

func runSoak(t *testing.T, workload string, terms harness.Terms) {
	cluster := fake.New(3)
	o := runner.Options{
		Seed: 1, Cluster: cluster, Nemesis: new(nemesis.Pause), ConvergeLimit: 10 * time.Second, CheckBudget: time.Hour,
		Time: time.Minute, Rate: 50, Dir: cmp.Or(*soakResults, t.TempDir()),
	}
	o.Batches, o.Report = batch.Options{SpillBytes: 1 << 20}, report.Write
	if *soakOps > 0 {
		resource.LimitHeap()
		o.Time, o.Rate, o.Batches = time.Duration(*soakOps)*time.Second/2500, 2500, batch.Options{}
	}

	terms.Availability, terms.Contexts = "majority", terms.Model == harness.SiblingsKept
	terms.Can = append(terms.Can, harness.Get, harness.Put, harness.Delete)
	var err error
	if o.Workload, err = kv.New(workload, terms); err != nil {
		t.Fatal(err)
	}

	store := &soakStore{cluster: cluster, losesAt: time.Now().Add(o.Time / 100 * 95)}
	if terms.Contexts {
		store.carts = make(map[string][]harness.Sibling)
	}
	connect := func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
		return soakClient{store, h.Node}, nil
	}
	described := thirdparty.Store{Name: "memory", Protocol: thirdparty.NewDriverProtocol(terms.Abilities, connect)}
	o.Target = described.Connect(engine.Session{Workload: workload, Terms: o.Workload.Terms})

	res, err := runner.Run(t.Context(), o)
	if err != nil || res.Verdict != harness.Invalid || len(res.Doubts) > 0 {
		t.Fatalf("got %s with %q and the error %v, want invalid without doubts", res.Verdict, res.Reasons, err)
	}
	t.Logf("%+v under %d faults: %s", res.Stats, len(res.Faults), res.Reasons[0])
	for _, f := range res.Findings {
		if f.Checker == "replicas" { // it reports each write of the key
			f.Anomalies = slices.CompactFunc(f.Anomalies, func(a, b harness.Anomaly) bool { return a.Key == b.Key })
		}
		if f.Verdict != harness.Valid && (len(f.Anomalies) != 1 || f.Anomalies[0].Key != store.lostKey) {
			t.Errorf("%s: got %q, want one anomaly of key %s", f.Checker, f.Summary, store.lostKey)
		}
	}

	page, err := os.ReadFile(filepath.Join(res.Dir, report.IndexFile))
	if want := "key " + store.lostKey; !bytes.Contains(page, []byte(want)) {
		t.Errorf("got a report of %d bytes and the error %v, want one with %q", len(page), err, want)
	}
}

// A soakStore has one copy of each key. It takes little memory, so that it does not distort
// measurements.
type soakStore struct {
	cluster *fake.Cluster
	losesAt time.Time

	mu        sync.Mutex
	lostKey   string
	registers []int32                      // key r7 or u7 with the value v9 has 9 at the index 7
	carts     map[string][]harness.Sibling // nil: keys are registers
	writes    int
}

func (s *soakStore) useRegister(key string, write *harness.Sibling) (r harness.Reading) {
	i, _ := strconv.Atoi(key[strings.LastIndexAny(key, "ru")+1:])
	s.registers = append(s.registers, make([]int32, max(0, i+1-len(s.registers)))...)
	if write != nil && s.registers[i] == 0 && time.Now().After(s.losesAt) {
		s.lostKey = cmp.Or(s.lostKey, key)
	}

	if write != nil && key != s.lostKey {
		value, _ := strconv.Atoi(write.Value[1:])
		s.registers[i] = int32(value)
	} else if s.registers[i] != 0 {
		r.Siblings = []harness.Sibling{{Value: fmt.Sprint("v", s.registers[i])}}
	}
	return r
}

// useCart numbers all writes. A context is the number of the latest write that it covers.
func (s *soakStore) useCart(key string, write *harness.Sibling, token []byte) (r harness.Reading) {
	if write != nil && !write.Tombstone && s.lostKey == "" && time.Now().After(s.losesAt) {
		s.lostKey = key
		return r
	}

	if write != nil {
		s.writes++
		write.Write = fmt.Sprintf("%09d", s.writes)
		r.Write = write.Write
		covered := func(old harness.Sibling) bool { return old.Write <= string(token) }
		s.carts[key] = append(slices.DeleteFunc(slices.Clone(s.carts[key]), covered), *write)
	}
	if r.Siblings = slices.Clone(s.carts[key]); len(r.Siblings) > 0 {
		r.Token = []byte(r.Siblings[len(r.Siblings)-1].Write)
	}
	return r
}

type soakClient struct {
	*soakStore
	node harness.NodeID
}

func (c soakClient) use(
	ctx context.Context, key string, write *harness.Sibling, token []byte,
) (harness.Reading, error) {
	if paused, _ := c.cluster.Paused(ctx, c.node); paused {
		return harness.Reading{}, errors.New("the node is paused")
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.carts != nil {
		return c.useCart(key, write, token), nil
	}
	return c.useRegister(key, write), nil
}

func (c soakClient) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return c.use(ctx, key, nil, nil)
}

func (c soakClient) Put(
	ctx context.Context, key, value string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return c.use(ctx, key, &harness.Sibling{Value: value}, token)
}

func (c soakClient) Delete(
	ctx context.Context, key string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return c.use(ctx, key, &harness.Sibling{Tombstone: true}, token)
}

// Do answers get-local.
func (c soakClient) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	return c.use(ctx, op.Key, nil, nil)
}

func (soakClient) Close() error { return nil }
