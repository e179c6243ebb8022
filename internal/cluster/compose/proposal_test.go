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
