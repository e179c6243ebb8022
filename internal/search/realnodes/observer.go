package realnodes

import (
	"bytes"
	"encoding/json"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/checker/uptime"
	"cartwheel/workloads/together"
)

// An observer reads the history of a round as it is written.
type observer struct {
	mu          sync.Mutex
	partial     []byte                  // the beginning of a line
	failing     map[harness.NodeID]bool // the nodes whose last request has failed
	scans, ttls map[string]bool         // see [observer.optionalCalls]
	begun       atomic.Bool             // the nodes have started
	overloaded  atomic.Bool             // the machine was short of CPU for a quarter of the load
}

func (o *observer) Write(p []byte) (int, error) {
	o.begun.Store(true)
	o.mu.Lock()
	defer o.mu.Unlock()
	lines := bytes.Split(append(o.partial, p...), []byte("\n"))
	for _, line := range lines[:len(lines)-1] {
		o.read(line)
	}
	o.partial = lines[len(lines)-1]
	return len(p), nil
}

func (o *observer) read(line []byte) {
	var op struct { // a part of harness.Op
		Time     time.Duration
		Process  int
		Kind     harness.Kind
		F, Error string
		Node     harness.NodeID
		Result   json.RawMessage
		Key      string
		TTL      time.Duration
		Page     *harness.Page
	}
	if json.Unmarshal(line, &op) != nil || op.Kind == harness.Invoke {
		return
	}
	switch {
	case op.Page != nil:
		o.scans = noteCall(o.scans, op.Page.Prefix, op.Kind)
	case op.TTL > 0:
		o.ttls = noteCall(o.ttls, op.Key, op.Kind)
	case op.Process < 0 && op.F == runner.SettleOp:
		var times []uptime.Overload
		var total time.Duration
		_ = json.Unmarshal(op.Result, &times) // it is empty on an idle machine
		for _, t := range times {
			total += t.To - t.From
		}
		o.overloaded.Store(total > op.Time/4)
	case op.Process < 0 && op.F != harness.ReplicaRead:
	case op.Error == "":
		delete(o.failing, op.Node)
	case o.failing == nil:
		o.failing = map[harness.NodeID]bool{op.Node: true}
	default:
		o.failing[op.Node] = true
	}
}

// serving reports whether every node has served its last request.
func (o *observer) serving() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.failing) == 0
}

// noteCall adds a call to those that have succeeded or not, by workload.
func noteCall(calls map[string]bool, key string, outcome harness.Kind) map[string]bool {
	if calls == nil {
		calls = map[string]bool{}
	}
	owner := together.Owner(key)
	calls[owner] = calls[owner] || outcome == harness.OK
	return calls
}

// optionalCalls reports whether a scan or a put with a TTL has succeeded, for each workload that
// has tried one. The workload of a run with only one has the name "".
func (o *observer) optionalCalls() map[string]bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	calls := map[string]bool{}
	maps.Copy(calls, o.scans)
	maps.Copy(calls, o.ttls) // a workload with TTLs can do without its scans
	return calls
}
