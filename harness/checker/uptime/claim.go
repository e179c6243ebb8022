package uptime

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A Claim says which nodes must serve under faults, and how fast. The zero Claim says nothing.
type Claim struct {
	none              bool // the store is known to give no guarantee
	allLiveMustServe  bool // every node that runs must serve
	majority          bool // every node that reaches a majority must serve
	hasAwayLimit      bool // a node must serve unless it fails to reach more than "away" nodes
	unreachableMax    int
	peersMin          int  // a node must serve if it reaches so many others; 0: not claimed
	toleratesZoneLoss bool // a node must serve if all nodes that it cannot reach are in one other zone

	percentile float64 // 0: no latency is claimed
	latency    time.Duration
}

var (
	awayWord    = regexp.MustCompile(`^away=(\d{1,3})$`)
	peersWord   = regexp.MustCompile(`^peers=([1-9]\d{0,2})$`)
	latencyWord = regexp.MustCompile(`^p(\d{1,2}(?:\.\d+)?)=(.+)$`)
)

// Parse reads a claim: words that are separated by commas or spaces.
//
//	majority      nodes that reach a majority of the cluster must serve
//	away=K        nodes that reach all but K others must serve
//	away=zone     so must those that reach all but the nodes of one other zone
//	peers=K       nodes that reach at least K others must serve, as with sloppy quorums
//	live          all nodes that run must serve
//	none          the store gives no such guarantee
//	p99.9=300ms   that percentile of those nodes' requests must not take longer
//
// With several of majority, away and peers, a node must serve only if all conditions hold.
func Parse(text string) (c Claim, err error) {
	bad := func(why string) (Claim, error) { return Claim{}, fmt.Errorf("%q: %s", text, why) }
	words := strings.Fields(strings.ReplaceAll(strings.ToLower(text), ",", " "))
	for _, word := range words {
		away, latency := awayWord.FindStringSubmatch(word), latencyWord.FindStringSubmatch(word)
		peers := peersWord.FindStringSubmatch(word)
		switch {
		case word == "none" && len(words) == 1:
			c.none = true
		case word == "live":
			c.allLiveMustServe = true
		case word == "majority":
			c.majority = true
		case word == "away=zone":
			c.toleratesZoneLoss = true
		case away != nil && !c.hasAwayLimit:
			c.hasAwayLimit = true
			c.unreachableMax, _ = strconv.Atoi(away[1]) // cannot fail: the pattern matched digits
		case peers != nil && c.peersMin == 0:
			c.peersMin, _ = strconv.Atoi(peers[1]) // the pattern matched digits
		case latency != nil && c.percentile == 0:
			c.percentile, _ = strconv.ParseFloat(latency[1], 64) // the pattern matched a number
			c.latency, err = time.ParseDuration(latency[2])
			if err != nil || c.latency <= 0 || c.percentile == 0 {
				return bad("write a percentile and a time, as in p99.9=300ms")
			}
		default:
			return bad("write majority, away=K, away=zone, peers=K, live or none; one latency may follow, as in " +
				"majority,p99.9=300ms")
		}
	}

	switch {
	case c.allLiveMustServe && (c.majority || c.hasAwayLimit || c.toleratesZoneLoss || c.peersMin > 0):
		return bad("live does not go with majority, away or peers")
	case c.percentile > 0 && !c.RequiresService():
		return bad("say which nodes must serve, as in majority," + words[0])
	}
	return c, nil
}

// RequiresService reports whether any node must serve.
func (c Claim) RequiresService() bool {
	return c.allLiveMustServe || c.majority || c.hasAwayLimit || c.toleratesZoneLoss || c.peersMin > 0
}

// LimitsLatency reports whether the claim has a percentile of latency.
func (c Claim) LimitsLatency() bool { return c.percentile > 0 }

// ToleratesDown reports whether the remaining nodes of a cluster must serve while the given number
// of its nodes are down.
func (c Claim) ToleratesDown(nodes, down int) bool {
	return c.ToleratesDownAfterChange(nodes, nodes, down)
}

// ToleratesDownAfterChange is [Claim.ToleratesDown] for a cluster that began with another number of
// members. The user has made the claim for that first size, so a larger cluster need not do without
// more nodes, and a smaller one need not serve with fewer than away allows.
func (c Claim) ToleratesDownAfterChange(initial, members, down int) bool {
	reached := members - down
	switch {
	case !c.RequiresService(), reached <= c.peersMin:
		return false
	case c.majority && 2*down >= min(initial, members):
		return false
	case c.hasAwayLimit || c.toleratesZoneLoss:
		return reached >= max(initial, members)-c.unreachableMax
	}
	return true
}

// The names of the claims in a run's list of claims.
const (
	claimName     = "availability"
	zoneClaimName = claimName + " without a zone"
)

// Names returns the names under which a run lists the claim.
func (c Claim) Names() (names []string) {
	if c.RequiresService() {
		names = append(names, claimName)
	}
	if c.toleratesZoneLoss {
		names = append(names, zoneClaimName)
	}
	return names
}

// String returns the claim in the syntax of [Parse].
func (c Claim) String() string {
	var words []string
	add := func(is bool, word string) {
		if is {
			words = append(words, word)
		}
	}
	add(c.none, "none")
	add(c.allLiveMustServe, "live")
	add(c.majority, "majority")
	add(c.hasAwayLimit, fmt.Sprint("away=", c.unreachableMax))
	add(c.toleratesZoneLoss, "away=zone")
	add(c.peersMin > 0, fmt.Sprint("peers=", c.peersMin))
	add(c.percentile > 0, "p"+strconv.FormatFloat(c.percentile, 'f', -1, 64)+"="+c.latency.String())
	return strings.Join(words, ",")
}
