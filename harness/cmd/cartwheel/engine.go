package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/harness/checker/story"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine/runflags"
	"cartwheel/internal/text/plaintext"
)

// errNotUsable means that this machine cannot run a cluster in containers.
var errNotUsable = errors.New(
	"containers cannot run on this machine: fix the problems above, or use --cluster sim")

func (a *app) doctorCommand() *cobra.Command {
	var at attachment
	var hosts suite.Knobs
	var kubernetes bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check whether this machine and its Docker Engine can run tests",
		Args:  arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if hosts.SSH+hosts.SSHConfig+hosts.Target != "" {
				hosts.Port, hosts.Attach = at.port, strings.Join(at.to, ",")
				return a.examineHosts(c.Context(), hosts)
			}
			if kubernetes || at.onKubernetes() {
				return a.examineKubernetes(c.Context(), at)
			}
			r := docker.Examine(c.Context(), "")
			var b strings.Builder
			for _, check := range r.Checks {
				fmt.Fprintf(&b, "%-8s %-16s %s\n", check.Level, check.Name, indent(check.Detail))
				if check.Remedy != "" {
					fmt.Fprintf(&b, "%-8s %-16s → %s\n", "", "", indent(check.Remedy))
				}
			}
			if _, err := fmt.Fprint(a.out, plaintext.Lines(b.String())); err != nil {
				return fmt.Errorf("print findings: %w", err)
			}
			if !r.Usable() {
				return errNotUsable
			}
			if len(at.to) > 0 {
				return a.examineAttached(c.Context(), at)
			}
			return nil
		},
	}
	c.Flags().StringSliceVar(&at.to, "attach", nil,
		"also print which faults are possible for containers that are running already: a compose project, PROJECT/SERVICE, a container's name, or a label KEY=VALUE")
	c.Flags().IntVar(&at.port, "port", 0,
		"with --attach or --ssh: port for clients on the nodes (default: the target's, or the only exposed one)")
	runflags.SSH(c.Flags(), &hosts, "check hosts instead, and print what a run would do on them")
	c.Flags().StringVar(&hosts.Target, "target", "", "with --ssh: the store or its target file")
	c.Flags().BoolVar(&kubernetes, "k8s", false,
		"check the current Kubernetes context instead, and print the role that --cluster k8s needs, or --attach k8s:NAMESPACE/statefulset/NAME")
	a.k8s.Options.Flags(c.Flags())
	return c
}

// indent aligns further lines of a text with its first one.
func indent(s string) string {
	return strings.ReplaceAll(strings.TrimSpace(s), "\n", "\n"+strings.Repeat(" ", 26))
}

func (a *app) imagesCommand() *cobra.Command {
	var tag string
	c := &cobra.Command{
		Use:   "images",
		Short: "Build the images for docker/compose.yaml, to run a cluster by hand",
		Long:  `Builds the store's image, and that of the host containers if it does not exist yet. Both get the names that docker/compose.yaml uses.`,
		Args:  arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if exists, err := docker.HasHostImage(c.Context(), ""); err != nil {
				return err
			} else if !exists {
				a.say("building the image of the nodes' hosts: this happens once and takes a minute or a few")
			}
			host, err := docker.HostImage(c.Context(), "", nil)
			if err != nil {
				return err
			}
			store, err := docker.StoreImage(c.Context(), docker.Build{})
			if err != nil {
				return err
			}
			for _, ref := range []string{host, store} {
				name, _, _ := strings.Cut(ref, ":")
				if err := docker.Tag(c.Context(), ref, name+":"+tag); err != nil {
					return err
				}
				a.print("%s:%s is %s", name, tag, ref)
			}
			return nil
		},
	}
	c.Flags().StringVar(&tag, "tag", "dev", "tag of the images")
	return c
}

func (a *app) cleanCommand() *cobra.Command {
	var all, images, kubernetes bool
	c := &cobra.Command{
		Use:   "clean",
		Short: "Remove containers and networks that killed runs left behind",
		Long: `Removes the containers, networks and volumes of runs whose process has ended. Runs that are still
going keep theirs, unless --all is set. Your own containers that were tested with --attach stay:
they are resumed or started again, and all faults are removed.

If a run on Kubernetes was killed on this machine, it also cleans the current context.`,
		Args: arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if kubernetes {
				return a.cleanKubernetes(c.Context(), all)
			}
			if killed, _ := kube.Killed(); killed {
				defer func() { err = errors.Join(err, a.cleanKubernetes(c.Context(), false)) }()
			}
			scopes := []docker.Scope{docker.Stale}
			if all {
				scopes = append(scopes, docker.All)
			}
			if images {
				scopes = append(scopes, docker.Images)
			}
			var done docker.Cleaned
			for _, scope := range scopes {
				d, err := docker.Clean(c.Context(), scope)
				if err != nil {
					return err
				}
				done = done.Plus(d)
			}
			_, err = fmt.Fprintf(a.out, "removed what %s left: %s, %s, %s, %s\n",
				story.Count(done.Runs, "run", "runs"),
				story.Count(done.Containers, "container", "containers"),
				story.Count(done.Networks, "network", "networks"),
				story.Count(done.Volumes, "volume", "volumes"),
				story.Count(done.Images, "image", "images"))
			if err == nil && done.Released > 0 {
				_, err = fmt.Fprintf(a.out,
					"repaired %s that runs were attached to: running, without faults\n",
					story.Count(done.Released, "node", "nodes"))
			}
			if err != nil {
				return fmt.Errorf("print what was removed: %w", err)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&all, "all", false, "also remove those of runs that are still going")
	c.Flags().BoolVar(&images, "images", false,
		"also remove unused images; the next run builds them again")
	c.Flags().BoolVar(&kubernetes, "k8s", false,
		"clean the current Kubernetes context instead of the Docker Engine")
	a.k8s.Options.Flags(c.Flags())
	return c
}
