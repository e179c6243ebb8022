package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A NodeID names a node of the cluster under test, for example "n1".
type NodeID string

// A Kind is the stage or outcome of an operation.
type Kind string

// Kinds of history lines. Each operation has an Invoke line and at most one completion line.
const (
	Invoke Kind = "invoke"
	OK     Kind = "ok"   // it took effect, and the line has the result
	Fail   Kind = "fail" // it definitely had no effect
	Info   Kind = "info" // unknown: it may take effect at any later time, or never
)

// Actions of a [GetLocal] that compares a node's copy across a crash. Its Element is the fault's
// ID.
const (
	BeforeCrash  = "before-crash"
	AfterRestart = "after-restart"
)

// RepeatedRead is the Element of a [ReplicaRead] that asks a node again within one round of final
// reads. Any other second read of a key through a node begins the next round.
const RepeatedRead = "again"

// LateRead is the Action of a [GetLocal] that was sent after the time to settle. It cannot show that
// a copy has converged in time.
const LateRead = "late"

// AskQuiescent is the Action of the settle phase when the harness polls a third-party store for
// quiescence. Otherwise the store must converge by a deadline.
const AskQuiescent = "ask-quiescent"

// Process numbers of lines that come from no client.
const (
	NemesisProcess = -1 // faults: Op.Fault says which
	FinalProcess   = -2 // the harness's own reads and audits of replicas, mostly after the load
)

// Functions of the final process, besides [ReplicaRead] and [Audit]. They show in the history
// whether the run was complete.
const (
	// SettleOp waits for the cluster to become quiescent. If that times out, it is an Info with the
	// reason.
	SettleOp = "settle"
	// EndOp is the last operation of a complete run. It is an Info if something was wrong with the
	// run itself. A history without it was cut short.
	EndOp = "end"
)

// A Phase is a part of a run.
type Phase string

// Phases, in the order of a run.
const (
	Load Phase = "load" // clients work and faults are injected
	// all faults are healed; the harness waits until the cluster is quiescent
	Settle Phase = "settle"
	Final  Phase = "final" // every key is read on every replica
)

// An Op is one line of a history: an invocation or its completion. A completion repeats the fields
// of its invocation. docs/reference/HISTORY.md explains the names of the fields on disk. Unset
// fields are left out.
type Op struct {
	Index int `json:"index"` // position in the history, from 0
	Line  int `json:"-"`     // line number in the source file, from 1; 0 if not read from one
	// since the load began, by one monotonic clock
	Time time.Duration `json:"time"`
	// a logical client; after an Info the thread continues as a new process
	Process int  `json:"process"`
	Kind    Kind `json:"kind"`
	// get, put, delete, replica-read, ..., or the kind of a fault
	F     string `json:"f"`
	Key   string `json:"key,omitempty"`
	Node  NodeID `json:"node,omitempty"` // the node that was asked
	Phase Phase  `json:"phase,omitempty"`

	Value string `json:"value,omitempty"` // written by a put; unique among all puts of a key
	// The Token of an earlier answer. A put or delete supersedes all that it covers. A get must
	// show at least that.
	Context []byte `json:"context,omitempty"`
	// what the operation means to the workload: "add", "remove"
	Action  string   `json:"action,omitempty"`
	Element string   `json:"element,omitempty"` // the argument of Action
	Request *Request `json:"request,omitempty"` // nil: use the plan's default options
	// put: the value expires after this time, in whole seconds; 0: never
	TTL  time.Duration `json:"ttl,omitempty"`
	Page *Page         `json:"page,omitempty"` // of a scan
	// of a request to a [Doer] about a row; a history never has them
	Fields *Fields `json:"-"`

	// the keys of a custom function that has several; Key is then empty
	Keys []string `json:"keys,omitempty"`
	// arguments of a custom function: any JSON that its workload and its clients agree on
	Args json.RawMessage `json:"args,omitempty"`
	// the custom function changes nothing, so its failure is always a Fail
	ReadOnly bool `json:"read_only,omitempty"`
	// the response to a custom function, any JSON
	Result json.RawMessage `json:"result,omitempty"`

	Siblings []Sibling `json:"siblings,omitempty"` // seen by a read, or left behind by a put
	Listing  *Listing  `json:"listing,omitempty"`  // the answer to a scan
	Owners   []NodeID  `json:"owners,omitempty"`   // the answer to [Owners]
	// of a completed write: the key in the store, if it is unusual; see Traffic.UnusualKeys
	StoredKey string `json:"stored_key,omitempty"`
	// of a completed write: the names of the unusual forms of its key and of its value, if any
	KeyForm   string `json:"key_form,omitempty"`
	ValueForm string `json:"value_form,omitempty"`
	// the context that came with the answer; it covers exactly Siblings
	Token []byte `json:"token,omitempty"`
	// delete: the write ID of its tombstone in later Siblings, if the client chose one
	Write string `json:"write,omitempty"`
	// replica read: a digest of the copy; equal copies have equal digests
	State string `json:"state,omitempty"`
	Meta  *Meta  `json:"meta,omitempty"` // how the store says it served the request
	// audit: the invariant violations that the node found; [ModelTest]: those that its model found
	Flaws []Flaw `json:"flaws,omitempty"`
	Error string `json:"error,omitempty"`
	// set if the error comes from the harness, and checkers must not take it for the store's answer
	ErrorKind ErrorKind `json:"error_kind,omitempty"`
	// the error says that the request was invalid or that stored data is corrupt
	Blamed bool `json:"blamed,omitempty"`
	// it was pending when the run was interrupted, so its failure says nothing about the store
	GivenUp bool `json:"given_up,omitempty"`
	// the store's own answer, if the client reports it
	Answer *Answer `json:"answer,omitempty"`

	Fault    *Fault    `json:"fault,omitempty"`    // lines of faults
	Evidence *Evidence `json:"evidence,omitempty"` // lines of faults, on completion
}

// An ErrorKind names an error of the harness itself, such as "no-client". Package history/errorkind
// lists the kinds. Later releases may add further ones.
type ErrorKind string

// A Request has the options of one operation.
type Request struct {
	Read  ReadOptions  `json:"read,omitzero"`
	Write WriteOptions `json:"write,omitzero"`
	// the write may exceed the store's limits on siblings or on sizes, so the store may refuse it
	MayBeFull bool `json:"may_be_full,omitempty"`
}

// Options returns a request's own options, or else those of its run.
func (o Op) Options(p Plan) Request {
	if o.Request != nil {
		return *o.Request
	}
	return Request{Read: p.Read, Write: p.Write}
}

// A Page is the request of a [Scan].
type Page struct {
	Prefix string `json:"prefix"`
	Limit  int    `json:"limit"`           // the most keys that the answer may have; at least 1
	After  string `json:"after,omitempty"` // the Next of the page before; empty: the first page
}

// Fields are the request of a [GetFields], a [PutFields], or a [GetLocal] of a row.
type Fields struct {
	Names  []string           // to read
	Values map[string]*string // to write; nil removes a field, and other fields stay as they are
	Create bool               // this is the first write of the row
}

// A Listing is the answer to a [Scan]. Any page may be short or empty.
type Listing struct {
	Keys []string `json:"keys,omitempty"`
	Next string   `json:"next,omitempty"` // an opaque token; empty: this is the last page
}

// AllKeys returns the keys of an operation: none, one or several.
func (o Op) AllKeys() []string {
	if o.Key != "" {
		return []string{o.Key}
	}
	return o.Keys
}

// Select returns a copy of the lines for which keep is true. It calls keep twice for each line,
// because a slice of such large values that grows step by step wastes much memory.
func Select(h []Op, keep func(*Op) bool) []Op {
	count := 0
	for i := range h {
		if keep(&h[i]) {
			count++
		}
	}
	kept := make([]Op, 0, count)
	for i := range h {
		if keep(&h[i]) {
			kept = append(kept, h[i])
		}
	}
	return kept
}

// A Sibling is one version that a read showed.
type Sibling struct {
	Value     string `json:"value,omitempty"`
	Tombstone bool   `json:"tombstone,omitempty"`
	// the store's own ID for the write, if it has one
	Write string `json:"write,omitempty"`
}

// MisfitValue returns what a history has for a stored value that begins like the value identity,
// but is not what a client would have written to its key.
func MisfitValue(identity, how string) string { return identity + " (" + how + ")" }

// IdentityOf returns the identity of a [MisfitValue]. Any other value is its own identity.
func IdentityOf(value string) string {
	identity, _, _ := strings.Cut(value, " (")
	return identity
}

// Unfinished is the kind of [Flaw] for background work that did not finish after the last fault was
// healed.
const Unfinished = "unfinished"

// A Flaw is an invariant violation that was found in a node.
type Flaw struct {
	Kind  string `json:"kind"`
	Count int    `json:"count"` // how often it was found; at least 1
	What  string `json:"what"`  // a sentence without the node's name
	// the name of the rule that was violated, if Kind stands for several
	Invariant string `json:"invariant,omitempty"`
	Key       string `json:"key,omitempty"` // the key that it is about, if any
	// how long before the end of the audit a monitor saw the violation; 0: not known
	Age time.Duration `json:"age,omitempty"`
}

// SiblingSet returns a string that is equal for equal sets of siblings, in any order.
func SiblingSet(siblings []Sibling) string {
	lines := make([]string, 0, len(siblings))
	for _, s := range siblings {
		lines = append(lines, fmt.Sprintf("%q %t %q", s.Value, s.Tombstone, s.Write))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// CopyState identifies the copy that a replica read returned: by its digest, or by its contents if
// the store has no digests. Equal copies have equal strings.
func (o Op) CopyState() string {
	if o.State != "" {
		return o.State
	}
	return SiblingSet(o.Siblings) + string(o.Result)
}

// Meta is what a store reports about how it served a request. Stores that report nothing omit it.
type Meta struct {
	Coordinator NodeID  `json:"coordinator,omitempty"`
	Forwarded   bool    `json:"forwarded,omitempty"`
	Replies     []Reply `json:"replies,omitempty"`
	Hinted      int     `json:"hinted,omitempty"`   // hints that fallback nodes stored
	Degraded    bool    `json:"degraded,omitempty"` // the quorum was reached only with fallback nodes
	// write: only the coordinator has it on disk for certain
	Buffered bool `json:"buffered,omitempty"`
	// replicas that were repaired before the answer
	Repairs int `json:"repairs,omitempty"`
	// read with a floor: how often the replicas were asked again
	Rounds int `json:"rounds,omitempty"`
	// put that may be repeated: how often it was sent
	Attempts int `json:"attempts,omitempty"`
}

// A Reply is the answer of one replica.
type Reply struct {
	Node NodeID `json:"node"`
	For  NodeID `json:"for,omitempty"` // the owner that this node stood in for
	// ok, stale, notfound, repaired, failed, timeout, skipped
	State string        `json:"state"`
	RTT   time.Duration `json:"rtt,omitempty"`
}

// Definite reports whether an error of a [Client] is a definite failure: the operation had no
// effect and never will. Such an error has a method Definite() bool that returns true. After any
// other error the outcome is indeterminate. If in doubt, leave an error indeterminate: that can
// hide a bug in the store, but never causes a false report.
func Definite(err error) bool {
	var d interface{ Definite() bool }
	return errors.As(err, &d) && d.Definite()
}

// NotDone marks an error as a definite failure: the operation had no effect and never will. See
// [Definite].
func NotDone(err error) error { return notDoneError{err} }

type notDoneError struct{ error }

func (notDoneError) Definite() bool  { return true }
func (e notDoneError) Unwrap() error { return e.error }

// Complete returns the completion of an operation whose client call returned err.
//
//   - OK: there was no error
//   - Fail: a read failed, or a write was definitely not done. A compare-and-set that found
//     another value is a Fail without an Error
//   - Info: the outcome of the write is indeterminate
func Complete(op Op, err error) Op {
	switch {
	case err == nil:
		op.Kind = OK
	case errors.Is(err, ErrOtherValue):
		op.Kind, op.Error = Fail, ""
	case !op.Changes(), Definite(err):
		op.Kind, op.Error = Fail, err.Error()
	default:
		op.Kind, op.Error = Info, err.Error()
	}

	if err != nil {
		op.ErrorKind = errorKindOf(err)
	}
	return op
}

func errorKindOf(err error) ErrorKind {
	var marked interface{ ErrorKind() ErrorKind }
	if errors.As(err, &marked) {
		return marked.ErrorKind()
	}
	return ""
}
