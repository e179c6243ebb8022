package fake

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"cartwheel/harness"
)

// activeFaults holds the active link, clock and disk faults.
type activeFaults struct {
	shaped map[string]map[harness.Link]uint64 // affected packets, by fault and link
	skews  map[harness.NodeID]activeSkew
	disks  map[harness.NodeID]*uint64 // affected operations of each faulty disk
}

type activeSkew struct {
	harness.Skew
	since time.Time
}

func newActiveFaults() activeFaults {
	return activeFaults{
		map[string]map[harness.Link]uint64{},
		map[harness.NodeID]activeSkew{},
		map[harness.NodeID]*uint64{},
	}
}

func (f activeFaults) isEmpty() bool {
	return len(f.shaped) == 0 && len(f.skews) == 0 && len(f.disks) == 0
}

// WriteToDisk simulates one write to a node's disk. An active disk fault counts it.
func (c *Cluster) WriteToDisk(n harness.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if hit := c.disks[n]; hit != nil && !c.dead[n] {
		*hit++
	}
}

// Shapes implements [harness.Shaper]. The fake supports delay and loss.
func (c *Cluster) Shapes() []string { return []string{harness.ShapeDelay, harness.ShapeLoss} }

// Shape implements [harness.Shaper].
func (c *Cluster) Shape(_ context.Context, fault string, links []harness.Link, s harness.Shape) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.running {
		return ErrStopped
	}
	if err := errors.Join(c.checkLinksExist(links), s.Valid()); err != nil {
		return fmt.Errorf("fake: shape for %s: %w", fault, err)
	}
	if c.defects.ShapeNoop {
		return nil
	}
	if c.defects.ShapeLeaks {
		links = links[1:]
	}

	c.shaped[fault] = map[harness.Link]uint64{}
	for _, l := range links {
		c.shaped[fault][l] = 0
	}
	return nil
}

// Unshape implements [harness.Shaper].
func (c *Cluster) Unshape(_ context.Context, fault string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.defects.UnshapeNoop {
		delete(c.shaped, fault)
	}
	return nil
}

// Shaped implements [harness.Shaper].
func (c *Cluster) Shaped(_ context.Context, fault string) (map[harness.Link]uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shaped[fault] == nil {
		return nil, errors.New("fake: no such fault")
	}
	return maps.Clone(c.shaped[fault]), nil
}

// Skew implements [harness.ClockSkewer].
func (c *Cluster) Skew(_ context.Context, n harness.NodeID, s harness.Skew) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case !c.running || !c.hasNode(n):
		return ErrStopped
	case s != harness.Skew{} && s.Valid() != nil:
		return fmt.Errorf("fake: skew %s: %w", n, s.Valid())
	case c.defects.SkewNoop:
	case s == harness.Skew{}:
		delete(c.skews, n)
	default:
		c.skews[n] = activeSkew{s, time.Now()}
	}
	return nil
}

// Offset implements [harness.ClockSkewer].
func (c *Cluster) Offset(_ context.Context, n harness.NodeID) (time.Duration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.running || c.dead[n] || c.paused[n] {
		return 0, ErrStopped
	}
	if c.defects.Offset > 0 {
		c.defects.Offset--
		return 0, errors.New("fake: it has just begun and does not answer yet")
	}
	s := c.skews[n]
	return s.At(time.Since(s.since)), nil
}

// DiskFaults implements [harness.DiskFaulter].
func (c *Cluster) DiskFaults() []string {
	return []string{harness.DiskSlow, harness.DiskFull, harness.DiskRotten, harness.DiskRotting}
}

// InjectDiskFault implements [harness.DiskFaulter].
func (c *Cluster) InjectDiskFault(_ context.Context, n harness.NodeID, f harness.DiskFault) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.running || !c.hasNode(n) {
		return ErrStopped
	}
	if err := f.Valid(); err != nil {
		return fmt.Errorf("fake: disturb the disk of %s: %w", n, err)
	}
	if f.AtRest() && !c.dead[n] {
		return errors.New("fake: damage to files of a living node")
	}

	c.disks[n] = new(uint64)
	if f.HarmsFile() {
		*c.disks[n] = 1
	}
	return nil
}

// HealDiskFault implements [harness.DiskFaulter].
func (c *Cluster) HealDiskFault(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.defects.UndisturbNoop {
		delete(c.disks, n)
	}
	return nil
}

// DiskFaultHits implements [harness.DiskFaulter].
func (c *Cluster) DiskFaultHits(_ context.Context, n harness.NodeID) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if hit := c.disks[n]; hit != nil {
		return *hit, nil
	}
	return 0, nil
}
