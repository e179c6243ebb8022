package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"cartwheel/harness/checker/child"
	"cartwheel/harness/checker/register"
)

// linearizeCommandName is the hidden command that this program runs in a child process.
const linearizeCommandName = "search-register"

// linearizeChildCommand searches for a linearizable order in a child process, so that its memory
// can be limited.
func (a *app) linearizeChildCommand() *cobra.Command {
	return &cobra.Command{
		Use:    linearizeCommandName,
		Hidden: true,
		Short:  "Answer one search for linearizability from standard input",
		Args:   withUsageError(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return child.Serve(c.Context(), os.Stdin, a.out)
		},
	}
}

// withSearchInSubprocess makes checkers run long searches in child processes of this program.
func withSearchInSubprocess(ctx context.Context) context.Context {
	program, err := os.Executable()
	if err != nil {
		return ctx
	}
	return register.WithSearcher(ctx, child.Process{Command: []string{program, linearizeCommandName}}.Search)
}
