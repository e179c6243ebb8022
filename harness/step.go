package harness

import "time"

// A Step is one operation of a client, to be replayed. It leaves out what depended on the store's
// answers: contexts, and values made from what was read. So one can remove steps and still replay
// the others. See Workload.Replay.
type Step struct {
	At      time.Duration `json:"at"` // when it began, since the beginning of the load
	Thread  int           `json:"thread"`
	Node    NodeID        `json:"node"` // the node that the client asked
	F       string        `json:"f"`
	Key     string        `json:"key"`
	Action  string        `json:"action,omitempty"`
	Element string        `json:"element,omitempty"`
	Request *Request      `json:"request,omitempty"`
	// put: its number among all puts of the run, from 1. It names the value, so removing other
	// steps does not change it
	Put int `json:"put,omitempty"`
}

// StepsOf returns the clients' operations in a history, in order. threads is the run's
// concurrency.
func StepsOf(h []Op, threads int) []Step {
	var steps []Step
	puts := 0
	for _, op := range h {
		if op.Kind != Invoke || op.Process < 0 || threads < 1 {
			continue
		}
		s := Step{
			At: op.Time, Thread: op.Process % threads, Node: op.Node,
			F: op.F, Key: op.Key, Action: op.Action, Element: op.Element, Request: op.Request,
		}
		if op.F == Put {
			puts++
			s.Put = puts
		}
		steps = append(steps, s)
	}
	return steps
}
