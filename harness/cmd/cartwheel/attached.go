package main

import (
	"context"
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/internal/text/plaintext"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

// An attachment holds the values of --attach and --port.
type attachment struct {
	to   []string
	port int
}

// examineAttached prints what a run could do with containers that are running already.
func (a *app) examineAttached(ctx context.Context, at attachment) error {
	cluster, err := docker.Attach(ctx, docker.Attachment{Run: "doctor", At: at.to, Port: at.port})
	if err != nil {
		return err
	}
	var b strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-8s %-16s %s\n", "", name, fmt.Sprintf(format, args...))
	}
	for _, c := range cluster.Containers() {
		fmt.Fprintf(&b, "\n%-8s %-16s %s\n", c.Node, "container", c.Name)
		line("image", "%s", c.Image)
		if roles := cluster.Layout(); roles.IsBackend(c.Node) {
			line("role", "%s, which serves no clients", roles.RoleOf(c.Node).Name)
			continue
		}
		line("nodes reach it", "at %s", cluster.Inside(c.Node))
		line("clients reach it", "at %s", c.Clients)
	}
	_, err = fmt.Fprint(a.out, plaintext.Lines(b.String()+"\n"+possibleFaults(cluster, false)))
	return err
}

// possibleFaults lists the fault kinds that a cluster supports, and why it does not support the
// others.
func possibleFaults(cluster harness.Cluster, hooks bool) string {
	var b strings.Builder
	var able []string
	refused := make(map[string]error)
	for _, k := range nemesis.Kinds() {
		// "test" does the same check for a store without administrative commands.
		if !hooks || k.Name != nemesis.OperatorKind {
			refused[k.Name] = k.New(nil, schedule.Timing{}).Check(cluster)
		}
		if refused[k.Name] == nil {
			able = append(able, k.Name)
		}
	}
	fmt.Fprintf(&b, "%-8s %-16s %s\n", "all", "faults", strings.Join(able, ", "))
	for _, k := range nemesis.Kinds() {
		if why := refused[k.Name]; why != nil {
			first, _, _ := strings.Cut(why.Error(), "\n")
			fmt.Fprintf(&b, "%-8s %-16s %s\n", "", "no "+k.Name,
				strings.TrimPrefix(first, "nemesis "+k.Name+": "))
		}
	}
	return b.String()
}
