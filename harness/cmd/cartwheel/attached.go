package main

import (
	"context"
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/internal/plaintext"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

// An attachFlags holds the values of --attach and --port.
type attachFlags struct {
	selectors []string
	port      int
}

// printAttachedSupport prints what a run could do with containers that are running already.
func (a *app) printAttachedSupport(ctx context.Context, at attachFlags) error {
	cluster, err := docker.Attach(ctx, docker.Attachment{Run: "doctor", At: at.selectors, Port: at.port})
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

	_, err = fmt.Fprint(a.out, plaintext.EscapeMultiline(b.String()+"\n"+describeFaultSupport(cluster, false)))
	return err
}

// describeFaultSupport lists the fault kinds that a cluster supports, and why it does not support
// the others.
func describeFaultSupport(cluster harness.Cluster, hooks bool) string {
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
		if refusalErr := refused[k.Name]; refusalErr != nil {
			first, _, _ := strings.Cut(refusalErr.Error(), "\n")
			fmt.Fprintf(&b, "%-8s %-16s %s\n", "", "no "+k.Name, strings.TrimPrefix(first, "nemesis "+k.Name+": "))
		}
	}
	return b.String()
}
