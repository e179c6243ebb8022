package docker

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/client"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/inject"
)

var _ optional.FaultLimiter = thirdPartyDisks{}

// Damage says how the files of a third-party store may be damaged.
type Damage struct {
	// Files are shell patterns for the files that may get bit flips or be truncated. A pattern
	// with a slash is matched against the path in the data directory, and its * also matches
	// slashes. Other patterns are matched against the file name. Default: all files.
	Files []string
	// Nodes is how many nodes have damage in a run. It must be a minority of the replicas of every
	// key. Default: 1.
	Nodes int
	// Survives lists which of [harness.DiskRollback] and [harness.DiskWipe] the store promises to
	// survive, which makes them default faults.
	Survives []string
	// ManualRepair is the address of the page on which the store documents that it needs a manual
	// repair after a torn write. Power losses then tear none.
	ManualRepair string
}

// DamagedNodes is how many nodes may have damaged files.
func (d Damage) DamagedNodes() int { return max(1, d.Nodes) }

// OnlyByName returns an error for a fault KIND=NAME that replaces a disk, unless the store survives it.
func (d Damage) OnlyByName(fault string) error {
	if name := strings.TrimPrefix(fault, "disk="); isRollbackOrWipe(name) && !slices.Contains(d.Survives, name) {
		return errors.New("the target file does not claim that the store survives it")
	}
	return nil
}

type diskFaulter interface {
	harness.DiskFaulter
	harness.DamageLogger
	LeaveDamage(ctx context.Context, n harness.NodeID) error
}

// thirdPartyDisks injects the disk faults that the user allows for a third-party store. It
// implements nemesis.ThirdPartyDisks.
type thirdPartyDisks struct {
	diskFaulter
	cluster *Cluster

	attached         bool
	optInReason      error // why "all" omits faults of the data directory; nil if it includes them
	delaysOnlyReason error // why only delays are allowed
	untracedReason   error // why the store's processes must not be traced
}

// disksOfStartedNodes returns the disks of nodes that the run starts. data is the data directory in
// the target file, or empty.
func disksOfStartedNodes(c *Cluster, data string) thirdPartyDisks {
	d := thirdPartyDisks{diskFaulter: c, cluster: c}
	if p := c.opts.Project; p != nil {
		d.optInReason, d.delaysOnlyReason = p.NoData, p.NoData
	} else if data == "" {
		d.optInReason = errors.New(`the target file does not say where the store writes: add "data"`)
	}
	return d
}

// attachedDisks returns the disks of attached containers. They refuse every fault that could
// destroy data, unless [Attachment.AllowDamage] is set.
func attachedDisks(
	ctx context.Context, cli *client.Client, ac *attachedCluster, a Attachment,
) (thirdPartyDisks, error) {
	d := thirdPartyDisks{diskFaulter: ac.Cluster, cluster: ac.Cluster, attached: true}
	ac.opts.Data, ac.opts.Damage = a.AllowDamage, a.Damage
	if a.AllowDamage == "" {
		d.delaysOnlyReason = errors.New("it can destroy the data of attached containers: " +
			"allow that with --allow-damage DIR, their data directory")
		d.optInReason = d.delaysOnlyReason
	} else if !path.IsAbs(a.AllowDamage) {
		return d, fmt.Errorf("--allow-damage %s: write the data directory's absolute path in the "+
			"containers", a.AllowDamage)
	}

	users := map[string]string{}
	for i, node := range ac.containers {
		c, err := cli.ContainerInspect(ctx, node.id)
		if err != nil {
			return d, fmt.Errorf("inspect %s: %w", node.name, err)
		}
		if mode := c.HostConfig.PidMode; mode != "" {
			d.untracedReason = fmt.Errorf("%s shares its processes with others (--pid %s), "+
				"which the fault would hit too: start it without", node.name, mode)
			ac.untracedReason = d.untracedReason
		}
		if a.AllowDamage == "" || ac.layout.HoldsNoData(ac.nodes[i]) {
			continue
		}

		data, below, err := dataMount(c.Mounts, a.AllowDamage)
		if err != nil {
			return d, fmt.Errorf("--allow-damage: %s: %w", node.name, err)
		}

		where := path.Join(data.Source, below)
		if other := users[where]; other != "" {
			return d, fmt.Errorf("--allow-damage: %s and %s share %s, so damage to one would hit "+
				"both: give each a volume of its own", other, node.name, a.AllowDamage)
		}
		users[where] = node.name
	}
	return d, nil
}

// OnlyByName says why a kind, or a fault KIND=NAME, is injected only if it is named, or returns nil.
func (d thirdPartyDisks) OnlyByName(kind string) error {
	if err := d.cluster.opts.Damage.OnlyByName(kind); err != nil {
		return err
	}
	if d.attached && (harness.Fault{Kind: kind}).Does(harness.TracesCalls) {
		return errors.New("it changes the code of running processes, so attached containers get " +
			"it only by name")
	}
	if kind == "disk" || kind == "power" && d.delaysOnlyReason == nil {
		return d.optInReason
	}
	return nil
}

// DamagedNodes is how many nodes may have damaged files.
func (d thirdPartyDisks) DamagedNodes() int { return d.cluster.opts.Damage.DamagedNodes() }

func isRollbackOrWipe(name string) bool {
	return name == harness.DiskRollback || name == harness.DiskWipe
}

// RefusesDisk says why the named fault or effect cannot be injected, or returns nil.
func (d thirdPartyDisks) RefusesDisk(name string) error {
	replacesDisk := isRollbackOrWipe(name) || name == harness.DiskOld || name == harness.DiskEmpty
	files := replacesDisk || slices.Contains(inject.SupportedDiskFaults(false), name)
	switch nodes := d.cluster.largestDataRoleSize(); {
	case !replacesDisk && !slices.Contains(inject.SupportedDiskFaults(true), name):
		return errors.New("only a simulation supports it")
	case name != harness.DiskSlow && d.delaysOnlyReason != nil:
		return d.delaysOnlyReason
	case files && 2*d.DamagedNodes() >= nodes:
		return fmt.Errorf("damage to %d of %d nodes leaves no intact majority, so a loss would "+
			"prove nothing: use %d nodes or more", d.DamagedNodes(), nodes, 2*d.DamagedNodes()+1)
	case files && d.attached: // attachedDisks has checked the mounts
		return nil
	case files:
		return d.cluster.checkImageVolumes()
	case d.untracedReason != nil:
		return d.untracedReason
	case !d.cluster.kernel().canTrace:
		return d.cluster.checkTracingAllowed()
	}
	return nil
}

// DiskFaults lists the effects that are not refused.
func (d thirdPartyDisks) DiskFaults() []string {
	return slices.DeleteFunc(append(inject.SupportedDiskFaults(true), harness.DiskOld, harness.DiskEmpty),
		func(name string) bool { return d.RefusesDisk(name) != nil })
}

// InjectDiskFault injects a disk fault, unless it is refused.
func (d thirdPartyDisks) InjectDiskFault(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	if d.cluster.layout.HoldsNoData(n) {
		return fmt.Errorf("inject a disk fault on %s: its role has no data directory", n)
	}
	for _, name := range f.Does() {
		if err := d.RefusesDisk(name); err != nil {
			return fmt.Errorf("inject a disk fault on %s: %s: %w", n, name, err)
		}
	}
	return d.cluster.injectDiskFault(ctx, n, f)
}
