package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
	"cartwheel/store/internal/option"
	"cartwheel/store/ring/transition"
)

// DriverOptions are the options of a [Driver].
type DriverOptions struct {
	Self   store.NodeID // this node; required
	Keeper *Keeper      // required
	// Sync copies the data of this node's partitions in v, and returns nil when it has all. It
	// must stop when ctx ends, and may be called again for the same version. Required.
	Sync func(ctx context.Context, h transition.History, v transition.Version) error
	// HandOver returns nil when the owners in v have all data of the partitions that this node
	// gives up. Like Sync, it must stop when ctx ends and may be called again. Required.
	HandOver func(ctx context.Context, h transition.History, v transition.Version) error

	Rand   store.Rand    // randomizes the pauses between retries; required
	Retry  time.Duration // pause after a failed step; default 1s
	Logger *slog.Logger  // default discards
}

func (o DriverOptions) withDefaults() DriverOptions {
	o.Retry = cmp.Or(o.Retry, time.Second)

	o.Logger = option.Logger(o.Logger)
	return o
}

func (o DriverOptions) validate() error {
	if o.Self == "" || o.Keeper == nil || o.Sync == nil || o.HandOver == nil || o.Rand == nil || o.Retry < 0 {
		return fmt.Errorf("membership: want Self, Keeper, Sync, HandOver and Rand, and no negative Retry: %w",
			store.ErrInvalid)
	}
	return nil
}

// A Driver does this node's steps of layout changes, one at a time.
type Driver struct {
	opts    DriverOptions
	log     *slog.Logger
	changed chan struct{} // signals that the history has changed since the loop last read it
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	steps, failed atomic.Uint64
}

// StartDriver starts the next step that the history asks for. That may be one that was interrupted
// by a restart.
func StartDriver(o DriverOptions) (*Driver, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}

	d := &Driver{opts: o, log: o.Logger.With("component", "membership"), changed: make(chan struct{}, 1)}
	o.Keeper.Placement().Subscribe(func(transition.History) {
		select {
		case d.changed <- struct{}{}:
		default:
		}
	})

	ctx, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	d.wg.Go(func() { d.loop(ctx) })
	return d, nil
}

// Close cancels the current step. It starts again after the next start of the node.
func (d *Driver) Close() error {
	d.cancel()
	d.wg.Wait()
	return nil
}

// Stats are counts since StartDriver.
type Stats struct {
	Steps  uint64 // completed steps
	Failed uint64 // steps that failed and were tried again
}

// Stats returns the counts.
func (d *Driver) Stats() Stats { return Stats{Steps: d.steps.Load(), Failed: d.failed.Load()} }

func (d *Driver) loop(ctx context.Context) {
	for ctx.Err() == nil {
		h := d.opts.Keeper.Now()
		s := chooseStep(h.Next(d.opts.Self))
		if s.record == nil {
			select {
			case <-d.changed:
			case <-ctx.Done():
			}
			continue
		}

		err := d.runStep(ctx, h, s)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errStepObsolete):
		case err != nil:
			// Seed the pause with the number of failures and not of loop passes. Two history
			// changes can cause one pass or two, which would make simulation nondeterministic.
			failures := d.failed.Add(1)
			d.log.Warn("could not complete a step of a layout change, trying again",
				"step", s.name, "version", s.version.Number, "err", err)
			d.waitBeforeRetry(ctx, failures)
		default:
			d.steps.Add(1)
			d.log.Info("completed a step of a layout change", "step", s.name, "version", s.version.Number)
		}
	}
}

// errStepObsolete ends a step that is no longer needed.
var errStepObsolete = errors.New("overtaken by another change")

// A changeStep is this node's next action in a layout change.
type changeStep struct {
	name    string
	version transition.Version
	// records the completed step in the history; nil if there is no step
	record func(h transition.History, self store.NodeID, v transition.Version) transition.History
}

// chooseStep chooses among the possible steps. ack has priority, because an unacknowledged newer
// version delays all other steps.
func chooseStep(s transition.Step) changeStep {
	switch {
	case s.Ack.Number > 0:
		return changeStep{"ack", s.Ack, transition.History.Acked}
	case s.SyncAck.Number > 0:
		return changeStep{"sync-ack", s.SyncAck, transition.History.SyncAcked}
	case s.Sync.Number > 0:
		return changeStep{"sync", s.Sync, transition.History.Synced}
	}
	return changeStep{}
}

// runStep carries out a step and notes it in the history.
func (d *Driver) runStep(ctx context.Context, h transition.History, s changeStep) (err error) {
	switch s.name {
	case "ack":
		err = d.opts.Keeper.Placement().WritesEnded(ctx, s.version)
	case "sync-ack":
		if err = d.opts.Keeper.Placement().ReadsEnded(ctx, s.version); err == nil {
			err = d.runCancelableStep(ctx, h, s, d.opts.HandOver)
		}
	case "sync":
		err = d.runCancelableStep(ctx, h, s, d.opts.Sync)
	}
	if err != nil {
		if !d.opts.Keeper.Now().Knows(s.version) {
			return errStepObsolete
		}
		return err
	}

	_, err = d.opts.Keeper.Change(ctx, func(h transition.History) (transition.History, error) {
		return s.record(h, d.opts.Self, s.version), nil
	})
	return err
}

// runCancelableStep runs a step that may take long. It cancels the step when the history asks for
// another one.
func (d *Driver) runCancelableStep(
	ctx context.Context,
	h transition.History,
	s changeStep,
	f func(context.Context, transition.History, transition.Version) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	done := make(chan error, 1)
	var work sync.WaitGroup
	defer work.Wait()

	work.Go(func() { done <- f(ctx, h, s.version) })
	for {
		select {
		case err := <-done:
			return err
		case <-d.changed:
			// select chooses at random if both are ready; a fixed order makes simulated runs
			// repeatable
			select {
			case err := <-done:
				return err
			default:
			}
			now := chooseStep(d.opts.Keeper.Now().Next(d.opts.Self))
			if now.name != s.name || now.version.ID != s.version.ID {
				cancel()
				return errStepObsolete
			}
		}
	}
}

// waitBeforeRetry waits before a retry, for a different time on each node and each time.
func (d *Driver) waitBeforeRetry(ctx context.Context, failures uint64) {
	ctxtime.Sleep(ctx, d.opts.Rand.Jitter(d.opts.Retry, "membership: pause", failures))
}
