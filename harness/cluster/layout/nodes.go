package layout

import (
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/nemesis/inject"
)

// ContainerName names the i-th container of a service, counted from 0.
func ContainerName(service string, i, containers int) string {
	if containers == 1 {
		return service
	}
	return fmt.Sprintf("%s-%d", service, i+1)
}

// Layout names a node after each container of the roles' services, in the order of
// [Roles.Services]. describe returns how many containers a service has, and whether they hold data.
func (roles Roles) Layout(describe func(service string) (containers int, hasData bool)) (harness.Layout, error) {
	var result harness.Layout
	taken := map[harness.NodeID]bool{harness.Clients: true}

	for _, name := range roles.Names() {
		role := harness.ServiceRole{Name: name, ServesClients: roles[name].Clients, HasData: true}
		for _, service := range roles[name].Services {
			containers, hasData := describe(service)
			role.HasData = role.HasData && hasData

			for i := range containers {
				node := harness.NodeID(ContainerName(service, i, containers))
				if err := inject.CheckName("service", string(node)); err != nil {
					return result, err
				}
				if taken[node] {
					return result, fmt.Errorf("service %s cannot be a node: the name %s is taken", service, node)
				}
				taken[node] = true
				role.Nodes = append(role.Nodes, node)
			}
		}
		result.Roles = append(result.Roles, role)
	}
	return result, nil
}

// Describe returns a line for the user about each role.
func Describe(l harness.Layout) (lines []string) {
	for _, role := range l.Roles {
		callers, data := "other nodes", "has no known data"
		if role.ServesClients {
			callers = "clients"
		}
		if role.HasData {
			data = "holds data"
		}
		lines = append(lines, fmt.Sprintf("role %s serves %s, and %s: %s",
			role.Name, callers, data, story.Nodes(role.Nodes)))
	}
	return lines
}
