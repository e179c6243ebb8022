package apiclient

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/types/dynamicpb"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/secret"
)

// A fakeStore has three nodes that share their data, so it is linearizable unless it loses writes.
// In the middle of the load, n2 is cut off and does nothing.
//
// An answer is "STATUS BODY", or for gRPC "OK" and a message in the text format. It may have $key,
// $value, $previous, $node, $count and $id.
type fakeStore struct {
	get, put string // further fields of the description, one in each line
	scan     string // its further fields; empty: the store has neither scan nor put-ttl
	proto    string // the syntax and the messages GetReply and PutReply; empty: HTTP

	created, replaced, found, missing string
	refusedWrite, refusedRead         string // of a node that is cut off
	losesWrites                       bool   // such a node gives its usual acknowledgement
	takesRefusedWrites                bool   // such a node stores a write, whatever it answers
	ignoresTTL                        bool
	listsDeleted                      bool
	listedAs                          string   // a format for the keys of a page; optional
	listedAfterKey                    []string // further items of a page
	listsInclusively, omitsEmptyList  bool
	listsBelowCursor                  bool // the cursor replaces the prefix
	// override may replace the answer to a request, which then has no effect.
	override func(r fakeRequest) string

	test    engine.Test
	secrets secret.Set
	spills  bool   // the history is checked as a long one
	dir     string // for the run's files; optional
}

type fakeRequest struct {
	harness.Op
	sinceLoad time.Duration // negative before the load
	stored    string
	exists    bool
	count     int
}

// A runningStore is a fakeStore in one run, and the protocol of its clients.
type runningStore struct {
	fakeStore
	*API

	mu        sync.Mutex
	values    map[string]string
	expiries  map[string]time.Time // of all keys that were ever written; zero: never
	loadBegan time.Time
	count     int
	rand      *rand.Rand
}

func (s *runningStore) respond(op harness.Op) string {
	time.Sleep(time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()

	maps.DeleteFunc(s.values, func(key, _ string) bool {
		return !s.expiries[key].IsZero() && time.Now().After(s.expiries[key]) && !s.ignoresTTL
	})

	s.count++
	r := fakeRequest{Op: op, sinceLoad: -1, count: s.count}
	r.stored, r.exists = s.values[op.Key]
	if !s.loadBegan.IsZero() {
		r.sinceLoad = time.Since(s.loadBegan)
	}

	id := make([]byte, 10)
	for i := range id {
		id[i] = byte('g' + s.rand.IntN(20))
	}

	node := map[harness.NodeID]string{"n1": "alpha", "n2": "beta", "n3": "gamma"}[op.Node]
	value := r.stored
	if op.F == harness.Put {
		value = op.Value
	}

	pairs := []string{
		"$key", op.Key, "$value", value, "$previous", r.stored,
		"$node", node, "$count", strconv.Itoa(s.count), "$id", string(id),
	}
	answer := s.apply(r)
	for i := 1; i < len(pairs) && strings.Contains(answer, " {"); i += 2 {
		quoted := encodeJSON(pairs[i])
		pairs[i] = string(quoted[1 : len(quoted)-1])
	}
	return strings.NewReplacer(pairs...).Replace(answer)
}

func (s *runningStore) apply(r fakeRequest) string {
	if s.override != nil {
		if answer := s.override(r); answer != "" {
			return answer
		}
	}

	isCutOff := r.Node == "n2" && r.sinceLoad > time.Second && r.sinceLoad < 3*time.Second
	if isCutOff && s.takesRefusedWrites && r.F != harness.Get {
		s.values[r.Key] = r.Value
	}

	switch {
	case !isWrite(r.F) && isCutOff:
		return cmp.Or(s.refusedRead, "503 no quorum")
	case r.F == harness.Scan:
		return s.listKeys(*r.Page)
	case r.F == harness.Get && !r.exists:
		return cmp.Or(s.missing, "404 no such key")
	case r.F == harness.Get:
		return cmp.Or(s.found, `200 {"value":"$value"}`)
	case isCutOff && !s.losesWrites:
		return cmp.Or(s.refusedWrite, "503 no quorum")
	case !isCutOff && r.F == harness.Delete:
		delete(s.values, r.Key)
	case !isCutOff:
		s.values[r.Key], s.expiries[r.Key] = r.Value, time.Time{}
		if r.TTL > 0 {
			s.expiries[r.Key] = time.Now().Add(r.TTL)
		}
	}

	if r.exists && s.replaced != "" {
		return s.replaced
	}
	return cmp.Or(s.created, "200")
}

func (s *runningStore) listKeys(page harness.Page) string {
	if s.listsBelowCursor {
		page.Prefix = cmp.Or(page.After, page.Prefix)
	}

	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(s.expiries)), func(key string) bool {
		_, exists := s.values[key]
		return !exists && !s.listsDeleted || !strings.HasPrefix(key, page.Prefix) || key < page.After ||
			key == page.After && !s.listsInclusively
	})

	answer := map[string]any{"more": len(keys) > page.Limit, "partial": false}
	if len(keys) > page.Limit {
		keys, answer["cursor"] = keys[:page.Limit], keys[page.Limit-1]
	}
	for i, key := range keys {
		keys[i] = fmt.Sprintf(cmp.Or(s.listedAs, "%s"), key)
	}
	for i := len(keys); i > 0; i-- {
		keys = slices.Insert(keys, i, s.listedAfterKey...)
	}
	if len(keys) > 0 || !s.omitsEmptyList {
		answer["keys"] = keys
	}
	return "200 " + string(encodeJSON(answer))
}

type fakeTransport struct {
	store *runningStore
	node  harness.NodeID
}

func (fakeTransport) Close() error { return nil }

func (t fakeTransport) send(ctx context.Context, name string, v variables) (e exchange, err error) {
	if ctx.Err() != nil {
		return e, ctx.Err()
	}

	op := harness.Op{F: name, Node: t.node, Key: v[keyVariable].(string), Value: v[valueVariable].(string)}
	switch name {
	case harness.Scan:
		op.Page = &harness.Page{
			Prefix: textOf(v[prefixVariable]), Limit: v[limitVariable].(int), After: textOf(v[nextVariable]),
		}
	case harness.PutTTL:
		op.TTL = time.Duration(v[ttlMillisVariable].(int64)) * time.Millisecond
	}

	status, body, _ := strings.Cut(t.store.respond(op), " ")
	e = exchange{function: t.store.description.functions[name], request: name + " " + op.Key}

	schema := t.store.schema.Load()
	if schema != nil {
		e.function = schema.functions[name]
	}
	if status != "OK" {
		code, _ := strconv.Atoi(status)
		response := &http.Response{StatusCode: code, Body: io.NopCloser(strings.NewReader(body))}
		e.answer, err = readHTTPAnswer(response, true)
		return e, err
	}

	reply := dynamicpb.NewMessage(schema.methods[name].Output())
	err = prototext.Unmarshal([]byte(body), reply)
	e.answer = &answer{status: status, meaning: statusSuccess}
	e.answer.setTypedMessage(reply)
	return e, err
}

func (s *runningStore) openClient(n harness.NodeID) *Client {
	c := s.API.Open("", login.Login{}, nil)
	c.transport = fakeTransport{s, n}
	return c
}

func (s *runningStore) Open(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
	return s.openClient(h.Node), nil
}

func (s *runningStore) Abilities(context.Context, thirdparty.Hello) (harness.Abilities, error) {
	return s.API.Abilities(), nil
}

func (s *runningStore) Initialize(ctx context.Context, h thirdparty.Hello) error {
	return s.openClient(h.Node).CheckMissingKey(ctx)
}

func (s *runningStore) LearnUsualAnswers(
	ctx context.Context, prefix string, valueEndings []string, nodes []thirdparty.Hello,
) error {
	var openers []func() (*Client, error)
	for _, h := range nodes {
		openers = append(openers, func() (*Client, error) { return s.openClient(h.Node), nil })
	}

	defer func() { s.loadBegan = time.Now() }()
	return s.API.LearnUsualAnswers(ctx, prefix, valueEndings, openers)
}

const fakeService = `
service KV { rpc Get(Request) returns (GetReply); rpc Put(Request) returns (PutReply); }
message Request { oneof k { string key = 1; } oneof v { string value = 2; } }`

// start parses the description. A later line of get or put replaces an earlier one for the same field.
func (s fakeStore) start(t *testing.T) *runningStore {
	t.Helper()
	protocol, text := HTTP, "delete: {call: DELETE /$key}\n"
	fields := map[string]string{"get": "call: GET /$key", "put": "call: PUT /$key/$value"}
	if s.proto != "" {
		file := filepath.Join(t.TempDir(), "kv.proto")
		if err := os.WriteFile(file, []byte(s.proto+fakeService), 0o644); err != nil {
			t.Fatal(err)
		}

		protocol, text = GRPC, fmt.Sprintf("proto: %q\n", file)
		fields = map[string]string{"get": "call: Get\nbody: {key: $key}", "put": "call: Put\nbody: {key: $key, value: $value}"}
	}

	furtherFields := map[string]string{"get": "value: value\n" + s.get, "put": s.put}
	if s.scan != "" {
		text += "put-ttl: {call: PUT /$key/$value/$ttl_millis}\n"
		fields["scan"], furtherFields["scan"] = "call: GET /$prefix/$limit/$next\nkeys: keys", s.scan
	}

	for function, further := range furtherFields {
		byName := map[string]string{}
		for line := range strings.SplitSeq(fields[function]+"\n"+further, "\n") {
			name, _, _ := strings.Cut(line, ":")
			byName[name] = line
		}
		text += function + ":\n  " + strings.Join(slices.Sorted(maps.Values(byName)), "\n  ") + "\n"
	}

	api, err := parseAPI(protocol, text)
	if err != nil {
		t.Fatalf("%v, in:\n%s", err, text)
	}
	return &runningStore{
		fakeStore: s, API: api, values: map[string]string{}, expiries: map[string]time.Time{},
		rand: rand.New(rand.NewPCG(1, 2)),
	}
}

// run tests the store in virtual time.
func (s fakeStore) run(t *testing.T) (res harness.Result) {
	t.Helper()
	store := thirdparty.Store{Name: "fake", Nodes: 3, Model: harness.Linearizable, Protocol: s.start(t)}

	test := s.test
	test.Seed, test.Nemesis, test.Workload = 1, engine.NoNemesis, cmp.Or(test.Workload, "unique")
	test.Rate, test.Time, test.TimeLimits.Settle = 50, cmp.Or(test.Time, 5*time.Second), 3*time.Second

	synctest.Test(t, func(t *testing.T) {
		r, err := engine.PrepareRun(t.Context(), store, test, engine.Env{Secrets: s.secrets, Results: s.dir})
		if err != nil {
			t.Fatal(err)
		}

		if s.spills {
			r.Options.Batches.SpillBytes = 1
		}

		r.Options.Cluster, r.Options.Target, r.Options.PreviewEvery = fake.New(3), store.Connect(r.Session), time.Second
		if res, err = runner.Run(t.Context(), r.Options); err != nil {
			t.Fatal(err)
		}
	})
	return res
}

var advicePattern = regexp.MustCompile(`(If .*), set this in api\.(\w+):((?:\n  .*)+)`)

// followAdvice adds the lines that a result offers for a meaning to the description.
func (s fakeStore) followAdvice(t *testing.T, res harness.Result, meaning string) fakeStore {
	t.Helper()
	for _, advice := range advicePattern.FindAllStringSubmatch(strings.Join(res.Reasons, "\n"), -1) {
		if strings.Contains(advice[1], meaning) {
			descriptions := map[string]*string{"get": &s.get, "put": &s.put, "scan": &s.scan}
			*descriptions[advice[2]] += strings.ReplaceAll(advice[3], "\n  ", "\n")
			return s
		}
	}

	t.Fatalf("got no advice for %q: %s", meaning, strings.Join(res.Reasons, "\n"))
	return s
}

// expect runs the store, and checks the verdict and parts of its reasons.
func (s fakeStore) expect(t *testing.T, want harness.Verdict, parts ...string) harness.Result {
	t.Helper()
	res := s.run(t)
	reasons := strings.Join(res.Reasons, "\n")
	isMissing := func(part string) bool { return !strings.Contains(reasons, part) }
	if res.Verdict != want || slices.ContainsFunc(parts, isMissing) {
		t.Fatalf("got %s, want %s with %q, for get %q and put %q:\n%s", res.Verdict, want, parts, s.get, s.put, reasons)
	}
	return res
}
