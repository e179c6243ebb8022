package reference

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"cartwheel/harness"
	"cartwheel/store"
)

// readOptions converts the options of a read. An unknown value is an error, because the run would
// not test what it claims.
func readOptions(o harness.ReadOptions) (store.ReadOptions, error) {
	repair, err := store.ParseRepair(o.Repair)
	if err != nil {
		return store.ReadOptions{}, unsentError{fmt.Errorf("repair mode: %w", err)}
	}

	absent, err := store.ParseNotFound(o.NotFound)
	if err != nil {
		return store.ReadOptions{}, unsentError{fmt.Errorf("not-found mode: %w", err)}
	}

	var floor store.Context
	if o.Floor != "" {
		floor = store.Context(o.Floor)
	}

	return store.ReadOptions{
		N: o.N, R: o.R, PR: o.PR, NodeConfirms: o.NodeConfirms,
		Mode: quorumMode(o.Strict), Repair: repair, NotFound: absent, Floor: floor,
	}, nil
}

// writeOptions converts the options of a write. An unknown value is an error, too.
func writeOptions(o harness.WriteOptions) (store.WriteOptions, error) {
	durability, err := store.ParseDurability(o.Durability)
	if err != nil {
		return store.WriteOptions{}, unsentError{fmt.Errorf("durability: %w", err)}
	}
	return store.WriteOptions{
		N: o.N, W: o.W, PW: o.PW, DW: o.DW, NodeConfirms: o.NodeConfirms,
		Mode: quorumMode(o.Strict), Durability: durability,
	}, nil
}

func quorumMode(strict bool) store.Mode {
	if strict {
		return store.Strict
	}
	return store.Sloppy
}

// unsentError is an error before anything was sent.
type unsentError struct{ error }

func (unsentError) Definite() bool  { return true }
func (e unsentError) Unwrap() error { return e.error }

// toReading converts a result.
func toReading(siblings []store.Sibling, c store.Context, m store.Meta) harness.Reading {
	return harness.Reading{Siblings: toHarnessSiblings(siblings), Token: c, Meta: toHarnessMeta(m)}
}

func toHarnessSiblings(siblings []store.Sibling) []harness.Sibling {
	var out []harness.Sibling
	for _, s := range siblings {
		out = append(out, harness.Sibling{
			Value: string(s.Value), Tombstone: s.Tombstone,
			Write: formatWriteID(s.WriteID),
		})
	}
	return out
}

// formatWriteID returns a write id as text, or "" if it is unset.
func formatWriteID(id store.WriteID) string {
	if id.IsZero() {
		return ""
	}
	return id.String()
}

// toHarnessMeta converts a response's metadata. It returns nil if the store sent none.
func toHarnessMeta(m store.Meta) *harness.Meta {
	if m.Coordinator == "" && len(m.Replies) == 0 {
		return nil
	}

	out := &harness.Meta{
		Coordinator: machineOfNode(m.Coordinator),
		Forwarded:   m.Forwarded,
		Hinted:      m.Hinted,
		Degraded:    m.Degraded,
		Repairs:     m.Repairs,
		Rounds:      m.Rounds,
		Buffered:    m.Durable > 0 && m.Durable < m.Owners+m.StandIns,
	}

	for _, r := range m.Replies {
		out.Replies = append(out.Replies, harness.Reply{
			Node: machineOfNode(r.Node), For: machineOfNode(r.For), State: r.State.String(), RTT: r.RTT,
		})
	}
	return out
}

// digest returns a short string that is equal for equal states. If the replica does not know the
// key, it is "none", which differs from all others.
func digest(state []byte) string {
	if len(state) == 0 {
		return "none"
	}
	sum := sha256.Sum256(state)
	return hex.EncodeToString(sum[:16])
}
