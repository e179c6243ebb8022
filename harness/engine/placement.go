package engine

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"cartwheel/harness"
)

// A Placement has what decides on which nodes a hash ring puts the keys of a run, as PREFIX or
// PREFIX@NETWORK. PREFIX begins every key. NETWORK selects the nodes' addresses, and is the prefix of
// the run that has started them. A store that draws random tokens places its keys differently each time.
type Placement string

var placementSyntax = regexp.MustCompile(`^(cw[0-9a-z]+-(@cw[0-9a-z]+-)?)?$`)

// NewPlacement returns the placement of a run.
func NewPlacement(prefix, network string) Placement {
	if network == prefix {
		return Placement(prefix)
	}
	return Placement(prefix + "@" + network)
}

// Prefix returns the prefix of the keys, or "" if the run must choose a new one.
func (p Placement) Prefix() string {
	prefix, _, _ := strings.Cut(string(p), "@")
	return prefix
}

// Network returns the text that selects the nodes' addresses.
func (p Placement) Network() string { return string(p)[strings.Index(string(p), "@")+1:] }

// KeyPrefix returns the prefix for the keys of a run. In a simulation it depends only on the seed.
func (t Test) KeyPrefix() string {
	began := time.Now()
	if harness.Simulated(t.Cluster) {
		began = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(t.Seed%1e9) * time.Second)
	}
	return cmp.Or(t.Placement.Prefix(), harness.NewKeyPrefix(began))
}
