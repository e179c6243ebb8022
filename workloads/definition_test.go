package workloads_test

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/engine"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/edn"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/workloads"
)

const prefix = "run7-"

var functions = []string{"get", "transfer", "balances", "enqueue", "drain"}

// A fakeStore is a bank and a queue. It speaks the client protocol over TCP. The answer to its
// seventh write is lost.
type fakeStore struct {
	broken bool // every fifth write is applied partly or not at all

	mu       sync.Mutex
	writes   int
	balances map[string]int
	items    []json.RawMessage
	asked    map[string]bool // the requests received, as "FUNCTION KEY"
}

func (s *fakeStore) do(op harness.Op) map[string]any {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.asked[op.F+" "+op.Key] = true
	switch op.F {
	case "get":
		return map[string]any{"kind": "ok"}
	case "balances":
		var shown []int
		for _, key := range op.Keys {
			shown = append(shown, s.balances[key])
		}
		return map[string]any{"kind": "ok", "result": shown}
	case "drain":
		items := append([]json.RawMessage{}, s.items...)
		s.items = nil
		return map[string]any{"kind": "ok", "result": items}
	}

	s.writes++
	whole := !s.broken || s.writes%5 != 0
	var args struct{ Amount int }
	if op.F == "transfer" && json.Unmarshal(op.Args, &args) == nil {
		if s.balances[op.Keys[0]] -= args.Amount; whole {
			s.balances[op.Keys[1]] += args.Amount
		}
	} else if whole {
		s.items = append(s.items, op.Args)
	}

	if s.writes == 7 {
		return map[string]any{"kind": "info", "error": "timed out"}
	}
	return map[string]any{"kind": "ok"}
}

func (s *fakeStore) serveConn(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	_ = in.Decode(new(any))
	_ = out.Encode(map[string]any{"protocol": 1, "can": functions})
	for op := (harness.Op{}); in.Decode(&op) == nil; op = (harness.Op{}) {
		_ = out.Encode(s.do(op))
	}
}

// run does 100 operations through a client program, and checks the stored history again.
func (s *fakeStore) run(t *testing.T, relay string, w harness.Workload) (harness.Result, []harness.Op) {
	t.Helper()
	s.balances, s.asked = map[string]int{}, map[string]bool{}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()

	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go s.serveConn(conn)
		}
	}()

	endless, address := w.Generator, listener.Addr().String()
	w.Generator = func(s harness.Setup) harness.Generator { return generator.Limit(100, endless(s)) }
	store := thirdparty.Store{Name: "fake", Protocol: thirdparty.NewProgramProtocol([]string{relay, address}, "")}
	res, err := runner.Run(t.Context(), runner.Options{
		Seed: 7, Workload: w, Concurrency: 3, Rate: 2000, Time: time.Hour, OpTimeout: time.Minute,
		ConvergeLimit: time.Millisecond, ReadyLimit: time.Minute,
		Dir: t.TempDir(), Report: report.Write,
		Target:  store.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
		Cluster: fixed.New(map[harness.NodeID]string{"n1": address, "n2": address}),
	})
	if err != nil {
		t.Fatal(err)
	}

	again, h, err := runner.CheckDir(t.Context(), res.Dir,
		func(harness.Plan) (harness.Workload, error) { return w, nil }, time.Minute)
	if err != nil || again.Verdict != res.Verdict {
		t.Fatalf("the run is %s, and its stored history %s: %v", res.Verdict, again.Verdict, err)
	}
	defer h.Close()

	lines, err := h.All()
	if err != nil {
		t.Fatal(err)
	}
	return res, lines
}

func define(t *testing.T, d workloads.Definition, model harness.ConsistencyModel) harness.Workload {
	t.Helper()
	w, err := d.New(harness.Terms{Model: model, Can: functions, Prefix: prefix})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func expect(t *testing.T, res harness.Result, want harness.Verdict, says string) {
	t.Helper()
	if reasons := strings.Join(res.Reasons, "\n"); res.Verdict != want ||
		!strings.Contains(reasons, says) || res.Stats.Info != 1 {
		t.Fatalf("got %s with %+v, want %s with one info and %q:\n%s", res.Verdict, res.Stats, want, says, reasons)
	}
}

func TestWorkloadsWithCustomFunctions(t *testing.T) {
	testmark.Slow(t)
	relay := bridgetest.Build(t, "../harness/checker/property/testdata/relay/main.go")
	t.Run("a correct bank", func(t *testing.T) {
		store := new(fakeStore)
		res, h := store.run(t, relay, define(t, bank, harness.Linearizable))
		expect(t, res, harness.Valid, "linearizability for bank accounts")
		if _, ok := store.balances[prefix+"a"]; !ok || len(store.balances) != len(accounts) {
			t.Errorf("the store has %v, want the accounts with the run's prefix", store.balances)
		}
		var exported strings.Builder
		if err := edn.Write(&exported, h); err != nil ||
			!strings.Contains(exported.String(), ":f :transfer, :value {:amount ") {
			t.Errorf("exported %.300s: %v, want a transfer with its amount", exported.String(), err)
		}
	})

	t.Run("a bank that loses money", func(t *testing.T) {
		res, _ := (&fakeStore{broken: true}).run(t, relay, define(t, bank, harness.Linearizable))
		expect(t, res, harness.Invalid, "no order explains the balances")
	})

	t.Run("a correct queue", func(t *testing.T) {
		store := new(fakeStore)
		res, _ := store.run(t, relay, define(t, queue, harness.EventuallyOne))
		expect(t, res, harness.Valid, "no lost writes")
		if len(store.items) > 0 || !store.asked["drain "+prefix] {
			t.Errorf("%d items are left after %v", len(store.items), store.asked)
		}
	})

	t.Run("a queue that loses items", func(t *testing.T) {
		res, _ := (&fakeStore{broken: true}).run(t, relay, define(t, queue, harness.EventuallyOne))
		expect(t, res, harness.Invalid, "lost-item")
		lost := res.Findings[0].Anomalies[0]
		page, err := os.ReadFile(filepath.Join(res.Dir, report.IndexFile))
		if want := "enqueue &#34;" + strings.Trim(lost.Element, `"`); err != nil ||
			!strings.Contains(string(page), want) {
			t.Errorf("the report lacks %s: %v", want, err)
		}
		if !slices.Contains(lost.Core, lost.Ops[0]) {
			t.Errorf("the counterexample %v lacks operation %d", lost.Core, lost.Ops[0])
		}
	})

	t.Run("no keys and no final read", func(t *testing.T) {
		w, store := define(t, queue, harness.EventuallyOne), new(fakeStore)
		w.FinalRead = nil
		res, _ := store.run(t, relay, w)
		expect(t, res, harness.Valid, "")
		if store.asked["get "+prefix] {
			t.Error("the runner read the empty key")
		}
	})
}

func TestDefinitionIsRefusedUnlessItFitsTheStore(t *testing.T) {
	for want, terms := range map[string]harness.Terms{
		"queue needs clients that do drain": {
			Model: harness.EventuallyOne, Abilities: harness.Abilities{Can: []string{"enqueue"}},
		},
		"queue cannot check read-your-writes, which the consistency model session includes": {
			Model: harness.SessionOrder, Abilities: harness.Abilities{Can: functions},
		},
	} {
		if _, err := queue.New(terms); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
