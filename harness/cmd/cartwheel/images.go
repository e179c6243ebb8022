package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/lab/mutants"
	"cartwheel/harness/search/program"
)

func (a *app) imagesCommand() *cobra.Command {
	var tag string
	var bug program.Bug
	c := &cobra.Command{
		Use:   "images",
		Short: "Build the images for docker/compose.yaml, to run a cluster by hand",
		Long:  `Builds the store's image, and that of the host containers if it does not exist yet. Both get the names that docker/compose.yaml uses.`,
		Args:  withUsageError(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if exists, err := docker.HasHostImage(c.Context(), ""); err != nil {
				return err
			} else if !exists {
				a.progressf("building the image of the nodes' hosts: this happens once and takes a minute or a few")
			}

			host, err := docker.HostImage(c.Context(), "", nil)
			if err != nil {
				return err
			}

			store, err := buildStoreImage(c.Context(), bug)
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
	c.Flags().StringVar(&bug.Mutant, "mutant", "", "seed this bug of the catalogue in the store")
	return c
}

func buildStoreImage(ctx context.Context, bug program.Bug) (ref string, err error) {
	if !bug.IsSet() {
		return docker.StoreImage(ctx, docker.Build{})
	}
	err = mutants.WithCheckout(ctx, func(c *mutants.Checkout) error {
		overlay, err := c.Overlay(bug)
		if err == nil {
			ref, err = docker.StoreImage(ctx, docker.Build{Root: c.Root, Overlay: overlay})
		}
		return err
	})
	return ref, err
}
