package runner_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
)

// noopNemesis is a nemesis whose faults do nothing.
type noopNemesis struct{ harness.Nemesis }

func (noopNemesis) Name() string                { return "disk" }
func (noopNemesis) Check(harness.Cluster) error { return nil }

func (noopNemesis) Inject(
	_ context.Context, _ harness.Cluster, _ harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	return harness.Evidence{Injected: now(), Probes: []harness.Probe{{}}}, nil
}

func (noopNemesis) Heal(
	_ context.Context, _ harness.Cluster, _ harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	e.Healed = now()
	return nil
}

// refusingStore is a store whose n2 refuses the final reads.
type refusingStore struct{ *store }

func (s refusingStore) ReadReplica(
	ctx context.Context, c harness.Cluster, n harness.NodeID, key string,
) (harness.Reading, error) {
	if n == "n2" {
		return harness.Reading{}, errors.New("wrong checksum")
	}
	return s.store.ReadReplica(ctx, c, n, key)
}

func TestOnlyADamagedNodeMayRefuseTheFinalReads(t *testing.T) {
	for _, tt := range []struct {
		damaged  harness.NodeID
		stays    bool
		refusals bool // whether the history should contain the refused reads
	}{{"n2", true, false}, {"n1", true, true}, {"n2", false, true}} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 1)
			o := &fx.options
			o.Target, o.Nemesis, o.Time, o.Rate = refusingStore{fx.store}, noopNemesis{}, 5*time.Second, 10
			o.Schedule = []harness.Fault{{
				ID: "f1", Kind: "disk", Start: time.Second, Stop: 2 * time.Second,
				Nodes: []harness.NodeID{tt.damaged}, Disk: &harness.DiskFault{Rotten: 1, Stays: tt.stays},
			}}

			_, h, err := fx.run(t)
			has := func(n harness.NodeID, kind harness.Kind) bool {
				return slices.ContainsFunc(h, func(op harness.Op) bool {
					return op.F == harness.ReplicaRead && op.Node == n && op.Kind == kind
				})
			}

			first := h[slices.IndexFunc(h, func(op harness.Op) bool { return op.F == harness.ReplicaRead })]
			if tt.stays && first.Node == tt.damaged {
				t.Errorf("%+v: a round of final reads begins with the damaged node", tt)
			}
			if err != nil || has("n2", harness.Invoke) != tt.refusals ||
				!has("n1", harness.Invoke) || !has("n1", harness.OK) {
				t.Errorf("%+v: %v; reads of n2: %v, want %v, and successful reads of n1",
					tt, err, has("n2", harness.Invoke), tt.refusals)
			}
		})
	}
}
