package main

import (
	"os"

	"github.com/spf13/cobra"
)

func main() {
	if rootCommand().Execute() != nil { // cobra has printed the error
		os.Exit(1)
	}
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:               "cartwheel-dev",
		Short:             "Tools for the development of cartwheel",
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.AddCommand(coverageCommand())
	return root
}
