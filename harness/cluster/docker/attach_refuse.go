package docker

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// attachable says why the guests cannot be the nodes of a cluster, with a way out of each.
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
			refuse("%s has the network of its machine, in which a cut would hit everybody: "+
				"start it without --network host", g.name)
		case g.since == "":
			refuse("%s has the network of a container that does not run: start that first", g.name)
		}
		if other := owners[g.owner]; other != "" {
			refuse("%s and %s share one network namespace, so nothing can be cut between them: "+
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

// shared lists the networks that all of the guests are on, as the first has them.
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

// portOf is the port of the store: that which is asked for, or else the only one that all nodes
// expose.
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
			"say by --port where the store serves clients")
	case 1:
		return all[0], nil
	}
	return 0, fmt.Errorf(
		"the nodes expose the ports %s: say by --port which of them is for clients",
		strings.Trim(fmt.Sprint(all), "[]"))
}

// meeting lists the networks on which at least two of the nodes are; all if there is one node.
func meeting(nodes []guest) map[string]bool {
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

// refusals says which kinds of fault the nodes cannot have, and why. All are the containers of the
// engine.
func refusals(nodes, all []guest) map[string]error {
	refused, onIPv6 := map[string]error{}, map[string]int{}
	for _, g := range nodes {
		if g.fleeting {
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
					"%s has joined the network of %s and would lose it for good "+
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
