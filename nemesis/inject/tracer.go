package inject

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/tracer"
)

// A Tracer injects faults into the processes of one node through the shaper, see package tracer.
// The shaper starts with the first request, and ends all faults when its connection closes.
type Tracer struct{ agent *agentProcess }

// NewTracer returns a tracer. open starts the shaper with the given command.
func NewTracer(open Opener, command ...string) *Tracer {
	return &Tracer{newAgentProcess(open, append(command, "trace")...)}
}

// Close disconnects from the shaper.
func (t *Tracer) Close() { t.agent.close() }

// SendRequest sends a request. It ignores the end of ctx, which would close the connection.
func (t *Tracer) SendRequest(ctx context.Context, q tracer.Request) (reply tracer.Reply, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	if err = t.agent.exchangeJSON(ctx, q, &reply); err == nil && reply.Error != "" {
		err = errors.New(reply.Error)
	}
	return reply, err
}

// HoldCounts counts how often threads of a cluster were held at each point, so that all points get
// their turn. The zero value is ready to use.
type HoldCounts struct {
	mu     sync.Mutex
	counts map[string]int
}

// Set replaces the counts, which are by the points' names.
func (t *HoldCounts) Set(counts map[string]int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts = maps.Clone(counts)
}

// Add adds the point at which a thread was held.
func (t *HoldCounts) Add(p harness.Point) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	if p.Call != "" {
		t.counts[p.String()]++
	}
}

// PointsToSkip returns the points that an aim should pass over at first: those that were tried more
// often than a number that the seed chooses. That is mostly low, so a rare point is taken whenever
// it occurs, and a frequent one leaves it time to occur.
func (t *HoldCounts) PointsToSkip(seed uint32) (names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	levels := []int{0}
	for _, n := range t.counts {
		levels = append(levels, n)
	}

	slices.Sort(levels)
	r := rand.New(rand.NewPCG(uint64(seed), 1))
	level := levels[min(r.IntN(len(levels)), r.IntN(len(levels)))]
	if r.IntN(2) == 0 {
		level = 0
	}

	for name, n := range t.counts {
		if n > level {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return names
}
