package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// memberOnMachine returns the name of the member on a machine as other nodes know it, or "" if none
// does.
func (ch membershipChange) memberOnMachine(ctx context.Context, machine harness.NodeID) (node harness.NodeID) {
	_ = ch.reg.withoutLock(ctx, func() error {
		for _, n := range ch.membersBefore() {
			if v, err := ch.store.View(ctx, ch.cluster, n); err == nil && n != machine {
				if i := slices.Index(v.Members, machine); i >= 0 {
					node = v.Nodes[i]
					return nil
				}
			}
		}
		return nil
	})
	return node
}

// wipeAndReplace wipes a member's disk. The new node that starts on it replaces the member.
func (ch membershipChange) wipeAndReplace(ctx context.Context) error {
	n := ch.fault.Nodes[0]
	if err := ch.killAndWipe(ctx, n); err != nil {
		return err
	}
	if err := restartDeadNode(ctx, ch.reg, ch.Killer, n, ch.fault); err != nil {
		return fmt.Errorf("start %s: %w", n, err)
	}
	return ch.requestUntilAccepted(ctx, func(ctx context.Context) error {
		return ch.store.Replace(ctx, ch.cluster, n, n)
	})
}

// finishRebuild waits until the new node has its data. If the replacement was never accepted, it
// requests it again, because nothing else restores the membership.
func (ch membershipChange) finishRebuild(ctx context.Context) error {
	n := ch.fault.Nodes[0]
	if slices.Contains(ch.reg.dead[n], ch.fault.ID) {
		if err := restartDeadNode(ctx, ch.reg, ch.Killer, n, ch.fault); err != nil {
			return fmt.Errorf("start %s: %w", n, err)
		}
	}

	if ch.Injected == 0 {
		if err := ch.requestUntilAccepted(ctx, func(ctx context.Context) error {
			return ch.store.Replace(ctx, ch.cluster, n, n)
		}); err != nil {
			return err
		}
	}
	return ch.awaitAllSettled(ctx, ch.membersDuring(), n)
}

// replaceThenReviveOld replaces a dead member and, once the replacement has its data, restarts the
// old member on its old disk. That node then tries to join under its old name, which a store should
// refuse. If the store accepts it, the checkers detect any resulting anomaly.
func (ch membershipChange) replaceThenReviveOld(ctx context.Context) error {
	f := ch.fault
	n := f.Nodes[0]
	ch.reg.markDead(n, f.ID)
	if err := ch.Kill(ctx, n); err != nil {
		return err
	}

	if err := ch.requestUntilAccepted(ctx, func(ctx context.Context) error {
		return ch.store.Replace(ctx, ch.cluster, n, f.Spare)
	}); err != nil {
		return err
	}
	if err := ch.awaitAllSettled(ctx, ch.membersDuring(), f.Spare); err != nil {
		return err
	}
	if err := restartDeadNode(ctx, ch.reg, ch.Killer, n, f); err != nil {
		return fmt.Errorf("start %s: %w", n, err)
	}

	err := ch.reg.withoutLock(ctx, func() error {
		ctxtime.Sleep(ctx, runTimeBeforeRejoin)
		return ch.store.Join(ctx, ch.cluster, n)
	})
	if err != nil {
		ch.addProbe(phaseDuring, fmt.Sprintf("%s, back on its old disk, was refused its place", n), true, true)
		return nil
	}
	ch.addProbe(phaseDuring, fmt.Sprintf("%s, back on its old disk, was given a place", n), true, true)
	return nil
}

// runTimeBeforeRejoin is how long a replaced member runs before it tries to rejoin.
const runTimeBeforeRejoin = 2 * time.Second

// runTimeOnOldDisk is how long a member runs on its old disk before it is replaced: long enough for
// gossip and anti-entropy with its peers.
const runTimeOnOldDisk = 6 * time.Second

var errNoImages = errors.New("the cluster cannot save disk images")

// saveDisk saves the disk image on which the member is later restarted.
func (ch membershipChange) saveDisk(ctx context.Context) error {
	r, able := ch.cluster.(harness.Rewinder)
	if !able {
		ch.addProblem("%v", errNoImages)
		return fmt.Errorf("inject %s: %w", ch.fault.ID, errNoImages)
	}
	if err := r.Keep(ctx, ch.fault.Nodes[0]); err != nil {
		ch.addProblem("no image was kept: %v", err)
		return fmt.Errorf("inject %s: %w", ch.fault.ID, err)
	}
	ch.Injected = ch.now()
	return nil
}

// rewindDiskAndReplace restarts the member on the saved disk, lets it run, and then replaces it as
// an operator would. It returns the replacement change, which the caller reverts. It verifies that
// the member ran on its old disk.
func (ch membershipChange) rewindDiskAndReplace(ctx context.Context) (membershipChange, error) {
	n := ch.fault.Nodes[0]
	r, able := ch.cluster.(harness.Rewinder)
	if !able || ch.Injected == 0 {
		return ch, fmt.Errorf("heal %s: %w", ch.fault.ID, errNoImages)
	}

	ch.reg.markDead(n, ch.fault.ID)
	err := errors.Join(ch.Kill(ctx, n), r.Rewind(ctx, n))
	err = errors.Join(err, restartDeadNode(ctx, ch.reg, ch.Killer, n, ch.fault))
	ch.addProbe(phaseDuring, fmt.Sprintf("%s began with a disk of the past", n), true, err == nil)
	if err != nil {
		ch.addProblem("%s was not given its old disk: %v", n, err)
		return ch, fmt.Errorf("rewind %s: %w", n, err)
	}

	_ = ch.reg.withoutLock(ctx, func() error {
		ctxtime.Sleep(ctx, runTimeOnOldDisk)
		return nil
	})

	ch.checkNodeState(phaseDuring, n, "alive", !ch.reg.isDead(n), func() (bool, error) { return ch.Alive(ctx, n) })
	ch.fault.Name = "replace"
	if err := ch.apply(ctx); err != nil {
		ch.addProblem("%s was not replaced: %v", n, err)
		return ch, fmt.Errorf("replace %s: %w", n, err)
	}
	return ch, nil
}
