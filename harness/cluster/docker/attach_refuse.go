package docker

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// attachable returns an error, with a remedy, for each reason why the containers cannot be the
// nodes of a cluster.
func attachable(nodes []guest) error {
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(nodes) > nodesMax {
		refuse("%d containers: %d nodes at most", len(nodes), nodesMax)
	}
	owners := map[string]string{}
	for _, g := range nodes {
		for label, manager := range managers {
			if _, has := g.labels[label]; has {
				refuse("%s belongs to %s, which would replace it when it is killed: "+
					"start the store by docker run or docker compose", g.name, manager)
			}
		}
		switch {
		case g.state == "paused":
			refuse("%s is paused: docker unpause %s", g.name, g.name)
		case g.state != "running":
			refuse("%s is not running but %s: start it first, or choose others", g.name, g.state)
		case g.mode == "host":
			refuse("%s uses the host network, where a partition would affect the whole machine: "+
				"start it without --network host", g.name)
		case g.since == "":
			refuse("%s shares the network of a stopped container: start that first", g.name)
		}
		if other := owners[g.owner]; other != "" {
			refuse("%s and %s share one network namespace, so they cannot be partitioned: "+
				"give each its own", other, g.name)
		}
		owners[g.owner] = g.name
	}
	if len(errs) == 0 && len(shared(nodes)) == 0 {
		var on []string
		for _, g := range nodes {
			on = append(on, g.name+" on "+strings.Join(g.networks(), "+"))
		}
		refuse("there is no network that all nodes are on (%s): "+
			"connect them by docker network connect", strings.Join(on, ", "))
	}
	return errors.Join(errs...)
}

func (g guest) networks() (names []string) {
	for _, e := range g.ends {
		names = append(names, e.name)
	}
	if names == nil {
		return []string{"none"}
	}
	return names
}

// shared returns the first node's endpoints on the networks that all nodes are on.
func shared(nodes []guest) []end {
	if len(nodes) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(nodes[0].ends), func(e end) bool {
		return slices.ContainsFunc(nodes, func(g guest) bool { return !g.on(e.network) })
	})
}

func (g guest) on(network string) bool {
	return slices.ContainsFunc(g.ends, func(e end) bool { return e.network == network })
}

// portOf returns the store's port: the requested one, or else the only one that all nodes expose.
func portOf(nodes []guest, asked int) (int, error) {
	if asked < 0 || asked > 65535 {
		return 0, fmt.Errorf("port %d: want 1 to 65535", asked)
	}
	if asked != 0 || len(nodes) == 0 {
		return asked, nil
	}
	all := slices.DeleteFunc(slices.Sorted(maps.Keys(nodes[0].ports)), func(p int) bool {
		return slices.ContainsFunc(nodes, func(g guest) bool { return !g.exposes(p) })
	})
	switch len(all) {
	case 0:
		return 0, errors.New("there is no TCP port that all nodes expose: " +
			"set the store's client port with --port")
	case 1:
		return all[0], nil
	}
	return 0, fmt.Errorf(
		"the nodes expose the ports %s: choose the client port with --port",
		strings.Trim(fmt.Sprint(all), "[]"))
}

// sharedNetworkIDs returns the networks that at least two nodes are on. For a single node it
// returns all of its networks.
func sharedNetworkIDs(nodes []guest) map[string]bool {
	seen, meet := map[string]bool{}, map[string]bool{}
	for _, g := range nodes {
		for _, e := range g.ends {
			if seen[e.network] || len(nodes) == 1 {
				meet[e.network] = true
			}
			seen[e.network] = true
		}
	}
	return meet
}

// refusals returns the kinds of fault that cannot be injected into the nodes, with the reasons.
// all lists every container of the engine.
func refusals(nodes, all []guest) map[string]error {
	refused, onIPv6 := map[string]error{}, map[string]int{}
	for _, g := range nodes {
		if g.autoRemove {
			refused["kill"] = fmt.Errorf(
				"%s was started with --rm, so that killing it would remove it: "+
					"start it without, or choose other faults", g.name)
		}
		if g.pids != "" {
			refused["clock"] = fmt.Errorf(
				"%s was started with --pid %s, so that our sidecar would have rights over other "+
					"processes: start it without, or choose other faults", g.name, g.pids)
		}
		for _, other := range all {
			if other.id != g.id && other.owner == g.id && other.labels[labelRun] == "" {
				refused["kill"] = fmt.Errorf(
					"%s has joined the network of %s and would lose it permanently "+
						"when that is killed: stop it, or choose other faults", other.name, g.name)
			}
		}
		for _, network := range g.ipv6 {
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
