package runner

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

// Nodes returns the initial nodes, and those that active faults have added.
func (d *Driver) Nodes() []harness.NodeID {
	if c, ok := d.load.opts.Cluster.(harness.Resizer); ok {
		return slices.Concat(d.load.nodes, c.Spares())
	}
	return slices.Clone(d.load.nodes)
}

// Find returns the nodes that have a role now.
func (d *Driver) Find(role harness.Role) ([]harness.NodeID, error) {
	o := d.load.opts
	finder, ok := finderOfRole(o.Target, role.Name)
	if !ok {
		return nil, d.Abortf("%s has no role %q", o.Target.Name(), role.Name)
	}

	ctx, cancel := context.WithTimeout(d.ctx, leaderQueryTimeout)
	defer cancel()
	return finder.Find(ctx, o.Cluster, role)
}

// finderOfRole returns the target as a finder of roles, if it knows the role with a name.
func finderOfRole(t harness.Target, name string) (harness.RoleFinder, bool) {
	finder, ok := t.(harness.RoleFinder)
	if named, limited := t.(optional.RoleLister); limited {
		ok = ok && slices.Contains(named.Roles(), name)
	}
	return finder, ok
}

// CountLogged returns how often a node has logged an event of the target file. The reference store
// has no such file, so its events are any text.
func (d *Driver) CountLogged(n harness.NodeID, event string) (count int, err error) {
	o := d.load.opts
	logs, ok := o.Cluster.(harness.LogFetcher)
	if !ok || !slices.Contains(d.Nodes(), n) {
		return 0, d.Abortf("the run has no log of a node %q", n)
	}

	pattern, err := d.eventPattern(event)
	if err != nil {
		return 0, d.Abortf("%w", err)
	}

	ctx, cancel := context.WithTimeout(d.ctx, logAndDataFetchTimeout)
	defer cancel()
	var log bytes.Buffer
	if err := logs.Logs(ctx, n, &log); err != nil {
		return 0, d.abort(fmt.Errorf("read the log of %s: %w", n, err))
	}

	for line := range bytes.Lines(log.Bytes()) {
		if pattern.Match(bytes.TrimSpace(line)) {
			count++
		}
	}
	return count, nil
}

func (d *Driver) eventPattern(event string) (*regexp.Regexp, error) {
	m := d.load.opts.Monitor
	if m == nil || !d.Plan().ThirdParty() {
		return regexp.Compile(regexp.QuoteMeta(event))
	}
	if m.Rules.Events[event] == "" {
		return nil, fmt.Errorf("the target file has no event %q, only %q",
			event, slices.Sorted(maps.Keys(m.Rules.Events)))
	}
	return regexp.Compile(m.Rules.Events[event])
}
