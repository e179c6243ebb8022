package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness/cluster/ssh"
	"cartwheel/harness/launch"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
)

// printHostPlan prints what a run would do on hosts, and where.
func (a *app) printHostPlan(ctx context.Context, j launch.Job) error {
	hosts, store, err := launch.Hosts(ctx, j)
	if err != nil {
		return err
	}

	cluster := hosts.(*ssh.Cluster)
	secrets := secret.Set{}
	values, _ := store.SecretValues() // unset secret variables matter only for a real run
	secrets.AddForMasking(values...)
	found := cluster.SurveyHosts()
	if found.Err != nil {
		return secret.Error(found.Err, secrets.Mask)
	}

	var b strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-8s %-16s %s\n", "", name, fmt.Sprintf(format, args...))
	}
	command := func(name string, words []string) {
		for i, word := range words {
			words[i] = plaintext.ShellWord(secrets.Mask(word))
		}
		if len(words) > 0 {
			line(name, "%s", strings.Join(words, " "))
		}
	}

	plain := func(list any) string { return strings.Trim(fmt.Sprint(list), "[]") }
	for _, h := range found.Hosts {
		fmt.Fprintf(&b, "%-8s %-16s %s, as root\n", h.Node, "host", h.Destination)
		line("clients reach it", "at %s", cluster.Address(h.Node))
		line("network faults", "drop or delay packets from %s on the other hosts", plain(h.Addresses))
		if len(h.Processes) > 0 {
			line("other faults", "signal and skew the processes %s", strings.Join(h.Processes, ", "))
		}
		command("stops it by", h.Service.Stop)
		command("starts it by", h.Service.Start)
		b.WriteString("\n")
	}

	fmt.Fprintf(&b, "%-8s %-16s TCP port %s\n", "all", "never cut", plain(found.SSHPorts))
	if cluster.Refuses("packet") == nil {
		line("packet shaping", "%s", strings.Join(cluster.Shapes(), ", "))
	}

	hooks := slices.Sorted(maps.Keys(store.Admin.Hooks))
	if len(hooks) > 0 {
		line("hooks", "%s, only if --nemesis names operator", strings.Join(hooks, ", "))
	}
	_, err = fmt.Fprint(a.out, plaintext.EscapeMultiline(b.String()+describeFaultSupport(cluster, len(hooks) > 0)))
	return err
}
