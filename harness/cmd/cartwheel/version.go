package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"cartwheel/store/build"
)

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  withUsageError(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			if _, err := fmt.Fprintln(a.out, "cartwheel", build.Version()); err != nil {
				return fmt.Errorf("print version: %w", err)
			}
			return nil
		},
	}
}
