package cause

import (
	"slices"
	"strings"
)

// certainKinds lists the kinds of anomalies that a few completed operations prove. Most other kinds
// are about data that is still missing at the end of the run.
var certainKinds = strings.Fields(`
	phantom failed-visible future stale-read own-write-unread read-went-back
	false-sibling duplicate-sibling unequal-siblings siblings-in-register not-linearizable
	phantom-element future-element twice-element stale-set stale-list two-orders
	count-behind impossible-count
	listed-phantom-key listed-twice unordered-listing overfull-page
	G0 G1a G1b G1c G-single G-nonadjacent G2-item garbage-read duplicate-elements future-read
	incompatible-order lost-update internal`)

// IsImmediateViolation reports whether an anomaly of this kind is a violation as soon as its last
// operation has ended. No later event can excuse the anomaly or have caused it. The anomaly may
// still get a more exact kind, as when a stale read turns out to be a lost write.
func IsImmediateViolation(kind string) bool { return slices.Contains(certainKinds, kind) }

// wrongResponseKinds lists further kinds of anomalies that consist of wrong responses. Only the
// whole history tells whether they are violations, since a checker may have to exempt them.
var wrongResponseKinds = strings.Fields(`
	too-many-siblings own-write-missing incomparable-reads inversion foreign-context
	write-overtaken read-overtaken causality-broken not-2-atomic
	under-replicated-write forgotten-write copy-went-back slow-request outage
	unlisted-key truncated-listing listed-deleted-key listed-expired-key
	expired-early outlived-ttl uncovered-value
	wrong-total wrong-accounts negative-balance internal-nonrepeatable`)

// EndsWithLastOp reports whether an anomaly of this kind has happened when its last operation has
// ended, so that no later fault can have caused it.
func EndsWithLastOp(kind string) bool {
	cycle := strings.HasSuffix(kind, "-process") || strings.HasSuffix(kind, "-realtime")
	return cycle || IsImmediateViolation(kind) || slices.Contains(wrongResponseKinds, kind)
}
