package nemesis

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
)

// A leaving member is wiped only after it has confirmed its handoff. If all nodes are dead, the
// absence of objections is no confirmation.
func TestLeavingMemberIsWipedOnlyAfterConfirmingHandoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		w := &wipeRecordingCluster{Cluster: c}
		n := Compose(&Membership{}, &Kill{})
		n.(harness.TargetAware).SetTarget(&fake.Store{Moves: 8 * time.Second})
		e, err := n.Inject(t.Context(), w, leaveOne, now)
		if err != nil {
			t.Fatal(err)
		}

		var heal sync.WaitGroup
		heal.Go(func() {
			if err := n.Heal(t.Context(), w, leaveOne, &e, now); err != nil || !e.IsVerified() {
				t.Errorf("%v, %+v; want a verified fault", err, e)
			}
		})

		time.Sleep(
			time.Second,
		) // a majority knows of the change by now, and data is still being moved
		all := harness.Fault{ID: "f2", Kind: KillKind, Name: "all", Nodes: c.Nodes()}
		ek, err := n.Inject(t.Context(), w, all, now)
		if err != nil {
			t.Fatal(err)
		}

		time.Sleep(20 * time.Second)
		if len(w.wiped) > 0 {
			t.Errorf("%v lost its disk while it could not say that it holds nothing any more", w.wiped)
		}
		if err := n.Heal(t.Context(), w, all, &ek, now); err != nil {
			t.Fatal(err)
		}

		heal.Wait()
		if !slices.Equal(w.wiped, []harness.NodeID{"n3"}) || !c.Healthy() {
			t.Errorf("emptied %v, healthy %t; want n3, true", w.wiped, c.Healthy())
		}
	})
}

// On a busy machine faults last longer than planned. A membership change that is due meanwhile
// waits until enough nodes run.
func TestMembershipChangeWaitsForARunningMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		n := Compose(&Membership{}, &Kill{})
		n.(harness.TargetAware).SetTarget(&fake.Store{})
		most := harness.Fault{ID: "f2", Kind: KillKind, Name: "majority", Nodes: []harness.NodeID{"n1", "n2", "n4"}}
		killed, err := n.Inject(t.Context(), c, most, now)
		if err != nil {
			t.Fatal(err)
		}

		var change sync.WaitGroup
		change.Go(func() {
			e, err := n.Inject(t.Context(), c, leaveOne, now)
			if err := errors.Join(err, n.Heal(t.Context(), c, leaveOne, &e, now)); err != nil || !e.IsVerified() {
				t.Errorf("%v, %+v; want a verified fault", err, e)
			}
		})

		time.Sleep(2 * linkReopenTimeout)
		if err := n.Heal(t.Context(), c, most, &killed, now); err != nil {
			t.Fatal(err)
		}
		change.Wait()
	})
}

// A change that has waited for the previous one may run out of time. That is not the store's
// fault.
func TestChangeWhoseTurnCameLateIsMissed(t *testing.T) {
	for wait, missed := range map[time.Duration]bool{time.Second: false, 40 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			c, now := startFakeCluster(t)
			m := &Membership{}
			m.SetTarget(&fake.Store{Refuse: 1000})
			if err := m.turn.acquire(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(wait, m.turn.release)
			ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
			defer cancel()
			if e, err := m.Inject(ctx, c, leaveOne, now); err == nil || e.Missed != missed {
				t.Errorf("after %v: %v, %+v; want an error and Missed = %v", wait, err, e, missed)
			}
		})
	}
}

// wipeRecordingCluster records which disks were wiped.
type wipeRecordingCluster struct {
	*fake.Cluster
	wiped []harness.NodeID
}

func (w *wipeRecordingCluster) Wipe(ctx context.Context, n harness.NodeID) error {
	w.wiped = append(w.wiped, n)
	return w.Cluster.Wipe(ctx, n)
}

// replaceCountingStore counts calls of Replace, and lets the first few time out.
type replaceCountingStore struct {
	*fake.Store
	silent, asked int
}

func (s *replaceCountingStore) Replace(ctx context.Context, _ harness.Cluster, gone, by harness.NodeID) error {
	if s.asked++; s.asked <= s.silent {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	return s.Store.Replace(ctx, nil, gone, by)
}

// A node that was wiped for an incomplete replacement is still a member, and no other change is
// possible until it is replaced.
func TestIncompleteReplacementIsFinishedBeforeReverting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		s := &replaceCountingStore{Store: &fake.Store{}, silent: 1}
		if _, err := s.View(t.Context(), c, "n1"); err != nil { // initializes the fake's members
			t.Fatal(err)
		}
		m := membershipFor(s)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		e, err := m.Inject(ctx, c, replaceOne, now)
		if err == nil || e.Injected > 0 {
			t.Fatalf("%v, %+v; want an error and no injection", err, e)
		}
		if err := m.Heal(t.Context(), c, replaceOne, &e, now); err != nil || s.asked != 2 ||
			!c.Healthy() || e.IsVerified() {
			t.Errorf("%v after %d replacements, healthy %t, %+v; want 2 replacements, healthy and unverified",
				err, s.asked, c.Healthy(), e)
		}
	})
}

// A clock or disk fault that is healed late must end before the next one of its kind is injected.
// Otherwise its effect would be attributed to the next one.
func TestClockAndDiskFaultsOfOneKindDoNotOverlap(t *testing.T) {
	clock := func(id string, by time.Duration) harness.Fault {
		return harness.Fault{
			ID: id, Kind: ClockKind, Name: "bump", Nodes: []harness.NodeID{"n1"},
			Skew: &harness.Skew{Offset: by},
		}
	}

	disk := func(id string) harness.Fault {
		return harness.Fault{
			ID: id, Kind: DiskKind, Name: harness.DiskSlow,
			Nodes: []harness.NodeID{"n1"}, Disk: &harness.DiskFault{Slow: time.Second},
		}
	}

	for name, faults := range map[string][2]harness.Fault{
		"clocks": {clock("f1", time.Minute), clock("f2", -time.Hour)},
		"disks":  {disk("f1"), disk("f2")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, now := startFakeCluster(t)
				n := Compose(&Clock{}, &Disk{}, &Pause{})
				n.(harness.TargetAware).SetTarget(&fake.Store{})
				if err := n.Check(c); err != nil {
					t.Fatal(err)
				}

				first, err := n.Inject(t.Context(), c, faults[0], now)
				if err != nil {
					t.Fatal(err)
				}

				var second harness.Evidence
				var both sync.WaitGroup
				both.Go(func() {
					time.Sleep(time.Second)
					if second, err = n.Inject(t.Context(), c, faults[1], now); err != nil {
						t.Error(err)
					}
					c.WriteToDisk("n1")
					if err := n.Heal(t.Context(), c, faults[1], &second, now); err != nil || !second.IsVerified() {
						t.Errorf("%v, %+v; want a verified fault", err, second)
					}
				})

				time.Sleep(3 * time.Second)
				c.WriteToDisk("n1")
				if err := n.Heal(t.Context(), c, faults[0], &first, now); err != nil || !first.IsVerified() {
					t.Errorf("%v, %+v; want a verified fault", err, first)
				}

				both.Wait()
				if second.Injected <= first.Healed-time.Millisecond || !c.Healthy() {
					t.Errorf("healed at %v, the next began at %v; healthy %t",
						first.Healed, second.Injected, c.Healthy())
				}
			})
		})
	}
}

// Nothing is sent over the links of a node that is being replaced, so a packet fault moves to
// other links.
func TestPacketFaultsAvoidReplacedNodes(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	change := harness.Fault{
		ID: "m", Kind: MembershipKind, Name: "replace", Start: 10 * time.Second,
		Stop: 20 * time.Second, Nodes: []harness.NodeID{"n4"},
	}

	slow := harness.Fault{ID: "p", Kind: PacketKind, Links: []harness.Link{
		{From: "n1", To: "n4"},
		{From: "n4", To: "n1"},
	}}

	for _, c := range []struct {
		from, to int
		moved    bool
	}{{5, 9, false}, {12, 16, true}, {24, 28, true}, {40, 44, false}} {
		slow.Start, slow.Stop = time.Duration(c.from)*time.Second, time.Duration(c.to)*time.Second
		got := givePacketFaultsOpenLink([]harness.Fault{change, slow}, nodes)[1].Links
		if moved := !slices.Equal(got, slow.Links); moved != c.moved ||
			slices.ContainsFunc(got, func(l harness.Link) bool { return moved && (l.From == "n4" || l.To == "n4") }) {
			t.Errorf("from %d s: %v, want links moved away from n4: %t", c.from, got, c.moved)
		}
	}
}

func TestChangeWhoseTurnNeverComesHasMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		m := membershipFor(&fake.Store{})
		first, err := m.Inject(t.Context(), c, leaveOne, now)
		if err != nil {
			t.Fatal(err)
		}
		next := harness.Fault{ID: "f2", Kind: MembershipKind, Name: "join", Spare: "n6"}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		e, _ := m.Inject(ctx, c, next, now)
		err = errors.Join(m.Heal(t.Context(), c, next, &e, now), m.Heal(t.Context(), c, leaveOne, &first, now))
		if err != nil || !e.Missed || len(e.Problems) != 1 || !first.IsVerified() || !c.Healthy() {
			t.Errorf("%v; the first %+v, the next %+v", err, first, e)
		}
	})
}

func TestRewoundMemberThatIsPausedIsAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		n := Compose(&Membership{Names: []string{rewindName}}, &Pause{})
		n.(harness.TargetAware).SetTarget(&fake.Store{})
		member := []harness.NodeID{"n3"}
		f := harness.Fault{ID: "f1", Kind: MembershipKind, Name: rewindName, Nodes: member, Spare: "n6"}
		e, err := n.Inject(t.Context(), c, f, now)
		if err != nil {
			t.Fatal(err)
		}

		var heal sync.WaitGroup
		heal.Go(func() {
			if err := n.Heal(t.Context(), c, f, &e, now); err != nil || !e.IsVerified() {
				t.Errorf("%v, %+v; want a verified fault", err, e)
			}
		})

		time.Sleep(runTimeOnOldDisk / 2)
		pause := harness.Fault{ID: "f2", Kind: PauseKind, Name: "one", Nodes: member}
		paused, err := n.Inject(t.Context(), c, pause, now)
		time.Sleep(runTimeOnOldDisk)
		if err := errors.Join(err, n.Heal(t.Context(), c, pause, &paused, now)); err != nil {
			t.Error(err)
		}
		heal.Wait()
	})
}
