package checker

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
)

// A Mode is the quorum and conflict resolution configuration that clients use with a store of N
// replicas per key.
type Mode string

// Modes, those with the strongest guarantees first.
const (
	WriteBack Mode = "write-back" // strict quorums, and reads write back before they answer
	Strict    Mode = "strict"     // R+W > N, and only the key's owners count
	Weak      Mode = "weak"       // R+W <= N, only owners count
	Sloppy    Mode = "sloppy"     // fallback nodes count (section 4.6 of the paper); the usual mode
	LWW       Mode = "lww"        // last write wins: concurrent writes are discarded
)

// Modes lists all modes, in the order of the columns of docs/store/GUARANTEES.md.
var Modes = []Mode{WriteBack, Strict, Weak, Sloppy, LWW}

// Claims are the guarantees that a workload checks for a store in a mode. The zero Claims are those
// of sloppy quorums, which a Dynamo-style store gives under any request options.
type Claims struct {
	Mode        Mode
	Sessions    bool // clients retry a read until it includes all that they have seen
	RetriesPuts bool // clients retry a put whose outcome is unknown
	// NoAntiEntropy is set if nodes run no anti-entropy. A write whose coordinator failed midway,
	// or whose hint was lost with a disk, may then stay on only some replicas, because no node
	// knows which ones lack it.
	NoAntiEntropy bool
	// CollectsTombstones is set if the store garbage-collects tombstones. A delete that has reached
	// all replicas may then leave no trace.
	CollectsTombstones bool
	// MayApplyTwice is set if the store may apply an indeterminate write twice. A read may then
	// return that write twice, or return it together with its successor, which replaced only one of
	// the two copies.
	MayApplyTwice bool
	// ThroughNodes says that final reads are client reads: see [finding.Terms].
	ThroughNodes bool
	Overwrites   bool // see [finding.Terms]
	// NeverRepairs and RecoveryTime mean the same as in [finding.Terms].
	NeverRepairs bool
	RecoveryTime time.Duration

	forbidsAllAnomalies bool // treat every anomaly as a violation, so that tests see the explanations
}

// Forbids reports whether an anomaly of this kind violates the claims. Other kinds are allowed, and
// only measured. A kind that is not in the table is always a violation.
func (c Claims) Forbids(kind string) bool {
	if c.Mode == "" {
		c.Mode = Sloppy
	}

	for _, g := range guaranteeTable {
		if slices.Contains(g.kinds, kind) {
			return c.forbidsAllAnomalies ||
				!(c.RetriesPuts && g.needsNoRetries) && (g.modes[c.Mode] || c.Sessions && g.holdsWithSessions)
		}
	}
	return true
}

// Under configures checkers with the claims. Those that the table names then fail on violations and
// only measure other anomalies. All other checkers are returned unchanged.
func Under(c Claims, checkers ...harness.Checker) []harness.Checker {
	out := make([]harness.Checker, len(checkers))
	for i, it := range checkers {
		out[i] = it
		if own, ok := it.(termsAware); ok {
			out[i] = own.Under(c.terms())
		}
	}
	return out
}

// A termsAware is a checker that can be told which guarantees to enforce.
type termsAware interface {
	Under(finding.Terms) harness.Checker
}

var _ termsAware = (*index.Checker)(nil)

func (c Claims) terms() finding.Terms {
	return finding.Terms{
		Forbids: c.Forbids, NoAntiEntropy: c.NoAntiEntropy, CollectsTombstones: c.CollectsTombstones,
		MayApplyTwice: c.MayApplyTwice, ThroughNodes: c.ThroughNodes, Overwrites: c.Overwrites,
		NeverRepairs: c.NeverRepairs, RecoveryTime: c.RecoveryTime,
	}
}
