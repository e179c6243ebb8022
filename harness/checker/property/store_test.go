package property_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/target/thirdparty"
)

// A defect is the one thing that is wrong with a fakeStore.
type defect string

const (
	none         defect = "none"
	dropsWrites  defect = "drops-writes"  // acknowledges every write, and keeps the first of a key
	keepsNothing defect = "keeps-nothing" // acknowledges every write, and keeps none
	staleReads   defect = "stale-reads"   // reads lack the latest writes until writing has stopped
	invents      defect = "invents"       // some reads show what nobody wrote
	appliesTwice defect = "applies-twice"
	fallsBehind  defect = "falls-behind"  // n3 never gets the writes of other nodes
	diverges     defect = "diverges"      // no node gets the writes of others
	resurrects   defect = "resurrects"    // a key's first write is applied again after each later one
	hidesSuccess defect = "hides-success" // reports some writes as failed, and applies them
	isDown       defect = "is-down"       // rejects everything after the first requests

	forgetsDeletes defect = "forgets-deletes" // acknowledges deletes, and applies none
	buriesWrites   defect = "buries-writes"   // a tombstone beats all later writes
	dropsSiblings  defect = "drops-siblings"  // a write also replaces what its context lacks
)

// A version is a write in the log of a key.
type version struct {
	id, value string
	node      harness.NodeID
	replaces  []string // IDs of the versions that it supersedes, with siblings
	deletes   bool
}

func newVersion(number int, n harness.NodeID, write harness.Op) version {
	v := version{
		id: strconv.Itoa(number), value: write.Value, node: n, deletes: write.F == harness.Delete,
		replaces: strings.Fields(string(write.Context)),
	}
	if write.F == harness.Add || write.F == harness.Append {
		v.value = write.Element
	}
	return v
}

// A fakeStore has three nodes that share a log of writes for each key, so it is linearizable
// unless it has a defect. Request counts trigger the defects, so they are deterministic.
type fakeStore struct {
	workload string
	can      []string
	siblings bool
	defect   defect
	form     answerForm // optional
	// Optional hooks for time-dependent defects.
	rejects   func(n harness.NodeID, op harness.Op) bool
	rejection error // optional; the error of rejected requests
	hides     func(v version) bool

	serial sync.Mutex // held during a transaction

	mu                          sync.Mutex
	logs                        map[string][]version
	unread                      map[string]bool // keys that were not read since their last write
	requests, writes, lastWrite int
}

func (s *fakeStore) do(n harness.NodeID, op harness.Op) (r harness.Reading, err error) {
	if op.IsCustom() {
		return s.transact(n, op)
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	s.requests++
	if s.form != nil {
		defer s.form(s, op, &r)
	}
	if s.defect == isDown && s.requests > 30 || s.rejects != nil && s.rejects(n, op) {
		return harness.Reading{}, harness.NotDone(cmp.Or(s.rejection, errors.New("unavailable")))
	}

	log := slices.DeleteFunc(slices.Clone(s.logs[op.Key]), func(v version) bool {
		return v.node != n && (s.defect == diverges || s.defect == fallsBehind && n == "n3") ||
			s.hides != nil && s.hides(v)
	})
	if op.F == harness.Get {
		stale := s.requests-s.lastWrite <= 3
		if s.workload == "delete" { // its clients wait for a fresh read, so only the first is stale
			stale = s.unread[op.Key]
			delete(s.unread, op.Key)
		}
		if s.defect == staleReads && stale {
			log = log[:max(0, len(log)-2)]
		}
		if s.defect == invents && s.requests%5 == 0 {
			log = append(log, version{id: "0", value: "999999"})
		}
		return s.stateAfter(log), nil
	}

	if op.F == harness.CAS && (len(log) == 0 || log[len(log)-1].value != op.Element) {
		return harness.Reading{}, harness.ErrOtherValue
	}
	return s.write(n, op, log)
}

func (s *fakeStore) write(n harness.NodeID, op harness.Op, seen []version) (r harness.Reading, err error) {
	s.writes, s.lastWrite = s.writes+1, s.requests
	v := newVersion(s.writes, n, op)
	if s.defect == dropsSiblings {
		v.replaces = strings.Fields(string(s.stateAfter(seen).Token))
	}
	if s.logs == nil {
		s.logs, s.unread = make(map[string][]version), make(map[string]bool)
	}

	s.unread[op.Key] = true
	log := s.logs[op.Key]
	switch {
	case s.defect == keepsNothing, s.defect == dropsWrites && len(log) > 0:
	case s.defect == forgetsDeletes && v.deletes:
	case s.defect == buriesWrites && len(log) > 0 && log[len(log)-1].deletes:
	case s.defect == appliesTwice:
		log = append(log, v, v)
	case s.defect == resurrects && len(log) > 0:
		log = append(log, v, log[0])
	default:
		log = append(log, v)
	}

	s.logs[op.Key] = log
	if s.defect == hidesSuccess && s.writes%3 == 0 {
		return r, harness.NotDone(errors.New("aborted"))
	}
	if s.siblings {
		if r = s.stateAfter(append(seen, v)); v.deletes {
			r.Write = v.id
		}
	}
	return r, nil
}

// stateAfter returns the state of a key after the writes of a log.
func (s *fakeStore) stateAfter(log []version) (r harness.Reading) {
	if len(log) == 0 {
		return r
	}

	if s.siblings {
		var live []version
		for _, v := range log {
			live = append(slices.DeleteFunc(live, func(old version) bool {
				return slices.Contains(v.replaces, old.id)
			}), v)
		}
		for _, v := range live {
			r.Siblings = append(r.Siblings, harness.Sibling{Value: v.value, Write: v.id, Tombstone: v.deletes})
		}
		for _, v := range log {
			r.Token = append(r.Token, v.id+" "...)
		}
		return r
	}

	if log[len(log)-1].deletes {
		return r
	}

	value, count, items := log[len(log)-1].value, 0, []string{}
	for _, v := range log {
		n, _ := strconv.Atoi(v.value)
		if count += n; s.workload != "set" || !slices.Contains(items, v.value) {
			items = append(items, v.value)
		}
	}

	switch {
	case s.workload == "counter":
		value = strconv.Itoa(count)
	case s.workload == "list-append", s.workload == "set" && slices.Contains(s.can, harness.Add):
		text, _ := json.Marshal(map[string][]string{"items": items})
		value = string(text)
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: value}}}
}

// serve speaks the client protocol on a loopback address until the test ends.
func (s *fakeStore) serve(t *testing.T) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serveConn(conn)
		}
	}()
	return listener.Addr().String()
}

func (s *fakeStore) serveConn(conn net.Conn) {
	defer func() { _ = conn.Close() }()

	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	var hello struct{ Node harness.NodeID }
	if in.Decode(&hello) != nil {
		return
	}

	_ = out.Encode(map[string]any{"protocol": 1, "can": s.can, "contexts": s.siblings})
	for {
		var op harness.Op
		if in.Decode(&op) != nil {
			return
		}
		r, err := s.do(hello.Node, op)
		done := harness.Complete(op, err)
		_ = out.Encode(struct {
			Kind     harness.Kind      `json:"kind"`
			Error    string            `json:"error,omitempty"`
			Siblings []harness.Sibling `json:"siblings,omitempty"`
			Token    []byte            `json:"token,omitempty"`
			Write    string            `json:"write,omitempty"`
			Result   json.RawMessage   `json:"result,omitempty"`
		}{done.Kind, done.Error, r.Siblings, r.Token, r.Write, r.Result})
	}
}

// directProtocol returns the protocol of a [directClient].
func (s *fakeStore) directProtocol(terms harness.Terms) thirdparty.Protocol {
	return thirdparty.NewDriverProtocol(terms.Abilities,
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			return directClient{store: s, node: h.Node}, nil
		})
}

// A directClient calls a node of a store in the same process, for runs on virtual time.
type directClient struct {
	store interface {
		do(harness.NodeID, harness.Op) (harness.Reading, error)
	}
	node  harness.NodeID
	hangs bool // after an error, block until the request times out
}

func (c directClient) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	r, err := c.store.do(c.node, op)
	if err != nil && c.hangs {
		<-ctx.Done()
		return r, ctx.Err()
	}
	return r, err
}

func (c directClient) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Get, Key: key})
}

func (c directClient) Put(
	ctx context.Context, key, value string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Put, Key: key, Value: value, Context: token})
}

func (c directClient) Delete(
	ctx context.Context, key string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return c.Do(ctx, harness.Op{F: harness.Delete, Key: key, Context: token})
}

func (directClient) Close() error { return nil }

func (v version) number() int {
	n, _ := strconv.Atoi(v.id)
	return n
}
