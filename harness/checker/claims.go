package checker

import (
	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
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
	LWW       Mode = "lww"        // the last write wins: concurrent writes are thrown away
)

// Modes lists them in the order of the table.
var Modes = []Mode{WriteBack, Strict, Weak, Sloppy, LWW}

// Claims are the guarantees that a workload checks for a store in a mode. The zero Claims are those
// of sloppy quorums, which a Dynamo-style store gives under any request options.
type Claims struct {
	Mode     Mode
	Sessions bool // clients keep what they have seen and ask again until they see that much
	Repeats  bool // clients make a put again while its outcome is unknown
	// Uncompared is set if nodes run no anti-entropy. A write whose coordinator failed midway, or
	// whose hint was lost with a disk, may then stay on only some replicas, because no node knows
	// which ones lack it.
	Uncompared bool
	// tombstones are collected: a delete that all replicas have heard of may leave nothing
	Collects bool
	// The store may store a write twice whose outcome is unknown. Such a write may be shown twice,
	// or beside its successor, which has replaced only one of the two.
	Doubles bool
	// ThroughNodes says that final reads are client reads: see [finding.Terms].
	ThroughNodes bool

	all bool // every row of the table, guaranteed or not: to see the explanations
}

// ClaimsOf returns the claims for requests to a store with the given number of replicas per key.
// Quorums that are left to the store's defaults count as sloppy, even if strict ones were
// requested.
func ClaimsOf(read harness.ReadOptions, write harness.WriteOptions, copies int) Claims {
	switch {
	case !read.Strict || !write.Strict || read.R == 0 || write.W == 0:
		return Claims{Mode: Sloppy}
	case read.R+write.W <= copies:
		return Claims{Mode: Weak}
	case read.Repair == "blocking":
		return Claims{Mode: WriteBack}
	}
	return Claims{Mode: Strict}
}

// Promise reports whether an anomaly of this kind violates the claims. Other kinds are allowed, and
// only measured. A kind that is not in the table is always a violation.
func (c Claims) Promise(kind string) bool {
	if c.Mode == "" {
		c.Mode = Sloppy
	}
	for _, p := range promises {
		for _, k := range p.kinds {
			if k == kind {
				return c.all || !(c.Repeats && p.unrepeated) && (p.modes[c.Mode] || c.Sessions &&
					p.sessions)
			}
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
		if own, ok := it.(claimant); ok {
			out[i] = own.Under(c.terms())
		}
	}
	return out
}

// A claimant asserts what is claimed.
type claimant interface {
	Under(finding.Terms) harness.Checker
}

func (c Claims) terms() finding.Terms {
	return finding.Terms{
		Promised: c.Promise, Uncompared: c.Uncompared, Collects: c.Collects, Doubles: c.Doubles,
		ThroughNodes: c.ThroughNodes,
	}
}
