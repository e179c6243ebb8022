package fake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"cartwheel/harness"
)

// Defects are switches that make the cluster violate its contract. [Cluster.SetDefects] can change
// them at any time.
type Defects struct {
	Start          error // Start returns it
	Cut            error // Cut blocks half of the links and returns it
	CutNoop        bool  // Cut succeeds without any effect
	CutLeaks       bool  // the first link of every cut stays open
	CutTooMuch     bool  // Cut blocks every link of the cluster
	CutUncounted   bool  // Dropped returns no counts
	Mend           int   // this many calls of Mend fail first
	MendNoop       bool  // Mend succeeds without any effect
	PauseNoop      bool  // Pause succeeds without any effect
	PauseAll       bool  // Pause pauses every node
	ResumeNoop     bool  // Resume succeeds without any effect
	KillNoop       bool  // Kill and Terminate succeed without any effect
	KillAll        bool  // Kill and Terminate end every node
	RestartNoop    bool  // Restart succeeds without any effect
	Restart        int   // this many calls of Restart fail first
	ShapeNoop      bool  // Shape succeeds without any effect
	ShapeLeaks     bool  // Shape skips the first link
	UnshapeNoop    bool  // Unshape succeeds without any effect
	SkewNoop       bool  // Skew succeeds without any effect
	Offset         int   // this many calls of Offset fail first
	UndisturbNoop  bool  // Undisturb succeeds without any effect
	Probe          error // Probe returns it
	ProbeOmitsDead bool  // Probe omits the links of dead nodes, which is allowed
}

// ErrStopped is returned by methods that need running nodes.
var ErrStopped = errors.New("fake: cluster is not running")

// Cluster is the fake cluster. It is safe for concurrent use.
type Cluster struct {
	nodes []harness.NodeID

	mu        sync.Mutex
	defects   Defects
	running   bool
	starts    int
	cuts      map[string]map[harness.Link]*uint64 // dropped packets, by fault and link
	paused    map[harness.NodeID]bool
	dead      map[harness.NodeID]bool
	spares    []harness.NodeID
	wiped     map[harness.NodeID]bool
	snapshots map[harness.NodeID]bool // nodes that have a disk snapshot
	rewound   []harness.NodeID        // nodes whose snapshot was restored
	activeFaults
}

// New returns a stopped cluster of n nodes, named n1, n2 and so on.
func New(n int) *Cluster {
	c := &Cluster{
		cuts:      make(map[string]map[harness.Link]*uint64),
		paused:    make(map[harness.NodeID]bool),
		dead:      make(map[harness.NodeID]bool),
		wiped:     make(map[harness.NodeID]bool),
		snapshots: make(map[harness.NodeID]bool),

		activeFaults: newActiveFaults(),
	}
	for i := range n {
		c.nodes = append(c.nodes, harness.NodeID(fmt.Sprintf("n%d", i+1)))
	}
	return c
}

// SetDefects changes the defects.
func (c *Cluster) SetDefects(f func(*Defects)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.defects)
}

// World is "fake".
func (c *Cluster) World() string { return "fake" }

// Nodes lists n1, n2 and so on.
func (c *Cluster) Nodes() []harness.NodeID { return slices.Clone(c.nodes) }

// Address returns a dummy address.
func (c *Cluster) Address(n harness.NodeID) string { return string(n) + ":1" }

// Start marks the cluster as running.
func (c *Cluster) Start(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.defects.Start != nil {
		return c.defects.Start
	}
	if c.running {
		return errors.New("fake: start: the cluster is running")
	}
	c.running = true
	c.starts++
	return nil
}

// Stop marks the cluster as stopped, even if its context is done.
func (c *Cluster) Stop(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = false
	return nil
}

// Running reports whether the cluster is running, and how often it was started.
func (c *Cluster) Running() (running bool, starts int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running, c.starts
}

// Healthy reports whether all faults are healed: no link is blocked or shaped, no node is paused
// or dead, no clock is skewed, no disk is faulty, and no added machine remains.
func (c *Cluster) Healthy() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.paused {
		if p {
			return false
		}
	}
	return len(c.cuts) == 0 && len(c.dead) == 0 && len(c.spares) == 0 && c.isEmpty()
}

// Send simulates a packet, and reports whether it arrives. The faults on its link count it.
func (c *Cluster) Send(from, to harness.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.running || c.paused[from] || c.paused[to] || c.dead[from] || c.dead[to] {
		return false
	}

	for _, hit := range c.shaped {
		if _, ok := hit[harness.Link{From: from, To: to}]; ok {
			hit[harness.Link{From: from, To: to}]++
		}
	}

	for _, dropped := range c.dropCounters(harness.Link{From: from, To: to}) {
		*dropped++
		return false // only the first matching rule counts it
	}
	return true
}

// dropCounters returns the counters of the rules that match a link, in order of fault.
func (c *Cluster) dropCounters(l harness.Link) []*uint64 {
	var faults []string
	for fault, links := range c.cuts {
		if links[l] != nil {
			faults = append(faults, fault)
		}
	}
	slices.Sort(faults)
	var counters []*uint64
	for _, f := range faults {
		counters = append(counters, c.cuts[f][l])
	}
	return counters
}

// Cut implements [harness.Partitioner].
func (c *Cluster) Cut(ctx context.Context, fault string, links []harness.Link) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if err := c.checkLinksExist(links); err != nil {
		return fmt.Errorf("fake: cut for %s: %w", fault, err)
	}

	switch d := c.defects; {
	case !c.running:
		return ErrStopped
	case ctx.Err() != nil:
		return fmt.Errorf("fake: cut for %s: %w", fault, context.Cause(ctx))
	case d.CutNoop:
		return nil
	case d.CutLeaks:
		links = links[1:]
	case d.Cut != nil:
		links = links[:len(links)/2]
	case d.CutTooMuch:
		links = nil
		for _, from := range c.nodes {
			for _, to := range c.nodes {
				if from != to {
					links = append(links, harness.Link{From: from, To: to})
				}
			}
		}
	}

	if c.cuts[fault] == nil {
		c.cuts[fault] = make(map[harness.Link]*uint64)
	}

	for _, l := range links {
		if c.cuts[fault][l] == nil {
			c.cuts[fault][l] = new(uint64)
		}
	}
	return c.defects.Cut
}

// checkLinksExist returns an error if a link does not exist. Added machines have links too.
func (c *Cluster) checkLinksExist(links []harness.Link) error {
	for _, l := range links {
		if l.From == l.To || !c.hasNode(l.From) && l.From != harness.Clients ||
			!c.hasNode(l.To) && l.To != harness.Clients {
			return fmt.Errorf("there is no link %s->%s", l.From, l.To)
		}
	}
	return nil
}

func (c *Cluster) hasNode(n harness.NodeID) bool {
	return slices.Contains(c.nodes, n) || slices.Contains(c.spares, n)
}

// Mend implements [harness.Partitioner].
func (c *Cluster) Mend(_ context.Context, fault string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.defects.Mend > 0 {
		c.defects.Mend--
		return errors.New("fake: mend refused")
	}
	if !c.defects.MendNoop {
		delete(c.cuts, fault)
	}
	return nil
}

// Dropped implements [harness.Partitioner].
func (c *Cluster) Dropped(_ context.Context, fault string) (map[harness.Link]uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cuts[fault] == nil {
		return nil, fmt.Errorf("fake: count for %s: there is no such fault", fault)
	}
	dropped := make(map[harness.Link]uint64)
	for l, n := range c.cuts[fault] {
		if !c.defects.CutUncounted {
			dropped[l] = *n
		}
	}
	return dropped, nil
}

// Probe implements [harness.Partitioner]. Probes are not counted as dropped, and a
// paused node's network still answers.
func (c *Cluster) Probe(_ context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.running {
		return nil, ErrStopped
	}
	if c.defects.Probe != nil {
		return nil, c.defects.Probe
	}

	arrived := make(map[harness.Link]bool)
	for _, l := range links {
		if c.defects.ProbeOmitsDead && (c.dead[l.From] || c.dead[l.To]) {
			continue
		}
		arrived[l] = len(c.dropCounters(l)) == 0
	}
	return arrived, nil
}

// Pause implements [harness.Pauser].
func (c *Cluster) Pause(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case !c.running:
		return ErrStopped
	case !c.hasNode(n):
		return fmt.Errorf("fake: pause %s: there is no such node", n)
	case c.dead[n]:
		return fmt.Errorf("fake: pause %s: it is dead", n)
	case c.defects.PauseNoop:
	case c.defects.PauseAll:
		for _, n := range c.nodes {
			c.paused[n] = true
		}
	default:
		c.paused[n] = true
	}
	return nil
}

// Resume implements [harness.Pauser].
func (c *Cluster) Resume(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.defects.ResumeNoop {
		c.paused[n] = false
	}
	return nil
}

// Paused implements [harness.Pauser].
func (c *Cluster) Paused(_ context.Context, n harness.NodeID) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.paused[n], nil
}

// Kill implements [harness.Killer].
func (c *Cluster) Kill(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case !c.running:
		return ErrStopped
	case !c.hasNode(n):
		return fmt.Errorf("fake: kill %s: there is no such node", n)
	case c.defects.KillNoop:
		return nil
	case c.defects.KillAll:
		for _, n := range c.nodes {
			c.dead[n] = true
		}
	}

	c.dead[n] = true
	delete(c.paused, n)
	return nil
}

// Terminate implements [harness.Killer].
func (c *Cluster) Terminate(ctx context.Context, n harness.NodeID) error {
	c.mu.Lock()
	paused := c.paused[n]
	c.mu.Unlock()
	if paused {
		return fmt.Errorf("fake: terminate %s: it is paused", n)
	}
	return c.Kill(ctx, n)
}

// Restart implements [harness.Killer].
func (c *Cluster) Restart(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.defects.Restart > 0 {
		c.defects.Restart--
		return errors.New("fake: restart refused")
	}
	if !c.defects.RestartNoop {
		delete(c.dead, n)
	}
	return nil
}

// Alive implements [harness.Killer].
func (c *Cluster) Alive(_ context.Context, n harness.NodeID) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running && !c.dead[n], nil
}

// Logs implements [harness.LogFetcher].
func (c *Cluster) Logs(_ context.Context, n harness.NodeID, w io.Writer) error {
	if _, err := fmt.Fprintf(w, "%s was here\n", n); err != nil {
		return fmt.Errorf("fake: logs of %s: %w", n, err)
	}
	return nil
}
