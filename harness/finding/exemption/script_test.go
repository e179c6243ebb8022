package exemption_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/verdict"
	"cartwheel/workloads/kv"
)

// claims are the words by which a script says what its store claims, and which workload it runs.
var claims = map[string]func(*harness.Plan){
	"quorum":    func(p *harness.Plan) { p.Terms.Model = harness.Quorum },
	"lww":       func(p *harness.Plan) { p.Terms.Model = harness.LastWriteWins },
	"listings":  func(p *harness.Plan) { p.Workload, p.Terms.Listings.Model = "scan", harness.Quorum },
	"expiry":    func(p *harness.Plan) { p.Workload = "ttl" },
	"no-repair": func(p *harness.Plan) { p.Terms.Repair = harness.RepairNever },
	"copies":    func(p *harness.Plan) { p.Terms.Replication.N = 3 },
	"4-copies":  func(p *harness.Plan) { p.Terms.Replication.N = 4 },
	"w":         func(p *harness.Plan) { p.Terms.Replication.W = 2 },
	"sloppy":    func(p *harness.Plan) { p.Terms.Replication.Sloppy = true },
	"converges": func(p *harness.Plan) { p.Terms.Replication.Converges = true },
	"majority":  func(p *harness.Plan) { p.Terms.Availability = "majority" },
	"one-peer":  func(p *harness.Plan) { p.Terms.Availability = "peers=1" },
	"starts":    func(p *harness.Plan) { p.Terms.StartsOnDamage = true },
	// These two become part of the faults.
	"no-disk":  func(*harness.Plan) {},
	"survives": func(*harness.Plan) {},
}

// A scriptedRun builds the history of one key on four nodes. A script has the words of [claims], a
// colon, and these steps:
//
//	put=a  put?=a  ttl=a         puts through n1: acknowledged, indeterminate, with a TTL of a minute
//	get=a  get=                  a get through n2
//	scan=k  scan=  scan?         a listing; the last ends after an empty page
//	serve=5s  refuse=5s          n2 answers or fails gets for that time
//	n1=a  n1=  n1=?              a local copy; the last could not be read
//	owners                       n1, n2 and n3 own the key
//	+kill/one=n1  -kill  -!kill  a fault is injected, and is healed, or its heal fails
//	ended                        the last change of members has ended
//	exit=n1  kill=n1             a process exits with status 1, or by SIGKILL
//	announce=n1  remove=n1       it announces its exit, or its container is removed
//	wait=10s
//	end  end?                    the load ends, and the store becomes quiescent or does not
//	final=a,a,,a                 the final reads of n1 to n4; by default all show the last put
type scriptedRun struct {
	plan   harness.Plan
	words  []string
	h      []harness.Op
	now    time.Duration
	phase  harness.Phase
	last   string // the value of the last put
	faults []*scriptedFault

	incidents map[harness.NodeID][]crash.Incident
	final     []string
}

type scriptedFault struct {
	harness.Fault
	evidence harness.Evidence
}

// assess returns the result of a script, with all checkers that such a run has.
func assess(t *testing.T, script string) harness.Result {
	t.Helper()
	words, steps, _ := strings.Cut(script, ":")
	r := &scriptedRun{words: strings.Fields(words), phase: harness.Load}
	r.incidents = map[harness.NodeID][]crash.Incident{}
	r.plan = harness.Plan{Workload: "register", Nodes: []harness.NodeID{"n1", "n2", "n3", "n4"}}
	r.plan.Terms = harness.Terms{
		Model: harness.EventuallyOne, TimeLimits: harness.TimeLimits{Notice: 2 * time.Second, Settle: 20 * time.Second},
	}
	r.plan.Terms.Can = []string{
		harness.Get, harness.Put, harness.Delete, harness.Scan, harness.PutTTL, harness.GetLocal,
	}
	for _, word := range r.words {
		claims[word](&r.plan)
	}

	for step := range strings.FieldsSeq(steps) {
		word, argument, _ := strings.Cut(step, "=")
		r.takeStep(word, argument)
	}
	r.finish()

	w, err := kv.New(r.plan.Workload, r.plan.Terms)
	if err != nil {
		t.Fatal(err)
	}
	w.Events = nil
	return verdict.Assess(t.Context(), r.plan, w, batch.Of(r.h), nil, time.Minute, true).Decide()
}

func (r *scriptedRun) addLines(lines ...harness.Op) {
	for _, op := range lines {
		r.now += 50 * time.Millisecond
		op.Index, op.Time, op.Phase = len(r.h), r.now, cmp.Or(op.Phase, r.phase)
		r.h = append(r.h, op)
	}
}

func (r *scriptedRun) call(done harness.Op, outcome harness.Kind) {
	if done.Kind = outcome; outcome != harness.OK {
		done.Error = "no quorum"
	}
	invocation := done
	invocation.Kind, invocation.Error = harness.Invoke, ""
	invocation.Siblings, invocation.Listing, invocation.Evidence = nil, nil, nil
	r.addLines(invocation, done)
}

func read(process int, function string, n harness.NodeID, value string) harness.Op {
	op := harness.Op{Process: process, F: function, Key: "k", Node: n}
	if value != "" {
		op.Siblings = []harness.Sibling{{Value: value}}
	}
	return op
}

func (r *scriptedRun) takeStep(word, argument string) {
	duration, _ := time.ParseDuration(argument)
	outcome := harness.OK
	if strings.HasSuffix(word, "?") {
		outcome = harness.Info
	}

	switch word = strings.TrimSuffix(word, "?"); word {
	case "put", "ttl":
		put := harness.Op{Process: len(r.h), F: harness.Put, Key: "k", Node: "n1", Value: argument}
		if r.last = argument; word == "ttl" {
			put.TTL = time.Minute
		}
		r.call(put, outcome)
	case "get":
		r.call(read(len(r.h), harness.Get, "n2", argument), harness.OK)
	case "scan":
		page := harness.Op{Process: len(r.h), F: harness.Scan, Node: "n2", Page: &harness.Page{Limit: 9}}
		if page.Listing = (&harness.Listing{Keys: strings.Fields(argument)}); outcome != harness.OK {
			page.Listing.Next = "more"
		}
		r.call(page, harness.OK)
	case "serve", "refuse":
		if word == "refuse" {
			outcome = harness.Fail
		}
		for until := r.now + duration; r.now < until; {
			r.call(read(1, harness.Get, "n2", ""), outcome)
		}
	case "n1", "n2", "n3", "n4":
		if argument == "?" {
			argument, outcome = "", harness.Fail
		}
		r.call(read(harness.FinalProcess, harness.GetLocal, harness.NodeID(word), argument), outcome)
	case "owners":
		answer := read(harness.FinalProcess, harness.Owners, "n1", "")
		answer.Owners = r.plan.Nodes[:3]
		r.call(answer, harness.OK)
	case "ended":
		r.faults[len(r.faults)-1].evidence.ChangeEnded = r.now
	case "exit", "kill", "announce", "remove":
		r.addIncident(word, harness.NodeID(argument))
	case "wait":
		r.now += duration
	case "end":
		r.call(harness.Op{Process: harness.FinalProcess, F: harness.SettleOp, Phase: harness.Settle}, outcome)
		r.phase = harness.Final
	case "final":
		r.final = strings.Split(argument, ",")
	default:
		r.takeFaultStep(word, argument)
	}
}

func (r *scriptedRun) addIncident(word string, n harness.NodeID) {
	incident := map[string]crash.Incident{
		"exit": {Type: crash.Exit, Status: "status 1"}, "kill": {Type: crash.Exit, Status: "status 137"},
		"announce": {Type: crash.AnnouncedExit}, "remove": {Type: crash.Removal, Message: string(n)},
	}[word]

	r.now += 50 * time.Millisecond
	incident.At = r.now
	r.incidents[n] = append(r.incidents[n], incident)
}

func (r *scriptedRun) takeFaultStep(word, nodes string) {
	kind, name, _ := strings.Cut(strings.TrimLeft(word, "+-!"), "/")
	line := harness.Op{Process: harness.NemesisProcess, F: kind, Action: timeline.Inject}
	if word[0] == '+' {
		f := &scriptedFault{Fault: r.newFault(kind, name, nodes)}
		f.evidence = harness.Evidence{Injected: r.now + 100*time.Millisecond, Probes: []harness.Probe{{}}}
		r.faults, line.Fault, line.Evidence = append(r.faults, f), new(f.Fault), new(f.evidence)
		r.call(line, harness.OK)
		return
	}

	var f *scriptedFault // the last active one of this kind
	for _, other := range r.faults {
		if other.Kind == kind && other.evidence.Healed == 0 {
			f = other
		}
	}

	outcome := harness.OK
	if f.evidence.Healed = r.now + 100*time.Millisecond; word[1] == '!' {
		outcome, f.evidence.FailedAt, f.evidence.Problems = harness.Info, r.now, []string{"no answer"}
	}
	if f.CanStay() {
		f.Then = harness.ChangeStays
	}
	line.Action, line.Fault, line.Evidence = timeline.Heal, new(f.Fault), new(f.evidence)
	r.call(line, outcome)
}

func (r *scriptedRun) newFault(kind, name, nodes string) harness.Fault {
	f := harness.Fault{ID: "f" + string(rune('a'+len(r.faults))), Kind: kind, Name: name}
	for n := range strings.SplitSeq(nodes, ",") {
		f.Nodes = append(f.Nodes, harness.NodeID(n))
	}
	f.Diskless = f.EndsProcesses() && slices.Contains(r.words, "no-disk")
	f.SurvivesWipe = f.Diskless && slices.Contains(r.words, "survives")

	switch name {
	case "join":
		f.Nodes, f.Spare = nil, harness.NodeID("new-"+f.ID)
	case "replace":
		f.Spare = harness.NodeID("new-" + f.ID)
	case "bump":
		f.Skew = &harness.Skew{Offset: time.Minute}
	case harness.DiskFull:
		f.Disk = &harness.DiskFault{Full: true}
	case harness.DiskWipe:
		f.Disk = &harness.DiskFault{Empty: true, Stays: true}
	case harness.DiskRotten:
		f.Disk = &harness.DiskFault{Rotten: 1, Stays: true, MustStart: r.plan.Terms.StartsOnDamage}
	}
	return f
}

// finish adds the final phase.
func (r *scriptedRun) finish() {
	r.phase = harness.Final
	if r.final == nil {
		r.final = slices.Repeat([]string{r.last}, len(r.plan.Nodes))
	}

	for i, n := range r.plan.Nodes {
		r.call(read(harness.FinalProcess, harness.ReplicaRead, n, r.final[i]), harness.OK)
	}
	for _, n := range r.plan.Nodes {
		r.addLines(crash.HistoryLines(n, crash.NodeObservation{Lines: 1, Processes: true}, r.incidents[n])...)
	}
	r.call(harness.Op{Process: harness.FinalProcess, F: harness.EndOp}, harness.OK)
}
