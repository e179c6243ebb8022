package docker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

var _ optional.WriteWatcher = thirdPartyDisks{}

// diskReach has what a cluster needs to tell whether faults reach the files that the store writes.
type diskReach struct {
	inspect  sync.Once
	imageErr error // valid after inspect

	measure     sync.Once
	clockOffset time.Duration // of the engine's clock; valid after measure
}

// checkImageVolumes refuses an image that declares a volume below the data directory. The engine
// would mount an ordinary volume there, which no fault reaches.
func (c *Cluster) checkImageVolumes() error {
	c.reach.inspect.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), detectTimeout)
		defer cancel()

		for _, n := range slices.DeleteFunc(c.Nodes(), c.layout.HoldsNoData) {
			if o := c.opts.forNode(n); o.Image != "" && c.reach.imageErr == nil {
				c.reach.imageErr = o.checkDataOnOneVolume(ctx)
			}
		}
	})
	return c.reach.imageErr
}

func (o Options) checkDataOnOneVolume(ctx context.Context) error {
	cli, err := connectEngine(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()

	image, err := inspectImage(ctx, cli, o.Image, nil)
	if err != nil || image.Config == nil {
		return wrapError(err, "image %s", o.Image)
	}
	for dir := range image.Config.Volumes {
		if isBelow(dir, o.Data) {
			return fmt.Errorf("the image keeps %s on a volume of its own, which faults of %s "+
				"would not reach: write \"data: %s\" in the target file", dir, o.Data, dir)
		}
	}
	return nil
}

// engineTime returns the time on the engine's clock, by which files get their times.
func (c *Cluster) engineTime(ctx context.Context) time.Time {
	c.reach.measure.Do(func() { c.reach.clockOffset = c.engineClockOffset(ctx) })
	return time.Now().Add(c.reach.clockOffset)
}

// NoteServing implements [optional.WriteWatcher].
func (d thirdPartyDisks) NoteServing(ctx context.Context, n harness.NodeID) {
	if _, p, err := d.cluster.pod(n); err == nil {
		p.servedAt.Store(d.cluster.engineTime(ctx))
	}
}

// WroteWhileServing implements [optional.WriteWatcher].
func (d thirdPartyDisks) WroteWhileServing(ctx context.Context, n harness.NodeID) (wrote bool, err error) {
	err = d.cluster.withNodeLock(ctx, "inspect the files of", n, func(_ *runningCluster, p *pod) error {
		wrote = p.files.hasData
		return nil
	})
	return wrote, err
}
