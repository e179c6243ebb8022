package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/finding/story"
)

// cleanFlags are the flags of the command clean.
type cleanFlags struct {
	all, exceptKept, images, kubernetes, dryRun bool
	run                                         string
}

func (a *app) cleanCommand() *cobra.Command {
	var f cleanFlags
	c := &cobra.Command{
		Use:   "clean",
		Short: "Remove containers and networks that killed runs left behind",
		Long: `Removes the containers, networks and volumes of runs whose process has ended, including clusters
that were kept with --keep. Runs that may still be going keep theirs and are listed; --run and --all
remove those too. Your own containers that were tested with --attach stay: they are resumed or
started again, and all faults are removed.

If a run on Kubernetes was killed on this machine, it also cleans the current context.`,
		Args: withUsageError(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case c.Flags().Changed("run") && (f.run == "" || f.all || f.exceptKept || f.kubernetes):
				return fmt.Errorf("%w: --run needs a name, and excludes --all, --except-kept and --k8s", errUsage)
			case f.all && f.exceptKept:
				return fmt.Errorf("%w: --all and --except-kept cannot be combined", errUsage)
			case f.kubernetes:
				return a.cleanKubernetes(c.Context(), f)
			}

			killed, _ := kube.HasAbandonedRuns()
			err := a.cleanDocker(c.Context(), f)
			if killed && f.run == "" {
				err = errors.Join(err, a.cleanKubernetes(c.Context(), cleanFlags{dryRun: f.dryRun}))
			}
			return err
		},
	}

	c.Flags().BoolVar(&f.all, "all", false, "also remove those of runs that are still going")
	c.Flags().StringVar(&f.run, "run", "", "remove only the run with this `name`, even if it is still going")
	c.Flags().BoolVar(&f.exceptKept, "except-kept", false, "leave the clusters that were kept with --keep")
	c.Flags().BoolVar(&f.images, "images", false, "also remove unused images; the next run builds them again")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "list what would be removed, and change nothing")
	c.Flags().BoolVar(&f.kubernetes, "k8s", false, "clean the current Kubernetes context instead of the Docker Engine")
	a.k8s.Options.Flags(c.Flags())
	return c
}

func (a *app) cleanDocker(ctx context.Context, f cleanFlags) error {
	scope := docker.Scope{Kept: !f.exceptKept, All: f.all, Run: f.run, Images: f.images}
	if f.dryRun {
		objects, err := docker.PreviewClean(ctx, scope)
		if err == nil {
			a.printRemovable("the Docker Engine", objects)
		}
		return err
	}

	done, err := docker.Clean(ctx, scope)
	if err != nil {
		return err
	}

	a.print("removed what %s left: %s, %s, %s, %s",
		story.Count(done.Runs, "run", "runs"),
		story.Count(done.Containers, "container", "containers"),
		story.Count(done.Networks, "network", "networks"),
		story.Count(done.Volumes, "volume", "volumes"),
		story.Count(done.Images, "image", "images"))
	if done.Released > 0 {
		a.print("repaired %s that runs were attached to: running, without faults",
			story.Count(done.Released, "node", "nodes"))
	}
	a.printSparedRuns(done.Spared, f.images)

	if done.Leaked > 0 {
		return fmt.Errorf("the Docker Engine refuses to remove %s: restart Docker and "+
			"try again; tests work in the meantime",
			story.Count(done.Leaked, "empty network", "empty networks"))
	}
	return nil
}

func (a *app) printSparedRuns(runs []string, wantsImages bool) {
	if len(runs) == 0 {
		return
	}

	a.print("left %s that may still be going; 'cartwheel clean --run NAME' removes one:",
		story.Count(len(runs), "run", "runs"))
	for _, run := range runs {
		a.print("  %s", run)
	}
	if wantsImages {
		a.print("left all images, because a run may still need them")
	}
}

func (a *app) cleanKubernetes(ctx context.Context, f cleanFlags) error {
	c, _, err := a.k8s.Connect("")
	if err != nil {
		return err
	}
	place := fmt.Sprintf("the Kubernetes context %q", c.Context)

	if f.dryRun {
		objects, err := c.PreviewClean(ctx, f.all)
		if err != nil {
			return fmt.Errorf("search %s: %w", place, err)
		}
		a.printRemovable(place, objects)
		return nil
	}

	_, forget := kube.HasAbandonedRuns()
	n, err := c.Clean(ctx, f.all)
	if err != nil {
		return fmt.Errorf("clean %s: %w", place, err)
	}
	forget()
	a.print("removed what runs left in %s: %s", place, story.Count(n, "object", "objects"))
	return nil
}

// printRemovable prints the result of a dry run.
func (a *app) printRemovable(place string, objects []string) {
	if len(objects) == 0 {
		a.print("would remove nothing from %s", place)
		return
	}

	a.print("would remove from %s:", place)
	for _, object := range objects {
		a.print("  %s", object)
	}
}
