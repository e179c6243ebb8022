package shrink

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// A Case is a run, described as data.
type Case struct {
	Seed     uint64           `json:"seed"`
	Nodes    []harness.NodeID `json:"nodes"`
	Threads  []harness.NodeID `json:"threads"` // the node that each client uses
	Time     time.Duration    `json:"time"`    // length of the load
	Schedule []harness.Fault  `json:"schedule"`
	// sorted by time; each step's Thread is an index into Threads, and its Node is Threads[Thread]
	Steps []harness.Step `json:"steps"`
}

// Size says how large a case is.
type Size struct {
	Nodes, Threads, Keys, Faults, Steps int
	Time                                time.Duration
}

// Size returns the size of the case.
func (c Case) Size() Size {
	return Size{len(c.Nodes), len(c.Threads), len(c.keys()), len(c.Schedule), len(c.Steps), c.Time}
}

// String describes the size. For a case without operations it omits clients and keys.
func (s Size) String() string {
	if s.Steps == 0 {
		return fmt.Sprintf("%s on %s in %v", story.Count(s.Faults, "fault", "faults"),
			story.Count(s.Nodes, "node", "nodes"), s.Time.Round(time.Millisecond))
	}
	return fmt.Sprintf("%s by %s on %s, %s, %s, %v",
		story.Count(s.Steps, "operation", "operations"),
		story.Count(s.Threads, "client", "clients"), story.Count(s.Keys, "key", "keys"),
		story.Count(s.Faults, "fault", "faults"), story.Count(s.Nodes, "node", "nodes"),
		s.Time.Round(time.Millisecond))
}

// fingerprint returns a string that is equal for equal cases.
func (c Case) fingerprint() string {
	b, err := json.Marshal(c)
	if err != nil {
		panic(fmt.Sprintf("shrink: encode case: %v", err)) // strings and numbers always marshal
	}
	return string(b)
}

// keys lists the keys in the order of their first steps.
func (c Case) keys() []string {
	var keys []string
	seen := make(map[string]bool)
	for _, s := range c.Steps {
		if !seen[s.Key] {
			seen[s.Key] = true
			keys = append(keys, s.Key)
		}
	}
	return keys
}

// Validate returns why a case cannot be run, or nil.
func (c Case) Validate() error {
	for i, n := range c.Threads {
		if !slices.Contains(c.Nodes, n) {
			return fmt.Errorf("case: client %d talks to %q, which is not a node", i, n)
		}
	}

	for i, s := range c.Steps {
		switch {
		case s.Thread < 0 || s.Thread >= len(c.Threads):
			return fmt.Errorf("case: step %d belongs to client %d, but there are only %d clients",
				i, s.Thread, len(c.Threads))
		case s.Node != c.Threads[s.Thread]:
			return fmt.Errorf("case: step %d is sent to %q, but its client uses %q", i, s.Node, c.Threads[s.Thread])
		}
	}

	if !slices.IsSortedFunc(c.Steps, func(a, b harness.Step) int { return cmp.Compare(a.At, b.At) }) {
		return fmt.Errorf("case: the steps are not sorted by time")
	}
	return nil
}

// withoutRange returns a copy of s without the entries from..to-1.
func withoutRange[T any](s []T, from, to int) []T {
	return append(slices.Clone(s[:from]), s[to:]...)
}

// withoutKeys removes all steps on some of the keys.
func (c Case) withoutKeys(from, to int) Case {
	gone := c.keys()[from:to]
	c.Steps = slices.DeleteFunc(slices.Clone(c.Steps), func(s harness.Step) bool {
		return slices.Contains(gone, s.Key)
	})
	return c
}

func (c Case) withoutFaults(from, to int) Case {
	c.Schedule = withoutRange(c.Schedule, from, to)
	return c
}

func (c Case) withoutSteps(from, to int) Case {
	c.Steps = withoutRange(c.Steps, from, to)
	return c
}

// withoutClients removes clients with all their steps.
func (c Case) withoutClients(from, to int) Case {
	steps := c.Steps
	c.Steps = nil
	for _, s := range steps {
		switch {
		case s.Thread >= to:
			s.Thread -= to - from
		case s.Thread >= from:
			continue
		}
		c.Steps = append(c.Steps, s)
	}
	c.Threads = withoutRange(c.Threads, from, to)
	return c
}

// withClientsMerged reassigns the steps of client from to client into, and removes client from.
func (c Case) withClientsMerged(from, into int) Case {
	c.Steps = slices.Clone(c.Steps)
	for i := range c.Steps {
		if s := &c.Steps[i]; s.Thread == from {
			s.Thread, s.Node = into, c.Threads[into]
		}
	}
	return c.withoutClients(from, from+1)
}

// withoutNode removes one node. Its clients move to the next node.
//
// The remaining nodes are renamed so that names have no gaps, and the names are rotated by turn
// positions. Key ownership depends only on node names, so some rotations still show the anomaly
// and others do not.
func (c Case) withoutNode(at, turn int) Case {
	left := withoutRange(c.Nodes, at, at+1)
	names := make(map[harness.NodeID]harness.NodeID)
	for i, n := range left {
		names[n] = c.Nodes[(i+turn)%len(left)]
	}

	heir := names[left[at%len(left)]]
	gone := c.Nodes[at]
	home := func(n harness.NodeID) harness.NodeID {
		if n == gone {
			return heir
		}
		return names[n]
	}

	c.Nodes = slices.Clone(c.Nodes[:len(left)])
	c.Threads, c.Steps = slices.Clone(c.Threads), slices.Clone(c.Steps)
	for i, n := range c.Threads {
		c.Threads[i] = home(n)
	}

	for i := range c.Steps {
		c.Steps[i].Node = c.Threads[c.Steps[i].Thread]
	}

	schedule := c.Schedule
	c.Schedule = nil
	for _, f := range schedule {
		if f, ok := renameNodes(f, names); ok {
			c.Schedule = append(c.Schedule, f)
		}
	}
	return c
}

// renameNodes returns the fault with its nodes renamed, or false if none of its nodes remains.
func renameNodes(f harness.Fault, names map[harness.NodeID]harness.NodeID) (harness.Fault, bool) {
	cuts := len(f.Links) > 0
	end := func(n harness.NodeID) harness.NodeID {
		if n == harness.Clients {
			return n
		}
		return names[n]
	}

	var links []harness.Link
	for _, l := range f.Links {
		from, to := end(l.From), end(l.To)
		if from != "" && to != "" {
			links = append(links, harness.Link{From: from, To: to})
		}
	}

	var nodes []harness.NodeID
	for _, n := range f.Nodes {
		if names[n] != "" {
			nodes = append(nodes, names[n])
		}
	}

	slices.Sort(nodes)
	f.Links, f.Nodes = links, nodes
	return f, len(links) > 0 || !cuts && len(nodes) > 0
}
