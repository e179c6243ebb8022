package cause

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// A write is an acknowledged write of a client.
type write struct {
	key, function, value string
	keyForm, valueForm   string
	writeEvent
	previous writeEvent // the acknowledged write of the key before it; zero if there is none
}

type writeEvent struct {
	coordinator harness.NodeID
	acked       time.Duration
}

// A writeIndex has the writes that anomalies name, and the last write of each key.
type writeIndex struct {
	faults    []timeline.Window
	named     map[int]write // by the index of either line
	lastByKey map[string]write
	owners    map[string][]harness.NodeID // by key: the last answer
	replicas  int                         // how many of those are owners; 0: all
}

func collectWrites(groups []anomalyGroup, h *batch.History, replicas int) *writeIndex {
	isNamed := make(map[int]bool)
	for _, g := range groups {
		for _, a := range g.all {
			for _, line := range a.Ops {
				isNamed[line] = true
			}
		}
	}

	x := &writeIndex{
		faults: timeline.Windows(h.Shared()), named: make(map[int]write), lastByKey: make(map[string]write),
		owners: make(map[string][]harness.NodeID), replicas: replicas,
	}
	namedInvocations := make(map[int]int) // by process, while they are open
	for op := range h.Lines() {
		switch {
		case op.F == harness.Owners && len(op.Owners) > 0:
			x.owners[strings.Clone(op.Key)] = slices.Clone(op.Owners)
		case op.Process < 0 || op.Key == "" || !op.Changes():
		case op.Kind == harness.Invoke && isNamed[op.Index]:
			namedInvocations[op.Process] = op.Index
		case op.Kind != harness.Invoke:
			invocation, isInvocationNamed := namedInvocations[op.Process]
			delete(namedInvocations, op.Process)
			if op.Kind != harness.OK {
				continue
			}

			w := x.add(op)
			if isInvocationNamed {
				x.named[invocation] = w
			} else if isNamed[op.Index] {
				x.named[op.Index] = w
			}
		}
	}
	return x
}

// add takes the completions of each key's writes in order. It copies their texts, which belong to a
// batch.
func (x *writeIndex) add(done *harness.Op) write {
	w := write{
		key: strings.Clone(done.Key), function: done.F, value: strings.Clone(cmp.Or(done.Element, done.Value)),
		keyForm: strings.Clone(done.KeyForm), valueForm: strings.Clone(done.ValueForm),
		writeEvent: writeEvent{done.Node, done.Time}, previous: x.lastByKey[done.Key].writeEvent,
	}
	x.lastByKey[w.key] = w
	return w
}

// subjectOf returns the write that an anomaly is about: the last one that it names, or else the
// last of its key. A write of the anomaly's own value comes before any later put, but not before a
// later delete.
func (x *writeIndex) subjectOf(a harness.Anomaly) (subject write, ok bool) {
	isOwn := false
	for _, line := range slices.Sorted(slices.Values(a.Ops)) {
		if w, isWrite := x.named[line]; isWrite && w.key == a.Key && (!isOwn || w.function == harness.Delete) {
			subject, ok, isOwn = w, true, a.Element != "" && w.value == a.Element
		}
	}
	if !ok {
		subject, ok = x.lastByKey[a.Key]
	}
	return subject, ok
}

// A fact is something that the history shows about a write.
type fact struct {
	text  string // continues "the put"
	fault string // the ID of the fault behind it, if any
}

func hasFact(facts []fact, text string) bool {
	return slices.ContainsFunc(facts, func(f fact) bool { return f.text == text })
}

func faultBehind(facts []fact, text string) string {
	if i := slices.IndexFunc(facts, func(f fact) bool { return f.text == text }); i >= 0 {
		return facts[i].fault
	}
	return ""
}

func (x *writeIndex) factsOf(w write) (facts []fact) {
	add := func(text, fault string) {
		if !hasFact(facts, text) {
			facts = append(facts, fact{text, fault})
		}
	}

	owners, haveOwnersChanged := x.owners[w.key], false
	if x.replicas > 0 { // fallback nodes may follow the owners
		owners = owners[:min(len(owners), x.replicas)]
	}

	for _, v := range x.faults {
		f := v.Fault
		haveOwnersChanged = haveOwnersChanged || f.Does(harness.ChangesMembers)
		switch {
		case f.Stays() && slices.Contains(owners, f.Spare):
			add("belongs to "+string(f.Spare)+", which had just joined", f.ID)
		case f.Does(harness.KillsNodes) && slices.Contains(f.Nodes, w.coordinator) &&
			w.acked <= v.From && v.Begun <= w.acked+timeline.ReplicationTime:
			add("went through a node that was killed right afterwards", f.ID)
		case w.previous.acked > 0 && v.Overlaps(w.previous.acked, w.previous.acked) &&
			KeepsWriteFrom(f, w.previous.coordinator, w.coordinator):
			add("went through a node that had missed the write before it", f.ID)
		}
	}

	if len(owners) > 0 && !haveOwnersChanged && !slices.Contains(owners, w.coordinator) {
		add("went through a node that is no owner", "")
	}
	for _, form := range []string{w.keyForm, w.valueForm} {
		if form != "" {
			add("used one of the "+form, "")
		}
	}
	return facts
}

// KeepsWriteFrom reports whether a fault keeps a node from storing what a coordinator writes.
func KeepsWriteFrom(f harness.Fault, coordinator, n harness.NodeID) bool {
	if f.Does(harness.BlocksLinks) {
		return slices.Contains(f.Links, harness.Link{From: coordinator, To: n})
	}
	cannotWrite := f.FailsDiskIO() && f.Disk != nil && f.Disk.ReadErrors == 0
	return slices.Contains(f.Nodes, n) && (f.Does(harness.KillsNodes|harness.FreezesNodes) || cannotWrite)
}
