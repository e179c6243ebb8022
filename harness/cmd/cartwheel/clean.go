package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/finding/story"
)

func (a *app) cleanCommand() *cobra.Command {
	var all, images, kubernetes bool
	c := &cobra.Command{
		Use:   "clean",
		Short: "Remove containers and networks that killed runs left behind",
		Long: `Removes the containers, networks and volumes of runs whose process has ended. Runs that are still
going keep theirs, unless --all is set. Your own containers that were tested with --attach stay:
they are resumed or started again, and all faults are removed.

If a run on Kubernetes was killed on this machine, it also cleans the current context.`,
		Args: withUsageError(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if kubernetes {
				return a.cleanKubernetes(c.Context(), all)
			}
			if killed, _ := kube.HasAbandonedRuns(); killed {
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
				_, err = fmt.Fprintf(a.out, "repaired %s that runs were attached to: running, without faults\n",
					story.Count(done.Released, "node", "nodes"))
			}
			if err != nil {
				return fmt.Errorf("print what was removed: %w", err)
			}

			if done.Leaked > 0 {
				return fmt.Errorf("the Docker Engine refuses to remove %s: restart Docker and "+
					"try again; tests work in the meantime",
					story.Count(done.Leaked, "empty network", "empty networks"))
			}
			return nil
		},
	}

	c.Flags().BoolVar(&all, "all", false, "also remove those of runs that are still going")
	c.Flags().BoolVar(&images, "images", false, "also remove unused images; the next run builds them again")
	c.Flags().BoolVar(&kubernetes, "k8s", false, "clean the current Kubernetes context instead of the Docker Engine")
	a.k8s.Options.Flags(c.Flags())
	return c
}
