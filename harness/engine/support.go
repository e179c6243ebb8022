package engine

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis"
)

// checkFaultRoles returns an error if a fault, named or scheduled, targets a role that the store
// lacks, or partitions a role that every node has.
func checkFaultRoles(s Store, terms harness.Terms, list string, schedule []harness.Fault, nodes int) error {
	all := []string{harness.Coordinator, harness.PreferenceList, harness.Replicas, harness.HintHolder}
	type roleUse struct{ kind, role string }
	var uses []roleUse
	for kind, names := range ParseNemesisList(list) {
		for _, name := range names {
			if (name == harness.Leader || slices.Contains(all, name)) && schedule == nil {
				uses = append(uses, roleUse{kind, name})
			}
		}
	}

	for _, f := range schedule {
		if f.Role != nil && len(f.Nodes) == 0 {
			uses = append(uses, roleUse{f.Kind, f.Role.Name})
		}
	}
	if len(uses) == 0 {
		return nil
	}

	known, replicas := all, max(s.Info().Replicas, terms.Replication.N)
	switch t := s.Connect(Session{Terms: terms}).(type) {
	case optional.RoleLister:
		known = t.Roles()
	case harness.RoleFinder:
	default:
		known = nil
	}

	for _, u := range uses {
		var why string
		switch {
		case known == nil:
			why = fmt.Sprintf("the clients of %s cannot find out which node has a role; "+
				"add the field leader to its target file or the function owners to its client, "+
				"or name a node, as in n1", s.Info().Name)
		case !slices.Contains(known, u.role):
			why = fmt.Sprintf("%s has no such role, only %s", s.Info().Name, strings.Join(known, ", "))
		case u.kind == nemesis.PartitionKind && (nodes == 1 || u.role == harness.PreferenceList && nodes <= replicas):
			why = "every node has this role, so there is nothing to cut"
		default:
			continue
		}
		return Invalidf("nemesis %s=%s: %s", u.kind, u.role, why)
	}
	return nil
}

// checkScheduleSupported returns an error if a scheduled fault needs an effect that the cluster
// does not support. The nemesis checks only the kinds.
func checkScheduleSupported(c harness.Cluster, schedule []harness.Fault) error {
	for _, f := range schedule {
		var needs, supported []string
		if shaper, ok := c.(harness.Shaper); ok && f.Shape != nil {
			needs, supported = f.Shape.Does(), shaper.Shapes()
		}
		if disks, ok := c.(harness.DiskFaulter); ok && f.Disk != nil {
			needs, supported = f.Disk.Does(), disks.DiskFaults()
		}
		if _, ok := c.(nemesis.Evictor); !ok && f.Kind == nemesis.KillKind &&
			(f.Name == "delete" || f.Name == "drain") {
			needs = []string{"pods of Kubernetes"}
		}
		for _, what := range needs {
			if !slices.Contains(supported, what) {
				return Invalidf("fault %s (%s %s): this store's %s cluster lacks %s; "+
					"remove the fault from the schedule", f.ID, f.Kind, f.Name, c.World(), what)
			}
		}
	}
	return nil
}

// rejectGatewayLocalReads returns an error if the client would ask a gateway for its own copy of a
// key. The checks of replicas would blame the store for copies that no client can see.
func rejectGatewayLocalReads(c harness.Cluster, terms harness.Terms) error {
	i := slices.IndexFunc(c.Nodes(), harness.LayoutOf(c).IsGateway)
	if i < 0 || !terms.Has(harness.GetLocal) {
		return nil
	}
	return Invalidf(`the client offers get-local, but it calls %s, which holds no data: remove get-local from "can", `+
		"or state the data directory of that role in the target file", c.Nodes()[i])
}
