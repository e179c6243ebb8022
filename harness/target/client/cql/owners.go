package cql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"cartwheel/harness"
)

// A ringMember is a row of system.local or system.peers.
type ringMember struct {
	address          net.IP
	datacenter, rack string
	tokens           []string
}

// owners returns the addresses of a key's replicas, by the ring in the node's system tables.
func (c *client) owners(ctx context.Context, key string) ([]harness.NodeID, error) {
	var partitioner string
	var replication map[string]string
	var members []ringMember
	err := c.withSession(ctx, func(s *gocql.Session) error {
		query := func(text string, values ...any) *gocql.Query {
			return s.Query(text, values...).Consistency(gocql.One)
		}
		var m ringMember
		err := query("SELECT partitioner, broadcast_address, data_center, rack, tokens "+
			"FROM system.local").
			ScanContext(ctx, &partitioner, &m.address, &m.datacenter, &m.rack, &m.tokens)
		if err != nil {
			return err
		}

		peers := query("SELECT peer, data_center, rack, tokens FROM system.peers").IterContext(ctx)
		for more := true; more; more = peers.Scan(&m.address, &m.datacenter, &m.rack, &m.tokens) {
			members, m = append(members, m), ringMember{}
		}

		if err := peers.Close(); err != nil {
			return err
		}
		return query("SELECT replication FROM system_schema.keyspaces "+
			"WHERE keyspace_name = 'cartwheel'").ScanContext(ctx, &replication)
	})
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix(partitioner, "Murmur3Partitioner") {
		return nil, fmt.Errorf("owners are not known with %s", partitioner)
	}
	return tokenOwners(members, murmur3Token(key), replication)
}

// tokenOwners returns the owners of a token. NetworkTopologyStrategy has a factor for each
// datacenter, and chooses within it.
func tokenOwners(
	members []ringMember, token int64, replication map[string]string,
) (owners []harness.NodeID, err error) {
	byDatacenter := make(map[string][]ringMember)
	for _, m := range members {
		byDatacenter[m.datacenter] = append(byDatacenter[m.datacenter], m)
	}
	if n, err := strconv.Atoi(replication["replication_factor"]); err == nil { // SimpleStrategy
		return ringSuccessors(members, token, n)
	}

	for _, name := range slices.Sorted(maps.Keys(byDatacenter)) {
		n, _ := strconv.Atoi(replication[name]) // a datacenter may have no replicas
		own, err := ringSuccessors(byDatacenter[name], token, n)
		if err != nil {
			return nil, err
		}
		owners = append(owners, own...)
	}

	if len(owners) == 0 {
		return nil, fmt.Errorf("no replication factor in %v", replication)
	}
	return owners, nil
}

// ringSuccessors returns the first n members from a token on, around the ring. Within one rack,
// both SimpleStrategy and NetworkTopologyStrategy choose these ("Dynamo" in Cassandra's manual).
func ringSuccessors(members []ringMember, token int64, n int) (owners []harness.NodeID, err error) {
	distance := make(map[harness.NodeID]uint64)
	for _, m := range members {
		if len(m.tokens) == 0 { // it is still joining
			continue
		}
		if m.datacenter != members[0].datacenter || m.rack != members[0].rack {
			return nil, errors.New("owners are known only with one rack in each datacenter")
		}
		name := harness.NodeID(m.address.String())
		owners, distance[name] = append(owners, name), ^uint64(0)
		for _, text := range m.tokens {
			own, err := strconv.ParseInt(text, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("token of %s: %w", name, err)
			}
			distance[name] = min(distance[name], uint64(own-token)) // overflow wraps like the ring
		}
	}

	slices.SortFunc(owners, func(a, b harness.NodeID) int { return cmp.Compare(distance[a], distance[b]) })
	return owners[:max(0, min(n, len(owners)))], nil
}
