package property_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
)

// A gossipStore has every key on all nodes, and sends each write to the others in the background.
// A key is a row of cells, in each of which the latest write wins. A counter has a cell for each
// add. The words switch on delays, claims and defects.
type gossipStore struct {
	words   []string
	cluster *fake.Cluster

	mu      sync.Mutex
	stamp   int
	rows    map[string]cells // by node and key
	pending []gossipMessage
	hiding  map[string]gossipMessage // by node and key: the last message from the other zone
}

type cell struct {
	stamp int
	value *string
}

type cells map[string]cell

func (c cells) newest() (stamp int) {
	for _, one := range c {
		stamp = max(stamp, one.stamp)
	}
	return stamp
}

type gossipMessage struct {
	from, to harness.NodeID
	key      string
	cells    cells
	due      time.Time
}

var twoZones = harness.Zones{"a", "b"}

func (g *gossipStore) has(word string) bool { return slices.Contains(g.words, word) }

// deliver applies a message if it can arrive now.
func (g *gossipStore) deliver(m gossipMessage) bool {
	if time.Now().Before(m.due) || m.from != m.to && !g.cluster.Send(m.from, m.to) {
		return false
	}

	at := string(m.to) + m.key
	if g.has("remote-wins") && twoZones.Of(m.from) != twoZones.Of(m.to) {
		g.hiding[at] = m
	}
	if (g.has("whole-rows") || g.has("half-rows")) && m.cells.newest() < g.rows[at].newest() {
		return true
	}
	if g.rows[at] == nil || g.has("whole-rows") {
		g.rows[at] = cells{}
	}

	for name, c := range m.cells {
		if c.stamp > g.rows[at][name].stamp {
			g.rows[at][name] = c
		}
	}
	return true
}

func (g *gossipStore) write(n harness.NodeID, op harness.Op) error {
	g.stamp++
	changed := cells{}
	if g.has("whole-rows") {
		maps.Copy(changed, g.rows[string(n)+op.Key])
	}

	conditional := op.F == harness.CAS || op.F == harness.PutIfAbsent
	var err error
	if g.has("timeouts") && g.stamp%15 == 0 {
		err = context.DeadlineExceeded
	}

	switch {
	case g.has("read-only-zone") && twoZones.Of(n) == "b", g.has("turns-read-only") && g.stamp > 150,
		g.has("refuses-decrements") && strings.HasPrefix(op.Element, "-"):
		return harness.NotDone(errors.New("read-only"))
	case conditional && (g.has("refuses-"+op.F) || g.valueOf(n, op.Key) != op.Element):
		return harness.ErrOtherValue
	case g.has("drops-decrements") && strings.HasPrefix(op.Element, "-"),
		(err != nil || g.has("loses-writes") && g.rows[string(n)+op.Key] != nil) && g.stamp%2 == 0:
		return err
	case op.F == harness.Add:
		changed[strconv.Itoa(g.stamp)] = cell{g.stamp, &op.Element}
	case op.F == harness.Put, conditional:
		changed[""] = cell{g.stamp, &op.Value}
	default:
		for name, value := range op.Fields.Values {
			changed[name] = cell{g.stamp, value}
		}
	}

	for _, to := range g.cluster.Nodes() {
		m := gossipMessage{n, to, op.Key, changed, time.Now()}
		if g.has("lags") && to != n || g.has("zones") && twoZones.Of(to) != twoZones.Of(n) {
			m.due = m.due.Add(s / 3)
		}
		g.pending = append(g.pending, m)
	}
	return err
}

func (g *gossipStore) valueOf(n harness.NodeID, key string) string {
	if c, ok := g.rows[string(n)+key][""]; ok {
		return *c.value
	}
	return ""
}

func (g *gossipStore) read(n harness.NodeID, op harness.Op) harness.Reading {
	row := g.rows[string(n)+op.Key]
	if m := g.hiding[string(n)+op.Key]; time.Since(m.due) < s/2 {
		row = m.cells
	}

	values, count := map[string]string{}, 0
	for name, c := range row {
		if c.value != nil {
			amount, _ := strconv.Atoi(*c.value)
			values[name], count = *c.value, count+amount
		}
	}

	value, isRegister := values[""]
	if op.Fields != nil || len(row) == 0 {
		return harness.Reading{Fields: values}
	} else if !isRegister {
		value = strconv.Itoa(count)
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: value}}}
}

func (g *gossipStore) do(n harness.NodeID, op harness.Op) (harness.Reading, error) {
	time.Sleep(10 * time.Millisecond)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending = slices.DeleteFunc(g.pending, g.deliver)
	if op.Changes() {
		return harness.Reading{}, g.write(n, op)
	}
	return g.read(n, op), nil
}

// runGossip runs a test such as "counter eventual lags" in virtual time.
func runGossip(t *testing.T, test string) (res harness.Result) {
	words := strings.Fields(test)
	g := &gossipStore{words: words, rows: map[string]cells{}, hiding: map[string]gossipMessage{}}
	terms := harness.Terms{
		Model: harness.ConsistencyModel(words[1]), MergesFields: g.has("merges-fields"),
		Can: strings.Fields("get put cas put-if-absent add get-fields put-fields"),
	}
	terms.Decrements, terms.Rewrites = g.has("decrements"), g.has("rewrites")
	if g.has("zones") {
		terms.Zones, terms.LocalQuorum = twoZones, true
	}

	w, err := kv.New(words[0], terms)
	if err != nil {
		t.Fatal(err)
	}

	described := thirdparty.Store{Name: "gossip", Protocol: thirdparty.NewDriverProtocol(terms.Abilities,
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			return directClient{store: g, node: h.Node}, nil
		})}

	synctest.Test(t, func(t *testing.T) {
		if g.cluster = fake.New(4); g.has("one-node") {
			g.cluster = fake.New(1)
		}

		o := runner.Options{
			Seed: 1, Workload: w, Rate: 50, Time: 8 * s, ConvergeLimit: 2 * s, Cluster: g.cluster,
			Target: described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
		}
		if g.has("partitions") {
			o.Nemesis, o.Time = &nemesis.Partition{Names: []string{"halves"}}, 15*s
		}

		if g.has("idle-script") {
			o.Nemesis = new(idleScript)
			o.Schedule = []harness.Fault{
				{ID: "f1", Kind: "script", Name: "./idle.sh", Nodes: ringNodes[:1], Start: s, Stop: 5 * s},
			}
		}
		if res, err = noisetest.Run(t, o); err != nil {
			t.Fatal(err)
		}
	})
	return res
}

func claimNamed(claims []harness.ClaimResult, name string) harness.ClaimResult {
	for _, c := range claims {
		if c.Name == name {
			return c
		}
	}
	return harness.ClaimResult{}
}

func TestDefectsAreDistinguishedFromReplicationLag(t *testing.T) {
	for test, want := range map[string]string{
		"register eventual zones":             "",
		"register eventual zones remote-wins": "stale-read",
		"register lww zones remote-wins":      "", // the older write may have the later timestamp

		"counter lww lags":                         "",
		"counter lww loses-writes":                 "lost-count",
		"counter quorum+lww loses-writes":          "lost-count stale-read",
		"counter quorum+lww loses-writes rewrites": "",

		"counter eventual drops-decrements":                "", // its client does not offer them
		"counter eventual decrements drops-decrements":     "lost-count",
		"counter quorum decrements drops-decrements":       "lost-count stale-read",
		"counter linearizable decrements drops-decrements": "lost-count",
		"counter eventual decrements zones timeouts":       "",
		"counter session decrements lags timeouts":         "",
		"counter quorum decrements timeouts":               "",
		"counter linearizable decrements timeouts":         "",

		"cas-register eventual":                 "",
		"cas-register eventual turns-read-only": "unrecovered",
		"cas-register quorum turns-read-only":   "unrecovered",

		"fields eventual lags":            "",
		"fields eventual lags whole-rows": "",
		"fields session lags whole-rows":  "",
		"fields eventual lags half-rows":  "divergent",
		"fields lww lags half-rows":       "divergent",
	} {
		res := runGossip(t, test)
		got := strings.Join(slices.Sorted(slices.Values(kindsOf(res))), " ")
		if got != want || res.Verdict == harness.Unknown {
			t.Errorf("%s: got %s with %q, want %q: %q", test, res.Verdict, got, want, res.Reasons)
		}
	}
}

func TestClaimHoldsOnlyIfTheRunCouldHaveViolatedIt(t *testing.T) {
	const merges, local = "merging by field", "no stale reads within a zone"
	for _, c := range []struct {
		test, claim string
		want        harness.ClaimOutcome
		says        string
	}{
		{"fields eventual merges-fields whole-rows", merges, harness.ClaimNotChecked, "no replicas had to merge"},
		{"fields eventual merges-fields whole-rows partitions", merges, harness.ClaimViolated, "fields"},
		{"fields eventual merges-fields partitions", merges, harness.ClaimHeld, "fields"},
		{"fields eventual merges-fields idle-script", merges, harness.ClaimHeld, "assumes that your own fault"},
		{"register eventual zones read-only-zone", local, harness.ClaimNotChecked, "in zone b, no read"},
		{"register eventual zones", local, harness.ClaimHeld, "in zone b"},
		{"fields eventual half-rows lags one-node", "convergence", harness.ClaimHeld, "by repeated reads through n1 alone"},
	} {
		res := runGossip(t, c.test)
		if got := claimNamed(res.Claims, c.claim); got.Outcome != c.want || !strings.Contains(got.Detail, c.says) ||
			(res.Verdict == harness.Valid) == (c.want == harness.ClaimViolated) {
			t.Errorf("%s: got %s with %+v: %q, want %s with %q", c.test, res.Verdict, got, res.Reasons, c.want, c.says)
		}
	}
}

func TestLossIsExplainedWithIndeterminateWritesAndWithoutRereads(t *testing.T) {
	byChecker := map[string]harness.Finding{}
	for _, f := range runGossip(t, "register quorum loses-writes timeouts").Findings {
		byChecker[f.Checker] = f
	}
	lost, stale := byChecker["lasting"], byChecker["recency"]
	hasIndeterminatePut := func(a harness.Anomaly) bool {
		return slices.ContainsFunc(a.Table.Rows, func(r harness.EvidenceRow) bool {
			return strings.HasPrefix(r.What, "put") && strings.HasPrefix(r.Result, "indeterminate")
		})
	}
	if !slices.ContainsFunc(lost.Anomalies, hasIndeterminatePut) {
		t.Errorf("got %+v, want a table with the indeterminate put", lost.Anomalies)
	}
	if keys := lost.Figures["lost"]; keys == 0 || stale.Figures["stale_final_keys"] != keys ||
		stale.Counts["stale-read"] != int(stale.Figures["stale"]+keys) {
		t.Errorf("%v lost keys, but %v and %v", keys, stale.Counts, stale.Figures)
	}
}

func TestFunctionThatNeverSucceedsGetsAWarning(t *testing.T) {
	for test, want := range map[string]string{
		"counter eventual decrements timeouts":           "",
		"counter eventual decrements refuses-decrements": "no decrement ever succeeded",
		"cas-register eventual lags":                     "",
		"cas-register quorum refuses-cas":                "no cas ever succeeded",
	} {
		res, warnings := runGossip(t, test), ""
		for _, f := range res.Findings {
			if f.Checker == "liveness" {
				warnings += strings.Join(f.Warnings, "\n")
			}
		}
		if got, _, _ := strings.Cut(warnings, ","); got != want || res.Verdict != harness.Valid {
			t.Errorf("%s: got %s with the warnings %q; want valid with %q", test, res.Verdict, warnings, want)
		}
		for _, limit := range []string{"satisfied a part of", "not tested, because no call succeeded"} {
			if got := strings.Contains(res.Reasons[0], limit); got != (want != "") {
				t.Errorf("%s: got the headline %q, want %q in it: %v", test, res.Reasons[0], limit, !got)
			}
		}
	}
}

func TestRefusedPutIfAbsentIsDescribedAsRefused(t *testing.T) {
	a := runGossip(t, "cas-register linearizable refuses-put-if-absent").Findings[0].Anomalies[0]
	text := strings.Join(evidence.Explain(a), "\n")
	if !strings.Contains(text, "this operation is enough") || !strings.Contains(text, "refused: its condition") {
		t.Errorf("got\n%s\nwant one sufficient operation, and that it was refused", text)
	}
}
