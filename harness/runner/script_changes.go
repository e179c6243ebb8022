package runner

import (
	"context"
	"fmt"
	"sync"

	"cartwheel/harness"
)

// beginChange begins the injection of a change of members. earlier are the other active faults.
func (in *scriptInjection) beginChange(earlier []harness.Fault) {
	in.injection.followChange(earlier)
	in.injecting.Go(in.run)
}

func (in *scriptInjection) awaitChangeEnd() {
	if err := in.injection.change.awaitEnd(in.ctx); err != nil {
		_ = in.abort(fmt.Errorf("the change %s has not ended: %w", in.fault().ID, err))
	}
}

// awaitAcceptance returns once the nemesis has verified the change, or the change has ended. Either
// can come first, because a store's command may return before its data has moved, or long after.
func (in *scriptInjection) awaitAcceptance() {
	ctx, cancel := context.WithCancel(in.ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()

	watching.Go(func() {
		if in.injection.change.awaitEnd(ctx) == nil {
			cancel()
		}
	})
	select {
	case <-in.injected:
	case <-ctx.Done():
	}
}

// CheckSettled returns an error unless all running members know the current members, and have no
// data left to move.
func (d *Driver) CheckSettled() error {
	o := d.load.opts
	if _, ok := o.Target.(harness.MemberChanger); !ok {
		return d.Abortf("%s cannot name its members", o.Target.Name())
	}

	ctx, cancel := context.WithTimeout(d.ctx, o.FaultLimit)
	defer cancel()
	members := harness.MembersAfter(d.load.nodes, d.ActiveFaults()...)
	_, err := d.load.findUnsettledMember(ctx, d.load.runningNodes(members), members, "")
	return err
}
