package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness/cluster/docker"
	"cartwheel/internal/plaintext"
	"cartwheel/nemesis"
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
		line("nodes reach it", "at %s", cluster.Inside(c.Node))
		line("clients reach it", "at %s", c.Clients)
	}
	fmt.Fprintf(&b, "\n%-8s %-16s", "all", "faults")
	kinds := slices.DeleteFunc(nemesis.Kinds(), func(k nemesis.Kind) bool {
		return !k.Able(cluster)
	})
	var able []string
	for _, k := range kinds {
		if cluster.Refuses(k.Name) == nil {
			able = append(able, k.Name)
		}
	}
	fmt.Fprintf(&b, " %s\n", strings.Join(able, ", "))
	for _, k := range kinds {
		if why := cluster.Refuses(k.Name); why != nil {
			line("no "+k.Name, "%s", indent(why.Error()))
		}
	}
	_, err = fmt.Fprint(a.out, plaintext.Lines(b.String()))
	return err
}
