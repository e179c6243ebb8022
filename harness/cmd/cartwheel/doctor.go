package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/launch/runflags"
	"cartwheel/internal/plaintext"
)

// errCannotRunContainers means that this machine cannot run a cluster in containers.
var errCannotRunContainers = errors.New(
	"containers cannot run on this machine: fix the problems above, or use --cluster sim")

func (a *app) doctorCommand() *cobra.Command {
	var at attachFlags
	var hosts launch.Job
	var kubernetes bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check whether this machine and its Docker Engine can run tests",
		Args:  withUsageError(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if hosts.SSH+hosts.SSHConfig+hosts.Target != "" {
				hosts.Target = cmp.Or(hosts.Target, launch.DefaultTargetFile("."))
				hosts.Port, hosts.Attach = at.port, at.selectors
				return a.printHostPlan(c.Context(), hosts)
			}
			if kubernetes || at.onKubernetes() {
				return a.printRoleAndAccessChecks(c.Context(), at)
			}

			r := docker.CheckEngine(c.Context(), "")
			var b strings.Builder
			for _, check := range r.Checks {
				fmt.Fprintf(&b, "%-8s %-16s %s\n", check.Level, check.Name, indentContinuation(check.Detail))
				if check.Remedy != "" {
					fmt.Fprintf(&b, "%-8s %-16s → %s\n", "", "", indentContinuation(check.Remedy))
				}
			}

			if _, err := fmt.Fprint(a.out, plaintext.EscapeMultiline(b.String())); err != nil {
				return fmt.Errorf("print findings: %w", err)
			}
			if !r.Usable() {
				return errCannotRunContainers
			}
			if len(at.selectors) > 0 {
				return a.printAttachedSupport(c.Context(), at)
			}
			return nil
		},
	}

	c.Flags().StringSliceVar(&at.selectors, "attach", nil,
		"also print which faults are possible for containers that are running already: a compose project, PROJECT/SERVICE, a container's name, or a label KEY=VALUE")
	c.Flags().IntVar(&at.port, "port", 0,
		"with --attach or --ssh: port for clients on the nodes (default: the target's, or the only exposed one)")
	runflags.Add(c.Flags(), &hosts, option.Doctor)
	ssh := c.Flags().Lookup("ssh")
	ssh.Usage = "print what a run would do on these " + ssh.Usage
	c.Flags().StringVar(&hosts.Target, "target", "", "with --ssh: the store or its target file")
	c.Flags().BoolVar(&kubernetes, "k8s", false,
		"check the current Kubernetes context instead, and print the role that --cluster k8s needs, or --attach k8s:NAMESPACE/statefulset/NAME")
	a.k8s.Options.Flags(c.Flags())
	return c
}

// indentContinuation aligns further lines of a text with its first one.
func indentContinuation(s string) string {
	return strings.ReplaceAll(strings.TrimSpace(s), "\n", "\n"+strings.Repeat(" ", 26))
}
