package compose

import (
	"strings"
	"testing"
)

func TestRolesMustBeStatedIfTheyAreInDoubt(t *testing.T) {
	const (
		asks    = "port: 80\n  roles: {gw: {services: [gw], clients: true}, store: {services: [store]}}"
		noRoles = "{[] []}"
		gateway = "gw: {image: g, ports: [80], command: 'store:9'}, "
		storage = "store: {image: s, scale: 3, ports: [9], volumes: [/data]}"
	)
	port := Options{Port: 80}

	for name, c := range map[string]struct {
		services string
		opts     Options
		want     string
	}{
		"published backends": {gateway + storage, Options{}, asks},
		"one image":          {strings.Replace(gateway, "image: g", "image: s", 1) + storage, port, asks},
		"one port":           {gateway + strings.Replace(storage, "[9]", "[80]", 1), port, asks},
		"as many gateways":   {strings.Replace(gateway, "}", ", scale: 3}", 1) + storage, port, asks},
		"a tie":              {strings.Replace(gateway, "}", ", scale: 3}", 1) + storage, Options{}, asks},
		"one of each, with volumes": {
			strings.Replace(gateway, "}", ", volumes: [/data]}", 1) + strings.Replace(storage, "3", "1", 1), port, asks,
		},

		"named nodes":     {gateway + storage, Options{Services: []string{"store"}}, noRoles},
		"the nodes' port": {gateway + storage, Options{Port: 9}, noRoles},
		"a load balancer": {strings.Replace(gateway, "image: g", "image: nginx", 1) + storage, Options{}, noRoles},
		"peers":           {gateway + strings.Replace(storage, "}", ", command: 'store:9'}", 1), Options{}, noRoles},
		"a seed": {
			"gw: {image: s, ports: [80], volumes: [/data]}, " + strings.Replace(storage, "}", ", command: 'gw:80'}", 1),
			Options{},
			noRoles,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.opts.Files = composeFolder(t, "services: {"+c.services+"}")
			got := layoutAfterTrial(t, c.opts, observations{"gw": servingObservation(80), "store": servingObservation(9)})
			if !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestStorageThatOnlyRegistersItselfNeedsARole(t *testing.T) {
	const (
		front = "gw: {image: g, ports: [80], command: 'index:7'}, index: {image: g, expose: [7], volumes: [/data]}, "
		other = "disk: {image: s, expose: [9], volumes: [/data], command: 'index:7'}"
	)

	for services, wantsRole := range map[string]bool{
		front + other: true,
		strings.Replace(front, "image: g, expose", "image: etcd, expose", 1) + other: true,
		front + strings.Replace(other, "index:7", "gw:80", 1):                        false,
		front + strings.Replace(other, "image: s", "image: prometheus", 1):           false,
	} {
		opts := Options{Port: 80, Files: composeFolder(t, "services: {"+services+"}")}
		got := layoutAfterTrial(t, opts, observations{
			"gw": servingObservation(80), "index": servingObservation(7), "disk": servingObservation(9),
		})
		if strings.Contains(got, "disk: {services: [disk]}") != wantsRole {
			t.Errorf("%s: got %s, want a proposed role for disk: %t", services, got, wantsRole)
		}
	}
}
