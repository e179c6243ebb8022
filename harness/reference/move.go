package reference

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/store/client"
)

var _ harness.Mover = (*Target)(nil)

// An addressChanger is a cluster whose machines can change their addresses.
type addressChanger interface {
	AddAddress(n harness.NodeID) string
	DropAddress(n harness.NodeID)
}

// Move adds a second address to a member's machine, and changes the member's address to it.
func (t *Target) Move(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	_, err := t.changeAddress(ctx, c, n)
	return err
}

// FinishMove removes the old address once all members have acknowledged the new one. If the change
// was lost, it requests it again.
func (t *Target) FinishMove(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	switch settled, err := t.changeAddress(ctx, c, n); {
	case err != nil:
		return err
	case !settled:
		return fmt.Errorf("not all members know the new address of %s", n)
	}
	c.(addressChanger).DropAddress(n) // changeAddress has checked this type assertion
	return nil
}

// changeAddress requests the address change unless it was already made, and reports whether it has
// settled.
func (t *Target) changeAddress(ctx context.Context, c harness.Cluster, n harness.NodeID) (settled bool, err error) {
	machines, able := c.(addressChanger)
	if !able {
		return false, harness.NotDone(errors.New("the cluster's machines keep their addresses"))
	}

	address := machines.AddAddress(n)
	err = t.changeMembership(ctx, c, func(m client.Members) ([]client.Wish, error) {
		id, isMember := memberOnMachine(m, n)
		if !isMember {
			return nil, harness.NotDone(fmt.Errorf("%s is no member", n))
		}
		for _, s := range m.Nodes {
			if s.ID == id && s.Address == address {
				settled = len(m.Live) == 1
				return nil, nil
			}
		}
		return []client.Wish{{Kind: client.WishSet, Node: id, Address: address}}, nil
	})
	return settled, err
}
