package harness

import "slices"

// A Layout describes a store whose services have different jobs, such as a gateway with storage
// services behind it. In the zero Layout all nodes are alike, and all serve clients.
type Layout struct {
	// Roles has each node exactly once, or is empty. Roles that serve clients come first.
	Roles []ServiceRole `json:"roles,omitempty"`
	// DataOutside names the services that hold data but are not nodes. It is set only if no node is
	// known to hold data.
	DataOutside []string `json:"data_outside,omitempty"`
}

// A ServiceRole is the nodes that have the same job. Unlike a [Role], it never changes in a run.
type ServiceRole struct {
	Name          string   `json:"name"`
	Nodes         []NodeID `json:"nodes"`
	ServesClients bool     `json:"serves_clients,omitempty"`
	HasData       bool     `json:"has_data,omitempty"` // each node has a known data directory
}

// A LayoutDescriber is a cluster whose nodes have roles.
type LayoutDescriber interface {
	Layout() Layout
}

// LayoutOf returns the layout of a [LayoutDescriber], and the zero Layout for any other cluster.
func LayoutOf(c Cluster) Layout {
	if described, ok := c.(LayoutDescriber); ok {
		return described.Layout()
	}
	return Layout{}
}

// NodesOr returns the nodes of all roles, or the given nodes if there are no roles.
func (l Layout) NodesOr(nodes []NodeID) []NodeID {
	if len(l.Roles) == 0 {
		return nodes
	}

	var all []NodeID
	for _, role := range l.Roles {
		all = append(all, role.Nodes...)
	}
	return all
}

// RoleOf returns the role of a node. A node without one gets an unnamed role that serves clients.
func (l Layout) RoleOf(n NodeID) ServiceRole {
	for _, role := range l.Roles {
		if slices.Contains(role.Nodes, n) {
			return role
		}
	}
	return ServiceRole{ServesClients: true}
}

// IsBackend reports whether a node serves only other nodes, so that clients must not call it.
func (l Layout) IsBackend(n NodeID) bool { return !l.RoleOf(n).ServesClients }

// ClientNodes returns those of the nodes that serve clients.
func (l Layout) ClientNodes(nodes []NodeID) []NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), l.IsBackend)
}

// InRoleOf returns those of the nodes that have the same role as n.
func (l Layout) InRoleOf(n NodeID, nodes []NodeID) []NodeID {
	name := l.RoleOf(n).Name
	return slices.DeleteFunc(slices.Clone(nodes), func(other NodeID) bool { return l.RoleOf(other).Name != name })
}

// DataRoles returns the roles that are known to hold data.
func (l Layout) DataRoles() []ServiceRole {
	return slices.DeleteFunc(slices.Clone(l.Roles), func(role ServiceRole) bool { return !role.HasData })
}

// HoldsNoData reports whether only other roles than that of a node hold data. It is false if no
// role is known to hold data.
func (l Layout) HoldsNoData(n NodeID) bool { return !l.RoleOf(n).HasData && len(l.DataRoles()) > 0 }

// IsGateway reports whether a node serves clients from data that only other roles hold.
func (l Layout) IsGateway(n NodeID) bool { return l.RoleOf(n).ServesClients && l.HoldsNoData(n) }
