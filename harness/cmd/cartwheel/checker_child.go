package main

import (
	"os"

	"github.com/spf13/cobra"

	"cartwheel/harness/checker/child"
	"cartwheel/harness/checker/register"
	"cartwheel/internal/resource"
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

// searchLimits limits the memory of a search, in bytes, and runs long searches in child processes
// of this program. Two searches run at a time, and each gets at most a quarter of the memory.
func searchLimits(memory int64) register.Limits {
	limits := register.Limits{Memory: min(memory, resource.MemoryLimit()/4)}
	if program, err := os.Executable(); err == nil {
		limits.Searcher = child.Process{Command: []string{program, linearizeCommandName}}.Search
	}
	return limits
}
