package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
)

// A buggyCluster is an in-memory cluster that is correct except for one given bug. Each query of a
// fault's counts increments them, to simulate traffic.
type buggyCluster struct {
	bug string

	mu      sync.Mutex
	running bool
	faults  map[string]map[harness.Link]uint64
	paused  map[harness.NodeID]bool
	dead    map[harness.NodeID]bool
	lives   int // restarts of dead nodes
	shapes  map[string]map[harness.Link]uint64
	skews   map[harness.NodeID]skewed
	spares  []harness.NodeID
	taken   map[harness.NodeID]bool
	wiped   bool
}

type skewed struct {
	harness.Skew
	since time.Time
}

// bugs maps each seeded bug to text that the suite's failure message must contain.
var bugs = map[string]string{
	"a cut works both ways":            "is open: got false",
	"a cut does nothing":               "is open: got true",
	"probes leave links out":           "probed: false",
	"a heal heals everything":          "under the second alone",
	"a heal does nothing":              "after the heal",
	"a later fault replaces earlier":   "under both",
	"a second cut replaces the first":  "after the second cut",
	"counts are of all links":          "does not cut",
	"counts restart at a heal":         "the count fell",
	"counts stay at zero":              "did not happen within",
	"counts outlive the heal":          "still has counts",
	"pausing twice is an error":        "pause n1",
	"pausing resumes others":           "after pausing a second",
	"resuming does nothing":            "after resuming",
	"clients are not cut off":          "clients->n1 is open: got true",
	"unknown nodes can be cut":         "want one",
	"addresses are shared":             "also that of",
	"killing twice is an error":        "kill n1",
	"killing does nothing":             "after a kill",
	"terminating does nothing":         "after a terminate",
	"killing kills others":             "after a kill: n2 is alive: got false",
	"restarting does nothing":          "after a restart",
	"restarting twice is an error":     "restart n1",
	"a restart moves the node":         "addresses were",
	"a kill heals cuts":                "while the sender is dead",
	"a restart heals cuts":             "after the sender's restart",
	"the new process is mute":          "did not happen within",
	"the dead can be paused":           "a dead node was paused",
	"paused nodes can be terminated":   "terminating a paused node",
	"a pause outlives a kill":          "after its kill",
	"a resumption wakes the dead":      "after the resumption of a dead node",
	"unknown nodes can be killed":      "an unknown node was killed",
	"shapings are not counted":         "did not happen within",
	"shapings are counted everywhere":  "but shapes",
	"a shaping heals all":              "no such fault",
	"shapings stay":                    "a healed fault still has counts",
	"any shape will do":                "a loss of 2: got no error",
	"a skew does nothing":              "ahead: the clock of n1 is off by 0s",
	"a skew hits all":                  "beside one that is ahead",
	"a clock is not frozen":            "a frozen clock falls behind: did not happen",
	"a clock stays wrong":              "set right: the clock",
	"a new process has the right time": "the new process has the clock of its machine: did not happen",
	"any skew will do":                 "a clock backwards: got no error",
	"healed disks count":               "a healed disk has hit",
	"any disk fault will do":           "no fault: got no error",
	"an added machine counts as begun": "the cluster's nodes are",
	"adding does nothing":              "with one more: spare machines are []",
	"removing does nothing":            "with that gone",
	"a name is taken for ever":         "add a machine",
	"any machine can be removed":       "that the cluster began with was removed",
	"the living can be wiped":          "of a living node was emptied",
	"the wiped stay dead":              "with an empty disk: n1 is alive: got false",
	"there are no logs":                "did not happen within",
	"stopping twice is an error":       "is stopped",
	"starting twice is no error":       "want one",
	"nothing needs a running one":      "a stopped cluster's link",
}

func newBuggyCluster(bug string) *buggyCluster {
	return &buggyCluster{
		bug: bug, faults: map[string]map[harness.Link]uint64{}, paused: map[harness.NodeID]bool{},
		dead:   map[harness.NodeID]bool{},
		shapes: map[string]map[harness.Link]uint64{}, skews: map[harness.NodeID]skewed{},
		taken: map[harness.NodeID]bool{},
	}
}

func (c *buggyCluster) World() string { return "fake" }

func (c *buggyCluster) Nodes() []harness.NodeID {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	if c.bug == "an added machine counts as begun" {
		return append(nodes, c.spares...)
	}
	return nodes
}

func (c *buggyCluster) Address(n harness.NodeID) string {
	if c.bug == "addresses are shared" {
		return "here"
	}
	if c.bug == "a restart moves the node" && n == "n1" {
		return fmt.Sprint(n, c.lives)
	}
	return string(n)
}

func (c *buggyCluster) Start(context.Context) error {
	if c.running && c.bug != "starting twice is no error" {
		return errors.New("is running")
	}
	c.running = true
	return nil
}

func (c *buggyCluster) Stop(context.Context) error {
	if !c.running && c.bug == "stopping twice is an error" {
		return errors.New("is stopped")
	}
	c.running = false
	return nil
}

func (c *buggyCluster) check(ctx context.Context, links []harness.Link) error {
	if !c.running && c.bug != "nothing needs a running one" {
		return errors.New("is stopped")
	}
	for _, l := range links {
		if c.bug != "unknown nodes can be cut" && (l.From == l.To || !c.reachable(l.From) || !c.reachable(l.To)) {
			return fmt.Errorf("no link %v", l)
		}
	}
	return ctx.Err()
}

func (c *buggyCluster) reachable(n harness.NodeID) bool {
	return n == harness.Clients || slices.Contains(c.Nodes(), n)
}

func (c *buggyCluster) Cut(ctx context.Context, fault string, links []harness.Link) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if err := c.check(ctx, links); err != nil || c.bug == "a cut does nothing" {
		return err
	}
	if c.bug == "a later fault replaces earlier" {
		clear(c.faults)
	}
	if c.faults[fault] == nil || c.bug == "a second cut replaces the first" {
		c.faults[fault] = map[harness.Link]uint64{}
	}

	for _, l := range links {
		if c.bug == "clients are not cut off" && l.OfClients() {
			continue
		}
		c.faults[fault][l] = 0
		if c.bug == "a cut works both ways" {
			c.faults[fault][harness.Link{From: l.To, To: l.From}] = 0
		}
	}
	return nil
}

func (c *buggyCluster) Mend(ctx context.Context, fault string) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch c.bug {
	case "a heal heals everything":
		for _, links := range c.faults {
			clear(links)
		}
	case "a heal does nothing":
		return nil
	case "counts outlive the heal":
		clear(c.faults[fault])
		return nil
	case "counts restart at a heal":
		for _, links := range c.faults {
			for l := range links {
				links[l] = 0
			}
		}
	}

	delete(c.faults, fault)
	return c.check(ctx, nil)
}

func (c *buggyCluster) Dropped(ctx context.Context, fault string) (map[harness.Link]uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	links, ok := c.faults[fault]
	if !ok {
		return nil, errors.New("no such fault")
	}

	counts := map[harness.Link]uint64{}
	if c.bug == "counts are of all links" {
		for _, l := range AllLinks(c.Nodes()) {
			counts[l] = 1
		}
	}

	for l := range links {
		mute := c.bug == "the new process is mute" && c.lives > 0 && fault == "outlives"
		if c.bug != "counts stay at zero" && !mute {
			links[l]++
		}
		counts[l] = links[l]
	}
	return counts, c.check(ctx, nil)
}

func (c *buggyCluster) Probe(ctx context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	open := map[harness.Link]bool{}
	for i, l := range links {
		if i == 1 && c.bug == "probes leave links out" {
			continue
		}
		open[l] = true
		for _, cut := range c.faults {
			if _, ok := cut[l]; ok {
				open[l] = false
			}
		}
	}
	return open, c.check(ctx, links)
}

func (c *buggyCluster) Pause(ctx context.Context, n harness.NodeID) error {
	if c.dead[n] && c.bug != "the dead can be paused" {
		return errors.New("is dead")
	}
	if c.paused[n] && c.bug == "pausing twice is an error" {
		return errors.New("is paused")
	}
	if c.bug == "pausing resumes others" {
		clear(c.paused)
	}
	if !slices.Contains(c.Nodes(), n) {
		return errors.New("no such node")
	}

	c.paused[n] = true
	return c.check(ctx, nil)
}

func (c *buggyCluster) Resume(ctx context.Context, n harness.NodeID) error {
	if c.bug == "a resumption wakes the dead" {
		delete(c.dead, n)
	}
	if c.bug != "resuming does nothing" {
		delete(c.paused, n)
	}
	return c.check(ctx, nil)
}

func (c *buggyCluster) Paused(_ context.Context, n harness.NodeID) (bool, error) {
	return c.paused[n], nil
}

func (c *buggyCluster) Kill(ctx context.Context, n harness.NodeID) error {
	switch {
	case c.bug == "killing twice is an error" && c.dead[n]:
		return errors.New("is dead")
	case !slices.Contains(c.Nodes(), n) && c.bug != "unknown nodes can be killed":
		return errors.New("no such node")
	case c.bug == "killing does nothing":
		return c.check(ctx, nil)
	case c.bug == "killing kills others":
		c.dead["n2"] = true
	case c.bug == "a kill heals cuts":
		clear(c.faults)
	}

	c.dead[n] = true
	if c.bug != "a pause outlives a kill" {
		delete(c.paused, n)
	}
	return c.check(ctx, nil)
}

func (c *buggyCluster) Terminate(ctx context.Context, n harness.NodeID) error {
	switch {
	case c.bug == "terminating does nothing":
		return c.check(ctx, nil)
	case c.paused[n] && c.bug != "paused nodes can be terminated":
		return errors.New("is paused")
	}
	return c.Kill(ctx, n)
}

func (c *buggyCluster) Restart(ctx context.Context, n harness.NodeID) error {
	switch {
	case c.bug == "restarting does nothing":
		return c.check(ctx, nil)
	case c.bug == "restarting twice is an error" && !c.dead[n]:
		return errors.New("runs")
	case c.bug == "a restart heals cuts":
		clear(c.faults)
	}

	if c.dead[n] {
		c.lives++
	}
	if c.bug == "a new process has the right time" {
		delete(c.skews, n)
	}
	if c.wiped && c.bug == "the wiped stay dead" {
		return c.check(ctx, nil)
	}

	delete(c.dead, n)
	return c.check(ctx, nil)
}

func (c *buggyCluster) Alive(_ context.Context, n harness.NodeID) (bool, error) {
	return !c.dead[n], nil
}

func (c *buggyCluster) Shapes() []string { return []string{harness.ShapeLoss, harness.ShapeDelay} }

func (c *buggyCluster) Shape(ctx context.Context, fault string, links []harness.Link, s harness.Shape) error {
	if err := errors.Join(c.check(ctx, links), s.Valid()); err != nil && c.bug != "any shape will do" {
		return err
	}
	if c.bug == "shapings are counted everywhere" {
		links = AllLinks(c.Nodes())
	}
	c.shapes[fault] = map[harness.Link]uint64{}
	for _, l := range links {
		c.shapes[fault][l] = 0
	}
	return nil
}

func (c *buggyCluster) Unshape(ctx context.Context, fault string) error {
	switch c.bug {
	case "a shaping heals all":
		clear(c.shapes)
	case "shapings stay":
	default:
		delete(c.shapes, fault)
	}
	return c.check(ctx, nil)
}

func (c *buggyCluster) Shaped(_ context.Context, fault string) (map[harness.Link]uint64, error) {
	hit := c.shapes[fault]
	if hit == nil {
		return nil, errors.New("no such fault")
	}
	for l := range hit {
		if c.bug != "shapings are not counted" {
			hit[l]++
		}
	}
	return maps.Clone(hit), nil
}

func (c *buggyCluster) Skew(ctx context.Context, n harness.NodeID, s harness.Skew) error {
	switch {
	case !slices.Contains(c.Nodes(), n):
		return errors.New("no such node")
	case s == harness.Skew{} && c.bug == "a clock stays wrong", c.bug == "a skew does nothing",
		s.Drift == -1 && c.bug == "a clock is not frozen":
		return nil
	case s != harness.Skew{} && s.Valid() != nil && c.bug != "any skew will do":
		return s.Valid()
	}

	c.skews[n] = skewed{s, time.Now()}
	if c.bug == "a skew hits all" {
		c.skews["n2"] = c.skews[n]
	}
	return c.check(ctx, nil)
}

func (c *buggyCluster) Offset(_ context.Context, n harness.NodeID) (time.Duration, error) {
	return c.skews[n].At(time.Since(c.skews[n].since)), nil
}

func (c *buggyCluster) DiskFaults() []string { return []string{harness.DiskFull} }

func (c *buggyCluster) InjectDiskFault(ctx context.Context, n harness.NodeID, d harness.DiskFault) error {
	if !slices.Contains(c.Nodes(), n) {
		return errors.New("no such node")
	}
	if c.bug == "any disk fault will do" {
		return nil
	}
	return errors.Join(c.check(ctx, nil), d.Valid())
}

func (c *buggyCluster) HealDiskFault(ctx context.Context, _ harness.NodeID) error {
	return c.check(ctx, nil)
}

func (c *buggyCluster) DiskFaultHits(context.Context, harness.NodeID) (uint64, error) {
	if c.bug == "healed disks count" {
		return 1, nil
	}
	return 0, nil
}

func (c *buggyCluster) Add(ctx context.Context, n harness.NodeID) error {
	if slices.Contains(c.Nodes(), n) || slices.Contains(c.spares, n) ||
		c.bug == "a name is taken for ever" && c.taken[n] {
		return errors.New("taken")
	}
	c.taken[n] = true
	if c.bug != "adding does nothing" {
		c.spares = append(c.spares, n)
	}
	return c.check(ctx, nil)
}

func (c *buggyCluster) Remove(ctx context.Context, n harness.NodeID) error {
	if slices.Contains(c.Nodes(), n) && c.bug != "any machine can be removed" &&
		c.bug != "an added machine counts as begun" {
		return errors.New("it was there at the start")
	}
	if c.bug != "removing does nothing" {
		c.spares = nil
	}
	return c.check(ctx, nil)
}

func (c *buggyCluster) Spares() []harness.NodeID { return slices.Clone(c.spares) }

func (c *buggyCluster) Wipe(ctx context.Context, n harness.NodeID) error {
	if !c.dead[n] && c.bug != "the living can be wiped" {
		return errors.New("it lives")
	}
	c.wiped = true
	return c.check(ctx, nil)
}

func (c *buggyCluster) Logs(_ context.Context, n harness.NodeID, w io.Writer) error {
	if c.bug == "there are no logs" {
		return nil
	}
	_, err := fmt.Fprintln(w, n, "was here")
	return err
}

func TestSuitePassesAClusterWithoutBugs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { Run(t, func() harness.Cluster { return newBuggyCluster("") }) })
}

// A failureRecorder collects the suite's failures instead of failing the test.
type failureRecorder struct {
	testing.TB
	complaints []string
}

func (r *failureRecorder) Errorf(format string, args ...any) {
	r.complaints = append(r.complaints, fmt.Sprintf(format, args...))
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

func TestSuiteCatchesSeededBugs(t *testing.T) {
	for bug, words := range bugs {
		t.Run(bug, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &failureRecorder{TB: t}
				var wg sync.WaitGroup
				wg.Go(func() { Run(r, func() harness.Cluster { return newBuggyCluster(bug) }) })
				wg.Wait()
				if all := strings.Join(r.complaints, "\n"); !strings.Contains(all, words) {
					t.Errorf("got %q, want a complaint with %q", all, words)
				}
			})
		})
	}
}
