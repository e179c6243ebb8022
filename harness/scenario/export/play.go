package export

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/scenario"
)

// A player makes the calls of one round, as the source of a draft does.
type player struct {
	cluster *scenario.Cluster
	prefix  string                            // of all keys
	nodes   map[harness.NodeID]harness.NodeID // from those of the stored run to those with the same role
	heals   map[string]func()
	clients map[int]*scenario.Client
}

// play runs all rounds, and calls onStep with the index of each step before it begins.
func (d draft) play(c *scenario.Cluster, onStep func(int)) {
	for round := range d.rounds {
		p := player{
			cluster: c, prefix: d.keyPrefix(round), nodes: make(map[harness.NodeID]harness.NodeID),
			heals: make(map[string]func()), clients: make(map[int]*scenario.Client),
		}
		if len(d.owners) > 0 {
			owners, others := c.Owners(p.prefix + d.key)
			stored := slices.Concat(d.owners, d.others)
			for i, n := range slices.Concat(owners, others) {
				p.nodes[stored[i]] = n
			}
		}

		for i, s := range d.steps {
			time.Sleep(s.wait + time.Duration(round)*s.waitGrowth)
			onStep(i)
			p.playStep(s)
		}
		time.Sleep(d.rest)
	}
}

func (p player) playStep(s step) {
	switch {
	case s.fault != nil:
		p.playFaultStep(s)
	case s.isBurst:
		p.cluster.Repeat(burstTime, func() { p.sendLanes(s) })
	default:
		p.sendLanes(s)
	}
}

func (p player) sendLanes(s step) {
	var lanes []func()
	for _, lane := range s.lanes() {
		lanes = append(lanes, func() {
			for _, r := range lane {
				time.Sleep(r.pause)
				p.send(r)
			}
		})
	}
	p.cluster.Concurrently(lanes...)
}

func (p player) playFaultStep(s step) {
	action := p.heals[s.fault.ID]
	if !s.heals {
		action = func() { p.heals[s.fault.ID] = p.cluster.InjectFault(forScript(*s.fault, p.node)) }
	}

	var repeated []func()
	for _, r := range s.requests {
		repeated = append(repeated, func() { p.send(r) })
	}
	p.cluster.During(action, repeated...)
}

func (p player) node(stored harness.NodeID) harness.NodeID { return cmp.Or(p.nodes[stored], stored) }

// send ignores the answer, which the history has for the checkers.
func (p player) send(r request) {
	client := p.cluster.Client(p.node(r.node), p.prefix+r.key)
	if earlier := p.clients[r.client]; earlier != nil {
		client = earlier.Via(p.node(r.node))
	} else if r.client > 0 {
		p.clients[r.client] = client
	}
	if r.ttl > 0 {
		client = client.WithTTL(r.ttl)
	}

	switch {
	case r.page != nil:
		_, _ = p.cluster.Pages(p.node(r.node), p.prefix+r.page.Prefix, r.page.Limit)
	case r.f == harness.Get:
		_, _ = client.Get()
	case r.f == harness.Put && r.insists:
		client.Put(r.value)
	case r.f == harness.Put:
		_ = client.TryPut(r.value)
	case r.insists:
		client.Delete()
	default:
		_ = client.TryDelete()
	}
}

// forScript returns a stored fault without its place in the schedule, and with its nodes renamed.
func forScript(stored harness.Fault, rename func(harness.NodeID) harness.NodeID) harness.Fault {
	f := stored
	f.ID, f.Start, f.Stop, f.Role, f.On, f.Nodes, f.Links = "", 0, 0, nil, nil, nil, nil
	for _, n := range stored.Nodes {
		f.Nodes = append(f.Nodes, rename(n))
	}
	for _, l := range stored.Links {
		f.Links = append(f.Links, harness.Link{From: rename(l.From), To: rename(l.To)})
	}
	return f
}
