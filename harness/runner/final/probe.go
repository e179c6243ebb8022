package final

import (
	"context"
	"encoding/json"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/internal/ctxtime"
)

// A probe sends and records the requests of a [nodestate.Probe]. It is not safe for concurrent use.
type probe struct {
	phase    *phase
	next     nodestate.ProbeRequest // without the parts that depend on the request
	attempts []nodestate.Attempt
}

func (r *phase) newProbe(about nodestate.Probe, deadline time.Duration) *probe {
	about.ID = int(r.probes.Add(1))
	return &probe{phase: r, next: nodestate.ProbeRequest{Probe: about, Deadline: deadline}}
}

// noProbe returns a probe that only records requests, which prove nothing by themselves.
func (r *phase) noProbe() *probe { return &probe{phase: r} }

// run calls sendRound with 0, 1 and so on until the probe is decided, and reports whether it has
// confirmed its suspicion.
func (p *probe) run(ctx context.Context, sendRound func(try int)) (confirmed bool) {
	for try := 0; ctx.Err() == nil; try++ {
		p.beginRound()
		sendRound(try)
		if status := p.status(); status != nodestate.Undecided {
			return status == nodestate.Confirmed
		}

		if last := p.lastAttempt(); last.Done.Time < last.Deadline && !nodestate.TimedOut(*last.Done, last.Took) {
			ctxtime.Sleep(ctx, rereadPause)
		}
	}
	return false
}

func (p *probe) beginRound() {
	if p.next.Round++; p.phase.HasGivenUp() {
		p.stopWaiting()
	}
}

// stopWaiting moves the deadline to now, because the store will not recover.
func (p *probe) stopWaiting() { p.next.Deadline = min(p.next.Deadline, p.phase.Now()) }

func (p *probe) status() nodestate.Status { return nodestate.DecideProbe(p.attempts) }

func (p *probe) lastAttempt() nodestate.Attempt { return p.attempts[len(p.attempts)-1] }

// send sends and records a request of the current round, and returns its completion.
func (p *probe) send(c Client, role nodestate.Role, op harness.Op) harness.Op {
	c.Start()
	request := p.next
	request.Role, op.Node = role, c.Node()

	invocation := p.phase.appendLine(probeLine(request, op))
	done := c.Send(op)
	line, err := p.phase.Append(withOutcome(invocation, done))
	line.GivenUp = line.GivenUp || err != nil // without a history, the probe is of no use

	took := line.Time - invocation.Time
	p.attempts = append(p.attempts, nodestate.Attempt{ProbeRequest: request, Done: &line, Took: took})
	return done
}

func probeLine(request nodestate.ProbeRequest, op harness.Op) harness.Op {
	line := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: nodestate.ProbeOp, Phase: harness.Final,
		Node: op.Node, Action: op.F, Value: op.Value, Element: op.Element, Context: op.Context,
	}

	request.Key, request.Args = op.KeyOrPrefix(), op.Args
	line.Args, _ = json.Marshal(request) // the history has already accepted op.Args
	return line
}

func withOutcome(line, done harness.Op) harness.Op {
	line.Kind, line.Error, line.ErrorKind, line.GivenUp = done.Kind, done.Error, done.ErrorKind, done.GivenUp
	line.Siblings, line.Result, line.Answer = done.Siblings, done.Result, done.Answer
	return line
}

// sideRequestsMax limits the recorded side requests. A store that fails half of its reads could
// otherwise add a line for each key to every batch of a long history.
const sideRequestsMax = 500

// recordSideRequest records a request that has ended, and that no checker needs, such as a failed read
// that is retried. It returns its argument.
func (r *phase) recordSideRequest(done harness.Op) harness.Op {
	if r.sideRequests.Add(1) <= sideRequestsMax {
		r.appendLine(withOutcome(r.appendLine(probeLine(nodestate.ProbeRequest{}, done)), done))
	}
	return done
}

// readAside reads a key as a side request.
func (r *phase) readAside(ctx context.Context, reader harness.ReplicaReader, n harness.NodeID, key string) harness.Op {
	return r.recordSideRequest(r.readThroughNode(ctx, reader, n, key).asGet(n, key))
}
