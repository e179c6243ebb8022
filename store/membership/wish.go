package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// A Kind is the type of a staged change.
type Kind uint8

// Kinds of wishes.
const (
	Join    Kind = iota // a new node becomes a member
	Leave               // a member leaves
	Replace             // Node leaves and Other takes its place, with its zone and capacity
	Set                 // a member gets another zone, capacity or address
	// a member that will not come back is removed; the change does not wait for it
	ForceRemove
)

// String returns the name of the command for such wishes.
func (k Kind) String() string {
	names := [...]string{"join", "leave", "replace", "set", "force-remove"}
	if int(k) >= len(names) { // a kind received over the network may be out of range
		return fmt.Sprintf("kind %d", k)
	}
	return names[k]
}

// A Wish is one change in a plan.
type Wish struct {
	Kind  Kind
	Node  store.NodeID
	Other store.NodeID // for Replace: the node that takes Node's place
	// host:port of the new member, or the new address of Node; empty: the address that the node
	// has reported, or no change
	Address  string
	Zone     *string // nil: no change, or the zone of the replaced node
	Capacity int     // 0: no change, or the capacity of the replaced node, or 1
}

// String returns the wish as it is written on the command line.
func (w Wish) String() string {
	s := w.Kind.String() + " " + string(w.Node)
	if w.Kind == Replace {
		s += " " + string(w.Other)
	}
	if w.Address != "" {
		s += "=" + w.Address
	}
	if w.Zone != nil {
		s += " --zone " + *w.Zone
	}
	if w.Capacity > 0 {
		s += fmt.Sprintf(" --capacity %d", w.Capacity)
	}
	return s
}

// A plannedRoles is the result of applying wishes to the current roles.
type plannedRoles struct {
	roles  []ring.Role
	forced []store.NodeID
}

// applyWishes applies wishes to roles. waiting has the addresses of nodes that wait for a role. The
// error reports all mistakes.
func applyWishes(roles []ring.Role, wishes []Wish, waiting []store.Member) (plannedRoles, error) {
	p := plannedRoles{roles: slices.Clone(roles)}
	var errs []error
	for _, w := range wishes {
		if err := p.applyWish(w, waiting); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", w, err))
		}
	}
	if len(p.forced) > 0 && len(p.forced) < len(wishes) {
		errs = append(errs,
			fmt.Errorf("a removal by force is a change of its own: commit it by itself: %w", store.ErrInvalid))
	}
	return p, errors.Join(errs...)
}

func (p *plannedRoles) applyWish(w Wish, waiting []store.Member) error {
	i := slices.IndexFunc(p.roles, func(r ring.Role) bool { return r.ID == w.Node })
	if i < 0 && w.Kind != Join && w.Kind != ForceRemove {
		return fmt.Errorf("%s is no member: %w", w.Node, store.ErrInvalid)
	}

	switch w.Kind {
	case Join:
		if i >= 0 {
			return fmt.Errorf("%s is a member already: %w", w.Node, store.ErrInvalid)
		}
		return p.addJoiningNode(w, ring.Role{ID: w.Node}, waiting)
	case Leave:
		p.roles = slices.Delete(p.roles, i, i+1)
	case Replace:
		if slices.ContainsFunc(p.roles, func(r ring.Role) bool { return r.ID == w.Other }) {
			return fmt.Errorf("%s is a member already: %w", w.Other, store.ErrInvalid)
		}
		r := p.roles[i]
		r.Member = store.Member{ID: w.Other}
		p.roles = slices.Delete(p.roles, i, i+1)
		return p.addJoiningNode(w, r, waiting)
	case Set:
		w.applyToRole(&p.roles[i])
	case ForceRemove:
		// a node that is about to leave has no role any more
		if p.forced = append(p.forced, w.Node); i >= 0 {
			p.roles = slices.Delete(p.roles, i, i+1)
		}
	default:
		return fmt.Errorf("wish of kind %d: %w", w.Kind, store.ErrInvalid)
	}
	return nil
}

func (w Wish) applyToRole(r *ring.Role) {
	r.Address = cmp.Or(w.Address, r.Address)
	r.Capacity = cmp.Or(w.Capacity, r.Capacity)
	if w.Zone != nil {
		r.Zone = *w.Zone
	}
}

func (p *plannedRoles) addJoiningNode(w Wish, r ring.Role, waiting []store.Member) error {
	if r.ID == "" {
		return fmt.Errorf("want the name of the node that joins: %w", store.ErrInvalid)
	}

	for _, m := range waiting {
		if m.ID == r.ID {
			r.Address = m.Address
		}
	}

	if w.applyToRole(&r); r.Address == "" {
		return fmt.Errorf("%s has not asked this node for a role: start it with --join, or say %s=host:port: %w",
			r.ID, r.ID, store.ErrInvalid)
	}
	p.roles = append(p.roles, r)
	return nil
}
