package checkertest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history"
)

// History parses a script into a history, and fails the test if the script is invalid.
//
// Each line is one event, a millisecond after the previous one unless it has at=. "0 put x a" is
// an invocation by process 0, and "0 ok sees=a token=t" its completion; one line may hold both. A
// sibling is a value, or -name for the tombstone of that write. "final n1 x sees=a" is a replica
// read, and "fault f1 inject kind name nodes=.. cut=.." injects a fault. See parseInvocation for
// all operations.
func History(t testing.TB, text string) []harness.Op {
	t.Helper()
	h, err := parseHistory(text)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func parseHistory(text string) ([]harness.Op, error) {
	p := parser{pendingOps: make(map[int]harness.Op)}
	for line := range strings.SplitSeq(text, "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if err := p.parseLine(fields); err != nil {
			return nil, fmt.Errorf("%q: %w", line, err)
		}
	}
	return p.h, history.Validate(p.h)
}

type parser struct {
	h          []harness.Op
	now        time.Duration
	pendingOps map[int]harness.Op // by process
}

func (p *parser) add(op harness.Op) {
	op.Index, op.Time = len(p.h), p.now
	if op.Phase == "" {
		op.Phase = harness.Load
	}
	p.h = append(p.h, op)
}

var completionKinds = []string{"ok", "fail", "info"}

func (p *parser) parseLine(fields []string) error {
	p.now += time.Millisecond
	options := make(map[string]string)
	var words []string
	for _, f := range fields {
		if name, value, ok := strings.Cut(f, "="); ok {
			options[name] = value
		} else {
			words = append(words, f)
		}
	}

	if at, ok := options["at"]; ok {
		d, err := time.ParseDuration(at)
		if err != nil {
			return err
		}
		p.now = d
	}

	switch words[0] {
	case "final":
		op := harness.Op{
			Process: harness.FinalProcess,
			Kind:    harness.Invoke,
			F:       harness.ReplicaRead,
			Phase:   harness.Final,
			Node:    harness.NodeID(words[1]),
			Key:     words[2],
		}
		p.add(op)
		p.addCompletion(op, append(words[3:], "ok")[0], options)
		return nil
	case "audit":
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.Audit,
			Phase: harness.Final, Node: harness.NodeID(words[1]),
		}
		p.add(op)
		op.Kind = harness.Kind(append(words[2:], "ok")[0])
		if op.Kind != harness.OK {
			op.Error = "refused"
		}
		count, err := strconv.Atoi(cmp.Or(options["count"], "1"))
		if err != nil {
			return fmt.Errorf("count of flaws: %w", err)
		}
		for _, kind := range strings.FieldsFunc(options["flaws"], func(r rune) bool { return r == ',' }) {
			op.Flaws = append(op.Flaws, harness.Flaw{
				Kind: kind, Count: count, What: "a " + kind, Invariant: options["invariant"],
			})
		}
		p.add(op)
		return nil
	case "settle":
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.SettleOp,
			Phase: harness.Settle,
		}
		p.add(op)
		op.Kind, op.Error = harness.OK, strings.Join(words[1:], " ")
		if op.Error != "" {
			op.Kind = harness.Info
		}
		if what, ok := options["unfinished"]; ok {
			op.Kind, op.Error = harness.Info, what
			op.Flaws = []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: what}}
		}
		p.add(op)
		return nil
	case "fault":
		return p.parseFault(words, options)
	}

	process, err := strconv.Atoi(words[0])
	if err != nil {
		return err
	}

	words = words[1:]
	if !slices.Contains(completionKinds, words[0]) {
		op, n, err := parseInvocation(words, options)
		if err != nil {
			return err
		}
		op.Process, op.Kind, op.Node = process, harness.Invoke, harness.NodeID(options["node"])
		p.add(op)
		p.pendingOps[process] = op
		words = words[n:]
	}

	if len(words) == 0 {
		return nil
	}

	op, ok := p.pendingOps[process]
	if !ok {
		return errors.New("no operation is open")
	}
	p.addCompletion(op, words[0], options)
	return nil
}

// parseInvocation parses an operation, and returns the number of words that it consumed:
//
//	get x, put x a, delete x     plain operations on key x
//	cas x a b                    set x to b if its value is a
//	add x a e, remove x a e      write cart a, which adds or removes element e
//	inc c v 1 up=s1:1            increment a sibling counter; dec also takes down=
//	tally c 3                    add 3 to a native counter
//	into s 1, from s 1, empty s  add to, remove from or clear a set, read as holds=1,2
//	append l 1                   append to a list, read as holds=1,2
//	episode e keys               a model-based test sequence; wrong= adds a mismatch
func parseInvocation(words []string, options map[string]string) (harness.Op, int, error) {
	op := harness.Op{F: words[0], Context: []byte(options["ctx"])}
	n := map[string]int{
		"get": 2, "delete": 2, "put": 3, "add": 4, "remove": 4, "inc": 4, "dec": 4,
		"tally": 3, "into": 3, "from": 3, "empty": 2, "append": 3, "cas": 4, "episode": 3,
	}[words[0]]
	if n == 0 || len(words) < n {
		return op, 0, fmt.Errorf("cannot %v", words)
	}

	op.Key = words[1]
	if n > 2 {
		op.Value = words[2]
	}

	switch words[0] {
	case "cas":
		op.Element, op.Value = words[2], words[3]
	case "episode":
		op.Value, op.Action = "", words[2]
	case "append":
		op.Value, op.Element = "", words[2]
	case "tally", "into":
		op.F, op.Value, op.Element = harness.Add, "", words[2]
	case "from":
		op.F, op.Value, op.Element = harness.Remove, "", words[2]
	case "empty":
		op.F = harness.Remove
	case "inc", "dec":
		op.F, op.Action, op.Element = harness.Put, map[string]string{
			"inc": "increment",
			"dec": "decrement",
		}[words[0]], words[3]
		op.Value = CounterValue(words[2], options["up"], options["down"])
	case "add", "remove":
		op.F, op.Action, op.Element = harness.Put, words[0], words[3]
		op.Value = CartValue(words[2], options["items"])
	}
	return op, n, nil
}

// CounterValue returns the JSON value of a sibling counter. up and down are lists like
// "s1:5,s2:1".
func CounterValue(id, up, down string) string {
	sums := func(list string) map[string]int {
		m := map[string]int{}
		for _, f := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
			who, n, _ := strings.Cut(f, ":")
			m[who], _ = strconv.Atoi(n)
		}
		return m
	}
	b, err := json.Marshal(map[string]any{"id": id, "up": sums(up), "down": sums(down)})
	if err != nil {
		panic(err)
	}
	return string(b)
}

// CartValue returns the JSON value of a cart. items is a list like "a,b".
func CartValue(id, items string) string {
	list := []string{}
	if items != "" {
		list = strings.Split(items, ",")
	}
	b, err := json.Marshal(map[string]any{"id": id, "items": list})
	if err != nil {
		panic(err)
	}
	return string(b)
}

func (p *parser) addCompletion(op harness.Op, kind string, options map[string]string) {
	op.Kind, op.Write = harness.Kind(kind), options["name"]
	if op.Kind == harness.OK {
		op.Token, op.State = []byte(options["token"]), options["state"]
		for _, s := range strings.FieldsFunc(options["sees"], func(r rune) bool { return r == ',' }) {
			op.Siblings = append(op.Siblings, p.parseSibling(op.Key, s))
		}
		if items, ok := options["holds"]; ok {
			op.Siblings = append(op.Siblings, harness.Sibling{Value: CartValue("", items)})
		}
		// A failed compare-and-set gets no error, which means that it found a different value.
	} else if op.F != harness.CAS || op.Kind != harness.Fail {
		op.Error = "refused"
	}

	if what, ok := options["wrong"]; ok {
		op.Flaws = []harness.Flaw{{Kind: invariantkind.WrongAnswer, Count: 1, What: "Get()\n" + what}}
	}

	op.Blamed = options["blamed"] == "yes"
	op.GivenUp = op.Kind != harness.OK && options["given-up"] == "yes"
	if acks, ok := options["acks"]; ok {
		op.Meta = &harness.Meta{Coordinator: op.Node, Forwarded: options["forwarded"] == "yes"}
		for a := range strings.SplitSeq(acks, ",") {
			node, owner, hinted := strings.Cut(a, "/")
			r := harness.Reply{Node: harness.NodeID(node), State: "ok"}
			if hinted {
				r.For = harness.NodeID(owner)
				op.Meta.Hinted++
			}
			op.Meta.Replies = append(op.Meta.Replies, r)
		}
	}
	p.add(op)
}

// parseSibling parses one sibling. It expands the id of a cart or counter to the full value.
func (p *parser) parseSibling(key, s string) harness.Sibling {
	if name, ok := strings.CutPrefix(s, "-"); ok {
		return harness.Sibling{Tombstone: true, Write: name}
	}
	for _, op := range p.h {
		if op.Key == key && op.F == harness.Put && op.Element != "" && story.Value(op.Value) == s {
			s = op.Value
			break
		}
	}
	return harness.Sibling{Value: s}
}

// parseFault parses "f1 inject kind name nodes=n1,n2 cut=n1-n3" and "f1 heal".
func (p *parser) parseFault(words []string, options map[string]string) error {
	f := &harness.Fault{ID: words[1], Kind: "partition", Name: "halves"}
	if len(words) > 4 {
		f.Kind, f.Name = words[3], words[4]
	}

	for _, op := range p.h {
		if op.Fault != nil && op.Fault.ID == f.ID {
			f = op.Fault
		}
	}

	for _, n := range strings.FieldsFunc(options["nodes"], func(r rune) bool { return r == ',' }) {
		f.Nodes = append(f.Nodes, harness.NodeID(n))
	}

	for _, l := range strings.FieldsFunc(options["cut"], func(r rune) bool { return r == ',' }) {
		a, b, _ := strings.Cut(l, "-")
		from, to := harness.NodeID(a), harness.NodeID(b)
		f.Links = append(f.Links, harness.Link{From: from, To: to}, harness.Link{
			From: to,
			To:   from,
		})
	}

	if f.Name == harness.TaskIntervention && f.Intervention == nil {
		f.Intervention = new(harness.Intervention)
	}

	switch options["disk"] {
	case "full":
		f.Disk = &harness.DiskFault{Full: true}
	case "slow":
		f.Disk = &harness.DiskFault{Slow: time.Second}
	case "rotten":
		f.Disk = &harness.DiskFault{Rotten: 1}
	case "backup":
		f.Disk = &harness.DiskFault{Backup: true}
	}

	op := harness.Op{Process: harness.NemesisProcess, Kind: harness.Invoke, F: f.Kind, Action: words[2], Fault: f}
	p.add(op)
	p.now += time.Millisecond
	op.Kind = harness.OK
	e := harness.Evidence{Injected: p.now}
	if words[2] == "heal" {
		e.Healed = p.now
	}

	op.Evidence = &e
	p.add(op)
	return nil
}
