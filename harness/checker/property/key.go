package property

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/field"
	"cartwheel/harness/history/timeline"
)

// A Type is the data type of all keys of a history.
type Type int

// Data types.
const (
	Register Type = iota // puts replace the value
	Set                  // elements are added
	List                 // elements are appended
	Counter              // integers are added
)

// InitialPutAction is the action of a put that no client sent. It stands for the value that a
// register had before the history, so every write replaces it, also under last-write-wins.
const InitialPutAction = "initial"

// An operation is an invocation with its outcome.
type operation struct {
	inv, done *harness.Op   // done is inv if the operation never completed
	outcome   harness.Kind  // OK, Fail or Info
	end       time.Duration // completion time if it succeeded; otherwise timeline.Forever

	value  string   // write: the value or element; empty for a delete
	shown  []string // read: the values or elements; sorted, except in a list
	number int      // counter: the amount that was added, or the count that was read

	// For an indeterminate write, see [expiryModel.confirmIndeterminateWrites].
	firstShownBy *operation
}

// operationOf returns a call as an operation, which still has to be decoded.
func operationOf(c calls.Call) operation {
	o := operation{inv: c.Inv, done: c.Inv, outcome: c.Done.Kind, end: c.AckedAt()}
	if c.Completed() {
		o.done = c.Done
	}
	return o
}

func (o *operation) isWrite() bool { return o.inv.F != harness.Get && o.inv.Changes() }

// lineIndices returns the indices of the operations' lines in the history.
func lineIndices(ops ...*operation) (indices []int) {
	for _, o := range ops {
		indices = append(indices, o.inv.Index, o.done.Index)
	}
	return indices
}

// A keyHistory holds the operations on one key, in the order of their invocations.
type keyHistory struct {
	name        string
	typ         Type
	history     []harness.Op          // the key's batch, for explanations
	faults      []timeline.Window     // all that were attempted
	ops         []*operation          // writes, and reads that succeeded
	acked       []*operation          // writes that succeeded
	byValue     map[string]*operation // writes by value; "" maps to the delete that may have been last
	finalRounds [][]*operation        // every attempt at a final read
	localReads  []*operation          // every attempt to read a node's local copy at the end

	// repeatedWrites has, for a value that was written more than once, the writes that byValue held
	// earlier. Both the start times and the end times of these writes ascend.
	repeatedWrites map[string][]*operation
	decremented    bool // a negative number may have been added to the counter
	emptyPut       bool // a put wrote the empty string, which byValue does not tell from a delete
}

// successfulReads returns the reads that succeeded.
func (k *keyHistory) successfulReads() iter.Seq[*operation] {
	return func(yield func(*operation) bool) {
		for _, o := range k.ops {
			if !o.isWrite() && !yield(o) {
				return
			}
		}
	}
}

// groupByKey groups a history by key. It fails if a response is not a value of the data type, or if
// an element may be in a list twice: a read would not say which append of that element it shows.
func groupByKey(t Type, h []harness.Op) ([]*keyHistory, error) {
	keys := make(map[string]*keyHistory)
	all, faults := calls.FromHistory(h), timeline.Attempts(h)
	ops := make([]operation, len(all))
	for i, c := range all {
		o := &ops[i]
		*o = operationOf(c)
		if o.inv.Page != nil ||
			o.inv.Process < 0 && o.inv.F != harness.ReplicaRead && (o.inv.F != harness.GetLocal || o.inv.Action != "") {
			continue
		}
		if err := o.decode(t); err != nil && o.inv.F == harness.GetLocal {
			o.outcome = harness.Fail // a node may store its copy in a format of its own
		} else if err != nil {
			return nil, err
		}

		k := keys[o.inv.Key]
		if k == nil {
			k = &keyHistory{name: o.inv.Key, typ: t, history: h, faults: faults, byValue: make(map[string]*operation)}
			keys[k.name] = k
		}
		if other := k.repeatedAppend(o); other != nil {
			return nil, fmt.Errorf("ops %d and %d both append %s to key %q: elements must be unique",
				other.inv.Index, o.inv.Index, story.Value(o.value), k.name)
		}
		k.add(o)
	}

	return slices.SortedFunc(maps.Values(keys), func(a, b *keyHistory) int {
		return strings.Compare(a.name, b.name)
	}), nil
}

// repeatedAppend returns an earlier append of the element that o appends, unless either has failed.
func (k *keyHistory) repeatedAppend(o *operation) *operation {
	if k.typ != List || !o.isWrite() || o.outcome == harness.Fail {
		return nil
	}
	return k.latestWriteOfValue(o.value, o.inv.Time)
}

func (k *keyHistory) add(o *operation) {
	if o.inv.Process < 0 && o.inv.F == harness.GetLocal {
		k.localReads = append(k.localReads, o)
		return
	}
	if o.inv.F == harness.ReplicaRead {
		k.addFinalRead(o)
	}
	if o.isWrite() || o.outcome == harness.OK {
		k.ops = append(k.ops, o)
	}

	if !o.isWrite() {
		return
	}
	if o.outcome == harness.OK && field.MayBeDropped(k.name) {
		// The store may drop this write, so treat it as indeterminate.
		o.outcome, o.end = harness.Info, timeline.Forever
	}
	if o.outcome == harness.OK && o.inv.Action != otherZoneAction {
		k.acked = append(k.acked, o)
	}

	k.decremented = k.decremented || o.number < 0 && o.outcome != harness.Fail
	k.emptyPut = k.emptyPut || o.value == "" && !o.isDelete()
	switch other := k.byValue[o.value]; {
	case other == nil || other.outcome == harness.Fail:
		k.byValue[o.value] = o
	case o.outcome != harness.Fail && o.end > other.end:
		if k.repeatedWrites == nil {
			k.repeatedWrites = make(map[string][]*operation)
		}
		k.byValue[o.value], k.repeatedWrites[o.value] = o, append(k.repeatedWrites[o.value], other)
	}
}

func (k *keyHistory) addFinalRead(read *operation) {
	nodeOf := func(r *operation) harness.NodeID { return r.inv.Node }
	k.finalRounds = finalstate.AppendRead(k.finalRounds, read, read.inv, nodeOf)
}

// latestWriteOfValue returns the write of a value that ended last, among those that may have taken
// effect by a time. It returns nil if there is none.
func (k *keyHistory) latestWriteOfValue(value string, by time.Duration) *operation {
	if w := k.byValue[value]; w != nil && w.outcome != harness.Fail && w.inv.Time <= by {
		return w
	}
	earlier := k.repeatedWrites[value]
	if n := sort.Search(len(earlier), func(i int) bool { return earlier[i].inv.Time > by }); n > 0 {
		return earlier[n-1]
	}
	return nil
}

// newestShownWrite returns the write that ended last among those that a read may show, or nil for
// the initial state. known is false if the read shows a phantom, which [PhantomsChecker] reports.
func (k *keyHistory) newestShownWrite(read *operation) (newest *operation, known bool) {
	if len(read.shown) == 0 {
		return k.latestWriteOfValue("", read.end), true
	}
	for _, value := range read.shown {
		w := k.latestWriteOfValue(value, read.end)
		if w == nil {
			return nil, false
		}
		newest = laterWrite(newest, w)
	}
	return newest, true
}

// laterWrite returns the write that ended later. Only v may be nil.
func laterWrite(v, w *operation) *operation {
	if v == nil || w.end > v.end {
		return w
	}
	return v
}

// decode fills in what the operation wrote or read.
func (o *operation) decode(t Type) (err error) {
	if o.isWrite() {
		if o.value = o.inv.Element; t == Register {
			o.value = o.inv.Value
		}
		if t == Counter {
			if o.number, err = strconv.Atoi(o.value); err != nil || o.number == 0 {
				return fmt.Errorf("op %d adds %q, which is zero or not an integer", o.inv.Index, o.value)
			}
		}
		return nil
	}

	if o.outcome != harness.OK {
		return nil
	}

	live := o.done.Siblings
	if slices.ContainsFunc(live, func(s harness.Sibling) bool { return s.Tombstone }) {
		live = index.Live(live)
	}

	for _, s := range live {
		switch t {
		case Register:
			o.shown = append(o.shown, s.Value)
		case Counter:
			if o.number, err = strconv.Atoi(s.Value); err != nil || len(live) > 1 {
				return fmt.Errorf("op %d shows %s, which is not an integer", o.done.Index, story.Siblings(live))
			}
		default:
			var v struct{ Items []string }
			if json.Unmarshal([]byte(s.Value), &v) != nil || !strings.Contains(s.Value, `"items"`) {
				return fmt.Errorf(`op %d shows %s, which is not a list such as {"items":["1","2"]}`,
					o.done.Index, story.Value(s.Value))
			}
			o.shown = append(o.shown, v.Items...)
		}
	}

	if t != List {
		slices.Sort(o.shown)
	}
	if t == Set && len(live) > 1 { // siblings may share elements
		o.shown = slices.Compact(o.shown)
	}
	return nil
}

// readPredatesWrite reports whether a read of a register shows only what w must have replaced:
// values whose writes had ended before w began, or the initial state.
func (k *keyHistory) readPredatesWrite(read, w *operation) bool {
	newest, known := k.newestShownWrite(read)
	return known && (newest == nil || newest.end < w.inv.Time)
}

// shownElementsMax is how many elements of a read an explanation lists.
const shownElementsMax = 8

// describeRead says what a read showed.
func (k *keyHistory) describeRead(read *operation) string {
	switch {
	case k.typ == Counter:
		return strconv.Itoa(read.number)
	case len(read.shown) == 0:
		return "nothing"
	case len(read.shown) > shownElementsMax:
		return fmt.Sprintf("%d elements", len(read.shown))
	}

	values := make([]string, len(read.shown))
	for i, v := range read.shown {
		values[i] = story.Value(v)
	}

	if k.typ == Register && len(values) == 1 {
		return values[0]
	}
	return "[" + strings.Join(values, ", ") + "]"
}

// newPerKeyChecker returns a checker that looks at one key at a time, and so needs little memory.
// The keys of a long history are not sorted, and check should keep only those of its examples.
func newPerKeyChecker(
	name string, t Type, check func(ctx context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding,
) harness.Checker {
	return batch.NewChecker(name, func(ctx context.Context, h *batch.History) harness.Finding {
		var err error
		allKeys := func(yield func(*keyHistory) bool) {
			for lines := range h.Batches() {
				var keys []*keyHistory
				if keys, err = groupByKey(t, lines); err != nil {
					return
				}
				for _, k := range keys {
					if !yield(k) {
						return
					}
				}
				if ctx.Err() != nil {
					return
				}
			}
		}
		if h.InMemory() { // group the history only once, however often check iterates
			allKeys = slices.Values(slices.Collect(allKeys))
		}

		f := check(ctx, allKeys, h)
		if err != nil {
			return finding.Unknown("%v", err)
		}
		return f
	})
}

// A summaryClause is the summary text for one kind of anomaly. The text follows the number of such
// anomalies.
type summaryClause struct{ kind, text string }

// toSingular adapts the text of a clause to a count of 1.
var toSingular = strings.NewReplacer(" their ", " its ", " were ", " was ")

// buildFinding returns the finding of a collector. If the finding is invalid, its summary has one
// clause for each kind that was found.
func buildFinding(
	c *finding.Collector, checked string, doubts []string, figures map[string]float64, clauses ...summaryClause,
) harness.Finding {
	f := c.Finding(checked, doubts, figures)
	var parts []string
	for _, cl := range clauses {
		if n := c.Counts[cl.kind]; n == 1 {
			parts = append(parts, "1 "+toSingular.Replace(cl.text))
		} else if n > 1 {
			parts = append(parts, fmt.Sprintf("%d %s", n, cl.text))
		}
	}
	if len(parts) > 0 {
		f.Summary = strings.Join(parts, "; ")
	}
	return f
}
