package nodestate

import (
	"encoding/json"
	"slices"

	"cartwheel/harness"
)

// FromProbes is like [FromHistory], but derives from the recorded probes which requests fail for good.
// It relies on the run's own conclusions only if there is no probe, as in earlier releases.
func FromProbes(h []harness.Op, writers WriteOutcomes) States {
	all, probes := FromHistory(h), probesIn(h)
	if len(probes) == 0 {
		return all
	}

	for n, s := range all {
		if s.RestsOnProbes() {
			all[n] = State{DamagedBy: s.DamagedBy, Damage: s.Damage, MustStart: s.MustStart}
		}
	}

	c := conclusions{states: all, writing: writers.NodesAckingSince(writers.LastHealTime())}
	for _, attempts := range probes {
		c.add(attempts)
	}
	c.addUnwritableNodes(writers)
	c.addRefusedKey()

	for i := range h {
		if op := &h[i]; op.Process == harness.FinalProcess && op.F == ProcessOp && op.Kind == harness.OK {
			if s, exists := all[op.Node]; exists && json.Unmarshal(op.Result, &s.Process) == nil {
				all[op.Node] = s
			}
		}
	}
	return all
}

// A failedRound is the last round of a confirmed probe. Attempt is its first suspect request.
type failedRound struct {
	Attempt
	lines []int // the completions of its suspect and control requests
}

type conclusions struct {
	states  States
	writing []harness.NodeID // have taken a write since the last fault

	unwritableNodes, unwritableKeys []failedRound
	refusedKey                      *failedRound
}

// add takes the attempts of one probe.
func (c *conclusions) add(attempts []Attempt) {
	last := attempts[len(attempts)-1]
	if DecideProbe(attempts) != Confirmed {
		if last.Suspicion == NodeUnwritable && isServed(last) {
			c.writing = append(c.writing, last.Done.Node)
		}
		if last.Suspicion == KeyRefused {
			c.refusedKey = nil // the store has recovered since the last such probe
		}
		return
	}

	round := slices.DeleteFunc(slices.Clone(attempts), func(a Attempt) bool {
		return a.Round != last.Round || a.Role == ""
	})
	failed := failedRound{Attempt: withRole(round, Suspect)[0]}
	for _, a := range round {
		failed.lines = append(failed.lines, a.Done.Index)
	}

	switch failed.Suspicion {
	case ReadsHang:
		c.report(failed, func(r *Report) { r.TimesOut, r.Key = Reads, failed.OnlyKey })
	case WritesHang:
		c.report(failed, func(r *Report) { r.TimesOut, r.Key = Writes, failed.OnlyKey })
	case KeyUnreadable:
		c.report(failed, func(r *Report) { r.UnreadableKey = failed.OnlyKey })
	case NodeUnwritable:
		c.unwritableNodes = append(c.unwritableNodes, failed)
	case KeyUnwritable:
		c.unwritableKeys = append(c.unwritableKeys, failed)
	case KeyRefused:
		c.refusedKey = &failed
	}
}

// report changes the state of a round's node, unless its exit or its damage explains the failure.
func (c *conclusions) report(failed failedRound, change func(*Report)) {
	n := failed.Done.Node
	s := c.states[n]
	if s.Exited || c.states.MayBeDownFromDamage(n) {
		return
	}

	change(&s.Report)
	if s.Line = failed.Done.Index; failed.Suspicion == KeyUnreadable {
		s.UnreadableProof = failed.lines
	} else {
		s.Error, s.ErrorKind, s.Proof = failed.Done.Error, failed.Done.ErrorKind, failed.lines
	}
	c.states[n] = s
}

// addUnwritableNodes leaves out followers, which only the results of all probes show.
func (c *conclusions) addUnwritableNodes(writers WriteOutcomes) {
	for _, failed := range c.unwritableNodes {
		switch {
		case !writers.MustAcceptWrites(failed.Done.Node, c.writing):
		case failed.timedOut():
			c.report(failed, func(r *Report) { r.TimesOut = Writes })
		default:
			c.report(failed, func(r *Report) { r.RefusesWrites = true })
		}
	}
}

// UnwritableKeysMin is how many keys must refuse writes for good. One key may have reached a limit.
const UnwritableKeysMin = 2

func (c *conclusions) addRefusedKey() {
	if c.refusedKey == nil {
		return
	}

	failed, several := *c.refusedKey, len(c.unwritableKeys) >= UnwritableKeysMin
	for _, other := range c.unwritableKeys {
		if other.OnlyKey == failed.OnlyKey {
			failed.lines = nil // the same requests, but with a control request
		}
		failed.lines = append(failed.lines, other.lines...)
	}
	c.report(failed, func(r *Report) { r.RefusedKey, r.RefusesSeveralKeys = failed.OnlyKey, several })
}
