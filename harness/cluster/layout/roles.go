package layout

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// NoData as the data directory of a store or of a [Role] says that its nodes keep nothing on disk.
const NoData = "none"

// A Role is an entry of the field roles in a target file. A zero Port or Data is inferred.
type Role struct {
	Services []string `yaml:"services"` // default: those that are named after the role
	Clients  bool     `yaml:"clients"`  // clients call these services
	Port     int      `yaml:"port"`     // on which a service listens once it has started
	Data     string   `yaml:"data"`     // the data directory, or [NoData]
}

// Roles has the roles of a store by name. It is empty if all nodes are alike.
type Roles map[string]Role

var instanceSuffix = regexp.MustCompile(`([-_.]?\d+|[-_.][a-z])$`)

// TrimInstanceSuffix returns the name of a service without the number or letter that tells its
// instances apart: "storage" for "storage2" and for "storage-b".
func TrimInstanceSuffix(service string) string {
	return cmp.Or(instanceSuffix.ReplaceAllString(service, ""), service)
}

// InferRoles gives services with the same [TrimInstanceSuffix] one role. A role serves clients if
// it has one of the gateways.
func InferRoles(services, gateways []string) Roles {
	byBaseName := map[string][]string{}
	for _, service := range slices.Compact(slices.Sorted(slices.Values(services))) {
		byBaseName[TrimInstanceSuffix(service)] = append(byBaseName[TrimInstanceSuffix(service)], service)
	}

	roles := Roles{}
	for name, members := range byBaseName {
		if len(members) == 1 && byBaseName[members[0]] == nil {
			name = members[0] // "s3" is not the third "s"
		}
		roles[name] = Role{Services: members, Clients: HasOtherInstance(members[0], gateways)}
	}
	return roles
}

// HasOtherInstance reports whether one of the others has the same [TrimInstanceSuffix] as a
// service.
func HasOtherInstance(service string, others []string) bool {
	return slices.ContainsFunc(others,
		func(other string) bool { return TrimInstanceSuffix(other) == TrimInstanceSuffix(service) })
}

// Validate returns what is wrong with the roles, whichever services exist.
func (roles Roles) Validate() error {
	names := roles.Names()
	if len(names) > 0 && !roles[names[0]].Clients {
		return errors.New(`no role serves clients: add "clients: true" to the role that clients call`)
	}

	for _, name := range names {
		switch role := roles[name]; {
		case name == "":
			return errors.New("a role has an empty name")
		case role.Port < 0 || role.Port > 65535:
			return fmt.Errorf("role %s: port %d: want 1 to 65535", name, role.Port)
		case role.Data != "" && role.Data != NoData && (!path.IsAbs(role.Data) || path.Clean(role.Data) == "/"):
			return fmt.Errorf("role %s: data %q: want the absolute path of a directory, or %s", name, role.Data, NoData)
		}
	}
	return nil
}

// Resolve returns a copy in which each role lists its services, given all services that exist.
func (roles Roles) Resolve(services []string) (Roles, error) {
	services = slices.Compact(slices.Sorted(slices.Values(services)))
	existing := strings.Join(services, ", ")
	resolved, roleOf := Roles{}, map[string]string{}

	for _, name := range roles.Names() {
		role := roles[name]
		if len(role.Services) == 0 {
			role.Services = slices.DeleteFunc(slices.Clone(services), func(service string) bool {
				return service != name && TrimInstanceSuffix(service) != name
			})
		}
		if len(role.Services) == 0 {
			return nil, fmt.Errorf("role %s: no service is named after it: list its services, out of %s",
				name, existing)
		}

		for _, service := range role.Services {
			if !slices.Contains(services, service) {
				return nil, fmt.Errorf("role %s: there is no service %q, only %s", name, service, existing)
			}
			if other := roleOf[service]; other != "" {
				return nil, fmt.Errorf("role %s: service %s already has the role %s", name, service, other)
			}
			roleOf[service] = name
		}
		resolved[name] = role
	}
	return resolved, nil
}

// Names returns the names of the roles in a fixed order. Roles that serve clients come first.
func (roles Roles) Names() []string {
	var clients, backends []string
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		if roles[name].Clients {
			clients = append(clients, name)
		} else {
			backends = append(backends, name)
		}
	}
	return append(clients, backends...)
}

// Services returns the services of all roles, in the order of [Roles.Names].
func (roles Roles) Services() (services []string) {
	for _, name := range roles.Names() {
		services = append(services, roles[name].Services...)
	}
	return services
}

// Of returns the role of a service, or the zero Role.
func (roles Roles) Of(service string) Role {
	for _, role := range roles {
		if slices.Contains(role.Services, service) {
			return role
		}
	}
	return Role{}
}

// YAML returns the services of the roles, and which of them serve clients, as one line of a target
// file.
func (roles Roles) YAML() string {
	var entries []string
	for _, name := range roles.Names() {
		fields := "services: [" + strings.Join(roles[name].Services, ", ") + "]"
		if roles[name].Clients {
			fields += ", clients: true"
		}
		entries = append(entries, name+": {"+fields+"}")
	}
	return "{" + strings.Join(entries, ", ") + "}"
}
