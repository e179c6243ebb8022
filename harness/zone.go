package harness

import (
	"slices"
	"strconv"
	"strings"
)

// Zones names racks or datacenters. Nodes take them in rotation, by the number that ends their
// name: with a and b, n1 and n3 are in a, and n2 is in b. A name may repeat.
type Zones []string

// Of returns the zone of a node, or "" if there are no zones or its name has no number.
func (z Zones) Of(n NodeID) string {
	stem := strings.TrimRight(string(n), "0123456789")
	number, err := strconv.ParseUint(string(n[len(stem):]), 10, 16)
	if err != nil || len(z) == 0 {
		return ""
	}
	return z[(int(number)+len(z)-1)%len(z)]
}

// Among returns the zones in which the nodes are, sorted.
func (z Zones) Among(nodes []NodeID) (zones []string) {
	for _, n := range nodes {
		if zone := z.Of(n); zone != "" {
			zones = append(zones, zone)
		}
	}
	slices.Sort(zones)
	return slices.Compact(zones)
}

// In returns those of the nodes that are in a zone.
func (z Zones) In(zone string, nodes []NodeID) []NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(n NodeID) bool { return z.Of(n) != zone })
}
