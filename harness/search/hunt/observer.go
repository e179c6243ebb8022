package hunt

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/workloads/together"
)

// A historyObserver reads the history of a round as it is written.
type historyObserver struct {
	mu           sync.Mutex
	partialLine  []byte                    // the beginning of a line
	failing      map[harness.NodeID]string // the errors of the nodes whose last request has failed
	scans, calls map[string]callOutcomes   // see [historyObserver.optionalCallOutcomes]
	mixed        bool                      // the keys name their workloads
	// by node: the key of the first request that has failed since it last served one
	firstFailedKeyByNode map[harness.NodeID]string
	crashesByWorkload    map[string]int // by workload: the crashes before which such a request was its own
	events               keyEventTracker
	writes               int
	lastSetupNote        string
	marks                []activityStart
	loadEnded            atomic.Bool // the load has ended
	answered             atomic.Bool // a client's request has succeeded
	timedOut             atomic.Bool // a node's requests still timed out at the end
	triedWrite           atomic.Bool // a client has sent a write
	membershipReverted   atomic.Bool // a membership change has been reverted
	memberChangeStuck    atomic.Bool // see [neverEnded]
	overloaded           atomic.Bool // the machine was short of CPU for a quarter of the load
}

// An activityStart is the beginning of an activity, see [result.Record].
type activityStart struct {
	activity string
	at       time.Time
}

// activities names the phases of a run.
var activities = map[harness.Phase]string{
	harness.Load: result.LoadActivity, harness.Settle: "settling", harness.Final: "final reads",
}

func newHistoryObserver(r round) *historyObserver {
	return &historyObserver{
		mixed: len(result.WorkloadRowNames(r.Workload)) > 1, marks: []activityStart{{"starting", time.Now()}},
		firstFailedKeyByNode: map[harness.NodeID]string{}, crashesByWorkload: map[string]int{},
		failing: map[harness.NodeID]string{}, scans: map[string]callOutcomes{}, calls: map[string]callOutcomes{},
	}
}

// beginActivity notes the beginning of an activity, unless it has begun before.
func (o *historyObserver) beginActivity(activity string) {
	begun := func(s activityStart) bool { return s.activity == activity }
	if activity != "" && !slices.ContainsFunc(o.marks, begun) {
		o.marks = append(o.marks, activityStart{activity, time.Now()})
		o.loadEnded.Store(activity != result.LoadActivity)
	}
}

// summary returns what the round has done to its keys, and where its time has gone until now.
func (o *historyObserver) summary() result.Record {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := result.Record{Writes: o.writes, Keys: map[string]int{}, Spent: map[string]time.Duration{}}
	for event, keys := range o.events.keys {
		r.Keys[event] = len(keys)
	}
	end := time.Now()
	for _, s := range slices.Backward(o.marks) {
		r.Spent[s.activity] = end.Sub(s.at)
		end = s.at
	}
	return r
}

// crashingWorkload returns the workload that was to blame for most crashes, or "" if that is not
// clear.
func (o *historyObserver) crashingWorkload() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := 0
	for _, n := range o.crashesByWorkload {
		all += n
	}
	for workload, n := range o.crashesByWorkload {
		if n > 1 && 2*n > all {
			return workload
		}
	}
	return ""
}

func (o *historyObserver) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	lines := bytes.Split(append(o.partialLine, p...), []byte("\n"))
	for _, line := range lines[:len(lines)-1] {
		o.readLine(line)
	}
	o.partialLine = lines[len(lines)-1]
	return len(p), nil
}

func (o *historyObserver) readLine(line []byte) {
	var op struct { // a part of harness.Op
		Time          time.Duration
		Process       int
		Kind          harness.Kind
		Phase         harness.Phase
		F, Error, Key string
		ErrorKind     harness.ErrorKind `json:"error_kind"`
		Node          harness.NodeID
		Result        json.RawMessage
		TTL           time.Duration
		Page          *harness.Page
		Action        string
		Fault         *harness.Fault
		Evidence      struct {
			Changes []harness.MemberChange
		}
	}

	// Only the invocations of clients during the load are common enough to be worth skipping.
	if len(o.marks) > 1 && !o.loadEnded.Load() && bytes.Contains(line, []byte(`"kind":"invoke"`)) &&
		!bytes.Contains(line, []byte(`"process":-`)) {
		return
	}
	if json.Unmarshal(line, &op) != nil {
		return
	}

	o.beginActivity(activities[op.Phase])
	if op.Process >= 0 && keyChangeOf(harness.Op{F: op.F, TTL: op.TTL}) != "" {
		o.triedWrite.Store(true)
	}
	if op.Process >= 0 && op.Kind == harness.OK {
		o.answered.Store(true)
	}
	if op.ErrorKind == errorkind.FrequentTimeouts {
		o.timedOut.Store(true)
	}
	if slices.ContainsFunc(op.Evidence.Changes, neverEnded) {
		o.memberChangeStuck.Store(true)
	} else if len(op.Evidence.Changes) > 0 && op.Action == timeline.Heal && op.Kind == harness.OK {
		o.membershipReverted.Store(true)
	}

	switch {
	case op.Kind == harness.Invoke:
		return
	case op.F == harness.EndOp:
		o.beginActivity("checking and stopping")
	case op.Fault != nil && op.Fault.Name == harness.OwnCrash && op.Action == timeline.Inject:
		o.crashesByWorkload[together.Owner(o.firstFailedKeyByNode[op.Fault.Nodes[0]])]++
	case op.Process >= 0 && op.Error != "" && o.failing[op.Node] == "" && o.mixed:
		o.firstFailedKeyByNode[op.Node] = op.Key
	case op.Fault != nil:
		o.events.noteFault(*op.Fault, op.Action == timeline.Inject && op.Kind == harness.OK)
	case op.Process >= 0 && op.Kind == harness.OK && op.Page == nil:
		if change := keyChangeOf(harness.Op{F: op.F, TTL: op.TTL}); change != "" {
			o.writes++
			o.events.noteChange(op.Key, change)
		}
	}

	if op.Process >= 0 && (op.F == harness.Add || op.F == harness.Append) {
		recordCallOutcome(o.calls, op.Key, op.Kind, op.Error)
	}

	switch {
	case op.Page != nil:
		recordCallOutcome(o.scans, op.Page.Prefix, op.Kind, op.Error)
	case op.TTL > 0, op.Process >= 0 && together.Owner(op.Key) == "fields":
		recordCallOutcome(o.calls, op.Key, op.Kind, op.Error)
	case op.Process < 0 && op.F == harness.SettleOp:
		var times []uptime.OverloadPeriod
		var total time.Duration
		_ = json.Unmarshal(op.Result, &times) // it is empty on an idle machine
		for _, t := range times {
			total += t.To - t.From
		}
		o.overloaded.Store(total > op.Time/4)
	case op.F == nodestate.ReportOp:
		var report nodestate.Report
		if json.Unmarshal(op.Result, &report) == nil && report.TimesOut != "" {
			o.timedOut.Store(true)
		}
	case op.Process < 0 && op.F != harness.ReplicaRead:
	case op.Error == "":
		delete(o.failing, op.Node)
	default:
		o.failing[op.Node] = op.Error
	}
}

// keyChangeOf says what an operation does to its key, or returns "".
func keyChangeOf(op harness.Op) string {
	switch {
	case op.F == harness.Delete:
		return "deleted"
	case op.TTL > 0:
		return "given a TTL"
	case op.Changes():
		return "written"
	}
	return ""
}

// allNodesServe reports whether every node has served its last request.
func (o *historyObserver) allNodesServe() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.failing) == 0
}

// failsLateInFinalReads reports whether a node still does not serve some time into the final reads.
func (o *historyObserver) failsLateInFinalReads() bool {
	const patience = 5 * time.Second
	o.mu.Lock()
	defer o.mu.Unlock()
	now := o.marks[len(o.marks)-1]
	return len(o.failing) > 0 && now.activity == activities[harness.Final] && time.Since(now.at) > patience
}

// callOutcomes sums up the calls of a workload's own function.
type callOutcomes struct {
	hasSucceeded bool
	firstError   string // the likeliest to precede all faults
}

// recordCallOutcome adds a call to those of its workload.
func recordCallOutcome(calls map[string]callOutcomes, key string, outcome harness.Kind, failure string) {
	owner := together.Owner(key)
	earlier := calls[owner]
	calls[owner] = callOutcomes{earlier.hasSucceeded || outcome == harness.OK, cmp.Or(earlier.firstError, failure)}
}

// optionalCallOutcomes returns the outcomes of scans, adds, appends, puts with a TTL and calls for
// fields, for each workload that has tried one. The workload of a run with only one has the name "".
func (o *historyObserver) optionalCallOutcomes() map[string]callOutcomes {
	o.mu.Lock()
	defer o.mu.Unlock()
	calls := maps.Clone(o.scans)
	maps.Copy(calls, o.calls) // such a workload can do without its scans
	return calls
}
