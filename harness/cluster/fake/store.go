package fake

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
)

// A Store is a fake target for a [Cluster]. It supports membership changes, but stores no data.
// Its exported fields simulate ways in which a real store can fail; set them before use.
type Store struct {
	IgnoresChanges bool             // it accepts changes, but never applies them
	StaleNodes     []harness.NodeID // nodes that never learn of a change
	TransfersHang  bool             // data transfers never finish
	Refuse         int              // this many changes are rejected first
	Moves          time.Duration    // how long the data transfer after a change takes

	mu         sync.Mutex
	members    []harness.NodeID                    // sorted; nil means the cluster's initial nodes
	staleViews map[harness.NodeID][]harness.NodeID // the stale views of the Deaf nodes
	// For each machine, how often its node was replaced in place.
	replacements map[harness.NodeID]int
	replaced     []harness.NodeID
	changed      time.Time
}

// Name is "fake".
func (s *Store) Name() string { return "fake" }

// Open always fails, because the store holds no data.
func (s *Store) Open(context.Context, harness.Cluster, harness.NodeID) (harness.Client, error) {
	return nil, errors.New("fake: the store keeps nothing")
}

// Ready reports every node as ready.
func (s *Store) Ready(context.Context, harness.Cluster, harness.NodeID) error { return nil }

// Join implements [harness.MemberChanger]. A node that was replaced can rejoin only after its disk
// has been wiped.
func (s *Store) Join(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	if f, ok := c.(*Cluster); ok && s.wasReplaced(n) {
		if f.takeWipedFlag(n) {
			s.clearReplaced(n)
			return s.changeMembers(ctx, c, "", n)
		}
		return fmt.Errorf("fake: join %s: it was replaced, and has not lost its disk", n)
	}
	return s.changeMembers(ctx, c, "", n)
}

// Leave implements [harness.MemberChanger].
func (s *Store) Leave(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	return s.changeMembers(ctx, c, n, "")
}

// Replace implements [harness.MemberChanger]. The node to be replaced must be dead or have been
// wiped, as in a real replacement.
func (s *Store) Replace(ctx context.Context, c harness.Cluster, gone, by harness.NodeID) error {
	keeps := false // the replaced node still has its disk
	if f, ok := c.(*Cluster); ok && !f.takeWipedFlag(gone) {
		keeps = true
		if alive, err := f.Alive(ctx, gone); err != nil || alive {
			return fmt.Errorf("fake: replace %s: it lives, and has not lost its disk", gone)
		}
	}

	err := s.changeMembers(ctx, c, gone, by)
	s.mu.Lock()
	defer s.mu.Unlock()

	if err == nil && keeps {
		s.replaced = append(s.replaced, gone)
	}
	return err
}

func (s *Store) clearReplaced(n harness.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replaced = slices.DeleteFunc(s.replaced, func(m harness.NodeID) bool { return m == n })
}

func (s *Store) wasReplaced(n harness.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.replaced, n)
}

func (s *Store) changeMembers(ctx context.Context, c harness.Cluster, out, in harness.NodeID) error {
	if in != "" {
		if k, ok := c.(harness.Killer); ok {
			if alive, err := k.Alive(ctx, in); err != nil || !alive {
				return fmt.Errorf("fake: %s cannot be a member: it is dead, %w", in, err)
			}
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.init(c)
	if s.Refuse > 0 {
		s.Refuse--
		return errors.New("fake: no node that could be asked")
	}
	if out == in && !s.IgnoresChanges {
		s.replacements[in]++
		s.changed = time.Now()
	}

	next := slices.DeleteFunc(slices.Clone(s.members), func(m harness.NodeID) bool {
		return m == out || m == in
	})
	if in != "" {
		next = append(next, in)
	}

	slices.Sort(next)
	if s.IgnoresChanges || slices.Equal(next, s.members) {
		return nil
	}

	for _, n := range s.StaleNodes {
		if s.staleViews[n] == nil {
			s.staleViews[n] = s.members
		}
	}

	s.members, s.changed = next, time.Now()
	return nil
}

func (s *Store) init(c harness.Cluster) {
	if s.members == nil {
		s.members, s.staleViews = slices.Sorted(slices.Values(c.Nodes())), map[harness.NodeID][]harness.NodeID{}
		s.replacements = map[harness.NodeID]int{}
	}
}

// View implements [harness.MemberChanger].
func (s *Store) View(ctx context.Context, c harness.Cluster, n harness.NodeID) (harness.MemberView, error) {
	if p, ok := c.(*Cluster); ok && !p.Send(n, n) {
		return harness.MemberView{}, fmt.Errorf("fake: %s does not answer", n)
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	s.init(c)
	v := harness.MemberView{Members: s.members, Settled: !s.TransfersHang &&
		(s.changed.IsZero() || time.Since(s.changed) >= s.Moves)}
	if old := s.staleViews[n]; old != nil {
		v.Members = old
	}

	for _, m := range v.Members {
		v.Nodes = append(v.Nodes, harness.NodeAfterWipes(m, s.replacements[m]))
	}
	return v, ctx.Err()
}
