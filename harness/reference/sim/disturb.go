package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/reference/sim/wire"
)

// Shapes returns all kinds of link shaping but resets. Each message is treated as one TCP packet: a
// lost or corrupted one is retransmitted, and a duplicate is dropped.
func (c *Cluster) Shapes() []string {
	return slices.DeleteFunc(harness.ShapeNames(), func(name string) bool {
		return name == harness.ShapeReset
	})
}

// Shape degrades links between nodes, for example by delay or loss.
func (c *Cluster) Shape(ctx context.Context, fault string, links []harness.Link, s harness.Shape) error {
	err := s.Valid()
	if s.Reset != 0 {
		err = fmt.Errorf("the simulation lacks %s", harness.ShapeReset)
	}

	var net *wire.Net
	if err == nil {
		net, err = c.networkIfLinksValid(ctx, links)
	}
	if err != nil {
		return fmt.Errorf("shape links for %s: %w", fault, err)
	}

	net.Shape(fault, s, links)
	c.trace.recordEvent(trace.Line{
		Event: trace.FaultChange,
		Fault: fault,
		Links: slices.Clone(links),
		// Stored traces must repeat to the byte.
		Detail: strings.Replace(fmt.Sprintf("links: %+v", s), " Reset:0s", "", 1),
	})
	return nil
}

// Unshape removes the shaping of one fault.
func (c *Cluster) Unshape(ctx context.Context, fault string) error {
	net, err := c.networkIfLinksValid(ctx, nil)
	if err != nil {
		return fmt.Errorf("undo the shaping of %s: %w", fault, err)
	}
	net.Unshape(fault)
	c.trace.recordEvent(trace.Line{Event: trace.FaultChange, Fault: fault, Detail: "links: well again"})
	return nil
}

// Shaped counts the packets that a fault has affected, including retransmissions.
func (c *Cluster) Shaped(ctx context.Context, fault string) (map[harness.Link]uint64, error) {
	net, err := c.networkIfLinksValid(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("count what %s has shaped: %w", fault, err)
	}
	counts := net.Shaped(fault)
	if counts == nil {
		return nil, fmt.Errorf("count what %s has shaped: no such fault is active", fault)
	}
	return counts, nil
}

// Skew skews the node's wall clock. It does not affect the node's timers.
func (c *Cluster) Skew(ctx context.Context, n harness.NodeID, s harness.Skew) error {
	return c.withMachine(ctx, "skew the clock of", n, func(_ *wire.Net, v *machine) error {
		if s != (harness.Skew{}) {
			if err := s.Valid(); err != nil {
				return err
			}
		}
		v.clock.set(s)
		c.recordEvent(trace.FaultChange, n, fmt.Sprintf("its clock: %+v", s))
		return nil
	})
}

// Offset returns how far the node's wall clock is ahead of the true time.
func (c *Cluster) Offset(ctx context.Context, n harness.NodeID) (ahead time.Duration, err error) {
	err = c.withMachine(ctx, "look at the clock of", n, func(_ *wire.Net, v *machine) error {
		ahead = time.Until(v.clock.Now())
		return nil
	})
	return ahead, err
}

// DiskFaults returns all kinds of disk faults, since the simulation supports every one.
func (c *Cluster) DiskFaults() []string {
	return append(harness.DiskFaultNames(),
		harness.DiskOld, harness.DiskEmpty, harness.DiskBackup, harness.DiskNoDatabase, harness.DiskBadManifest)
}

// InjectDiskFault makes the node's disk slow or failing, or changes its files.
func (c *Cluster) InjectDiskFault(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	return c.withMachine(ctx, "inject a disk fault on", n, func(_ *wire.Net, v *machine) error {
		if err := f.Valid(); err != nil {
			return err
		}
		if f.AtRest() && v.currentProcess() != nil {
			return errors.New("its files are in use: stop it first")
		}
		if f.HarmsFile() && !f.RestoresCopy() {
			defer c.recordDiskChange(v)()
		}

		if f.ReplacesData() {
			c.recordEvent(trace.FaultChange, n, "its disk: "+f.Does()[0])
			return v.disk.Replace(f, dataDir)
		}

		damaged, err := v.disk.InjectDiskFault(f)
		if err != nil {
			return err
		}
		c.recordEvent(trace.FaultChange, n, fmt.Sprintf("its disk: %+v %s", f, damaged))
		return nil
	})
}

// HealDiskFault heals the node's disk, or restores the copy that its fault has taken.
func (c *Cluster) HealDiskFault(ctx context.Context, n harness.NodeID) error {
	return c.withMachine(ctx, "heal the disk of", n, func(_ *wire.Net, v *machine) error {
		if (v.disk.Damaged() || v.disk.HasCopy()) && v.currentProcess() != nil {
			return errors.New("its files are in use: stop it first")
		}
		if v.disk.HasCopy() {
			defer c.recordDiskChange(v)()
			defer v.disk.LeaveDamage()
			c.recordEvent(trace.FaultChange, n, "its disk: as it was when it was copied")
			return v.disk.RestoreCopy(dataDir)
		}

		if _, err := v.disk.InjectDiskFault(harness.DiskFault{}); err != nil {
			return err
		}
		c.recordEvent(trace.FaultChange, n, "its disk: well again")
		return nil
	})
}

// LeaveDamage ends the node's disk fault, and leaves its files as they are.
func (c *Cluster) LeaveDamage(ctx context.Context, n harness.NodeID) error {
	return c.withMachine(ctx, "leave the damage of", n, func(_ *wire.Net, v *machine) error {
		v.disk.LeaveDamage()
		return nil
	})
}

// DiskFaultHits counts the disk operations that the node's current fault has affected.
func (c *Cluster) DiskFaultHits(ctx context.Context, n harness.NodeID) (hit uint64, err error) {
	err = c.withMachine(ctx, "look at the disk of", n, func(_ *wire.Net, v *machine) error {
		hit = v.disk.DiskFaultHits()
		return nil
	})
	return hit, err
}
