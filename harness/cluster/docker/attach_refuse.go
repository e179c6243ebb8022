package docker

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// checkAttachable returns an error, with a remedy, for each reason why the containers cannot be the
// nodes of a cluster.
func checkAttachable(nodes []userContainer) error {
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(nodes) > nodesMax {
		refuse("%d containers: %d nodes at most", len(nodes), nodesMax)
	}

	owners := map[string]string{}
	for _, c := range nodes {
		for label, manager := range orchestratorLabels {
			if _, has := c.labels[label]; has {
				refuse("%s belongs to %s, which would replace it when it is killed: "+
					"start the store by docker run or docker compose", c.name, manager)
			}
		}

		switch {
		case c.state == "paused":
			refuse("%s is paused: docker unpause %s", c.name, c.name)
		case c.state != "running":
			refuse("%s is not running but %s: start it first, or choose others", c.name, c.state)
		case c.networkMode == "host":
			refuse("%s uses the host network, where a partition would affect the whole machine: "+
				"start it without --network host", c.name)
		case c.startedAt == "":
			refuse("%s shares the network of a stopped container: start that first", c.name)
		}

		if other := owners[c.networkOwner]; other != "" {
			refuse("%s and %s share one network namespace, so they cannot be partitioned: "+
				"give each its own", other, c.name)
		}
		owners[c.networkOwner] = c.name
	}

	if len(errs) == 0 && len(sharedEndpoints(nodes)) == 0 {
		var networks []string
		for _, c := range nodes {
			networks = append(networks, c.name+" on "+strings.Join(c.networkNames(), "+"))
		}
		refuse("there is no network that all nodes are on (%s): "+
			"connect them by docker network connect", strings.Join(networks, ", "))
	}
	return errors.Join(errs...)
}

func (c userContainer) networkNames() (names []string) {
	for _, e := range c.endpoints {
		names = append(names, e.name)
	}
	if names == nil {
		return []string{"none"}
	}
	return names
}

// sharedEndpoints returns the first node's endpoints on the networks that all nodes are on.
func sharedEndpoints(nodes []userContainer) []networkEndpoint {
	if len(nodes) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(nodes[0].endpoints), func(e networkEndpoint) bool {
		return slices.ContainsFunc(nodes, func(c userContainer) bool { return !c.isOnNetwork(e.network) })
	})
}

func (c userContainer) isOnNetwork(network string) bool {
	return slices.ContainsFunc(c.endpoints, func(e networkEndpoint) bool { return e.network == network })
}

// chooseStorePort returns the store's port: the requested one, or else the only one that all nodes
// expose.
func chooseStorePort(nodes []userContainer, asked int) (int, error) {
	if asked < 0 || asked > 65535 {
		return 0, fmt.Errorf("port %d: want 1 to 65535", asked)
	}
	if asked != 0 || len(nodes) == 0 {
		return asked, nil
	}

	all := slices.DeleteFunc(slices.Sorted(maps.Keys(nodes[0].ports)), func(p int) bool {
		return slices.ContainsFunc(nodes, func(c userContainer) bool { return !c.exposes(p) })
	})
	switch len(all) {
	case 0:
		return 0, errors.New("there is no TCP port that all nodes expose: " +
			"set the store's client port with --port")
	case 1:
		return all[0], nil
	}
	return 0, fmt.Errorf("the nodes expose the ports %s: choose the client port with --port",
		strings.Trim(fmt.Sprint(all), "[]"))
}

// sharedNetworkIDs returns the networks that at least two nodes are on. For a single node it
// returns all of its networks.
func sharedNetworkIDs(nodes []userContainer) map[string]bool {
	seen, sharedNetworks := map[string]bool{}, map[string]bool{}
	for _, c := range nodes {
		for _, e := range c.endpoints {
			if seen[e.network] || len(nodes) == 1 {
				sharedNetworks[e.network] = true
			}
			seen[e.network] = true
		}
	}
	return sharedNetworks
}

// unsupportedFaults returns the kinds of fault that cannot be injected into the nodes, with the
// reasons. all lists every container of the engine.
func unsupportedFaults(nodes, all []userContainer) map[string]error {
	refused, onIPv6 := map[string]error{}, map[string]int{}
	for _, c := range nodes {
		if c.autoRemove {
			refused["kill"] = fmt.Errorf("%s was started with --rm, so that killing it would remove it: "+
				"start it without, or choose other faults", c.name)
		}
		if c.pidNamespace != "" {
			refused["clock"] = fmt.Errorf(
				"%s was started with --pid %s, so that our sidecar would have rights over other "+
					"processes: start it without, or choose other faults", c.name, c.pidNamespace)
		}

		for _, other := range all {
			if other.id != c.id && other.networkOwner == c.id && other.labels[labelRun] == "" {
				refused["kill"] = fmt.Errorf("%s has joined the network of %s and would lose it permanently "+
					"when that is killed: stop it, or choose other faults", other.name, c.name)
			}
		}

		for _, network := range c.ipv6Networks {
			if onIPv6[network]++; onIPv6[network] == min(2, len(nodes)) {
				refused["partition"] = fmt.Errorf(
					"the network %s has IPv6 addresses, and network faults in containers apply "+
						"only to IPv4: create it without IPv6, or choose other faults", network)
				refused["packet"] = refused["partition"]
			}
		}
	}
	return refused
}
