package evidence

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/calls"
)

// listedSiblingsMax is the number of siblings that a reader takes in at a glance.
const listedSiblingsMax = 3

// isRequest is false for faults, and for the harness's audits and other records.
func isRequest(op *harness.Op) bool {
	return op.Process >= 0 || isNodeRead(op) || op.IsSample() || op.Page != nil ||
		op.F == nodestate.ProbeOp || op.F == harness.EarlierRead
}

// isNodeRead reports whether the harness asks a node what it shows of a key.
func isNodeRead(op *harness.Op) bool {
	return op.Process == harness.FinalProcess && (op.F == harness.ReplicaRead || op.F == harness.GetLocal)
}

// Request returns the request that an invocation has sent. A probe has it in its arguments.
func Request(inv harness.Op) harness.Op {
	if request, ok := nodestate.ProbeRequestOf(&inv); ok {
		inv.F, inv.Action, inv.Key, inv.Args = inv.Action, "", request.Key, request.Args
	}
	return inv
}

func (b builder) requestRow(c calls.Call, i importance) row {
	inv := Request(*c.Inv)
	r := row{
		importance: i, isNodeRead: isNodeRead(c.Inv), Op: inv.Index, Start: inv.Time, What: story.Title(inv),
		Result: b.describeResult(inv, *c.Done),
	}
	if r.isNodeRead {
		r.changes = b.countAnswerChanges(c)
	}
	if c.Completed() && inv.F != harness.ReplicaRead { // a final read may have been fetched ahead
		r.Took = c.Latency()
	}
	if inv.Node != "" {
		r.nodes = []harness.NodeID{inv.Node}
	}

	if inv.Process >= 0 {
		r.Process = strconv.Itoa(inv.Process)
	} else if inv.F == harness.GetLocal {
		r.What = "local copy"
	}
	if keys := KeysLabel(inv); keys != b.Key {
		r.What += story.With(", key ", keys)
	}
	if inv.TTL > 0 {
		r.What += ", TTL " + inv.TTL.String()
	}
	if inv.Changes() && inv.Key == b.Key {
		r.What += b.describeContext(c)
	}
	return r
}

// describeContext says what a write was entitled to replace, if the store has contexts.
func (b builder) describeContext(write calls.Call) string {
	switch source := b.sourceOfContext(write); {
	case source.Inv != nil && source.Inv.Changes() && len(source.Done.Siblings) == 0:
		return ", context of " + story.Title(*source.Inv)
	case source.Inv != nil && len(source.Done.Siblings) > listedSiblingsMax:
		count := fmt.Sprintf(", had read %d values", len(source.Done.Siblings))
		return count + story.With(" ", b.describePresence(*source.Done))
	case source.Inv != nil:
		return ", had read " + FormatSiblings(source.Done.Siblings)
	case len(write.Inv.Context) == 0 && write.Inv.IsWrite() &&
		slices.ContainsFunc(b.ofKey, func(c calls.Call) bool { return len(c.Inv.Context) > 0 }):
		return ", no context"
	}
	return ""
}

func (b builder) describeResult(inv, done harness.Op) string {
	token := story.With(", version ", story.Token(done.Token))
	switch {
	case done.Kind == harness.Fail && inv.F == harness.CAS && done.Error == "":
		return "refused: its condition did not hold"
	case done.Kind == harness.Fail:
		return "failed" + story.With(": ", done.Error)
	case done.Kind != harness.OK:
		return "indeterminate" + story.With(": ", done.Error)
	case !inv.Changes():
		return b.describeResponse(done) + token
	case len(done.Siblings) > 0 || len(done.Result) > 0:
		return "ok: " + b.describeResponse(done) + token
	}
	return "ok" + token
}

// describeResponse begins with what matters in a long answer, because a row may lack room for all
// of it.
func (b builder) describeResponse(done harness.Op) string {
	if presence := b.describePresence(done); presence != "" {
		return presence + ": " + FormatResponse(done)
	}
	return FormatResponse(done)
}

// describePresence says whether a collection, or a long list of siblings, has the anomaly's value
// or element. It returns "" for other answers.
func (b builder) describePresence(done harness.Op) string {
	own := slices.IndexFunc(b.named, b.isOwnWrite)
	if own < 0 || done.Time < b.named[own].Inv.Time {
		return ""
	}

	var shown []string
	for _, s := range done.Siblings {
		var collection struct{ Items []string }
		switch isOfElement := b.named[own].Inv.Element == b.Element; {
		case isOfElement && json.Unmarshal([]byte(s.Value), &collection) == nil:
			shown = append(shown, collection.Items...)
		case !isOfElement && len(done.Siblings) > listedSiblingsMax:
			shown = append(shown, s.Value)
		}
	}

	switch {
	case len(shown) == 0:
		return ""
	case slices.Contains(shown, b.Element):
		return "with " + story.Value(b.Element)
	}
	return "without " + story.Value(b.Element)
}

// nameNodes lists some nodes of a cluster.
func nameNodes(nodes, cluster []harness.NodeID) string {
	if len(nodes) > 2 && slices.Equal(nodes, slices.Sorted(slices.Values(cluster))) {
		return "all " + strconv.Itoa(len(nodes))
	}
	return strings.ReplaceAll(story.Nodes(nodes), ",", "")
}

// describeHeal says what was true when the heal of a fault ended. That of a kill ends only when the
// run stops waiting for the nodes, which may have crashed again by then.
func describeHeal(record harness.FaultRecord, incidents []crash.Incident) string {
	f, e := record.Fault, record.Evidence
	crashed := slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool {
		return !slices.ContainsFunc(incidents, func(in crash.Incident) bool {
			return in.Node == n && (in.Type == crash.Exit || in.Type == crash.Fatal) &&
				in.At > e.Injected && in.At-in.Lag <= e.Healed
		})
	})
	isDown := slices.ContainsFunc(e.Probes, func(p harness.Probe) bool { return p.When == "after" && p.Want && !p.Got })

	nodes := cmp.Or(story.Nodes(f.Nodes), "the nodes")
	switch {
	case f.Does(harness.KillsNodes) && len(crashed) > 0:
		return story.Nodes(crashed) + " had crashed after the restart"
	case f.Does(harness.KillsNodes) && isDown:
		return "the run stopped waiting for the restart of " + nodes
	case f.Does(harness.KillsNodes):
		return nodes + " had restarted"
	case f.Does(harness.FreezesNodes):
		return nodes + " had resumed"
	case f.Does(harness.BlocksLinks):
		return "the partition had healed"
	case f.Stays():
		return "the change had ended, and was not undone"
	}
	return "the " + f.Kind + " fault had ended"
}

// ValueLabel names a value as the checkers' explanations do, and a set or list by its elements.
func ValueLabel(value string) string {
	var v struct{ Items []string }
	if strings.HasPrefix(value, `{"items":[`) && json.Unmarshal([]byte(value), &v) == nil {
		return story.Value("[" + strings.Join(v.Items, ", ") + "]")
	}
	return story.Value(value)
}

// ambiguousValuePattern matches a value that looks like another answer without quotes: like none,
// like several siblings, or like a value with fewer spaces.
var ambiguousValuePattern = regexp.MustCompile(`^(nothing|deleted|)$|, |  |^ | $`)

// FormatSiblings formats the siblings that an operation returned.
func FormatSiblings(sibs []harness.Sibling) string {
	if len(sibs) == 0 {
		return "nothing"
	}
	out := make([]string, len(sibs))
	for i, s := range sibs {
		out[i] = ValueLabel(s.Value)
		if s.Tombstone {
			out[i] = "deleted"
		} else if out[i] == s.Value && ambiguousValuePattern.MatchString(s.Value) {
			out[i] = strconv.Quote(s.Value)
		}
	}
	return strings.Join(out, ", ")
}

// FormatResponse shows the result of a custom function, or else the siblings of an answer.
func FormatResponse(done harness.Op) string {
	switch {
	case len(done.Result) > 0:
		return ValueLabel(string(done.Result))
	case done.Listing != nil:
		return "[" + strings.Join(done.Listing.Keys, ", ") + "]"
	case done.F == harness.Owners:
		return story.Nodes(done.Owners)
	}
	return FormatSiblings(done.Siblings)
}

// KeysLabel lists the keys of an operation, or gives the prefix of a scan.
func KeysLabel(op harness.Op) string {
	if op.Page != nil {
		return op.Page.Prefix + "…"
	}
	return strings.Join(op.AllKeys(), ", ")
}
