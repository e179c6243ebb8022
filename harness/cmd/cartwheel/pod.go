package main

import (
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"cartwheel/harness/cluster/k8s/hold"
	"cartwheel/harness/launch/kubernetes/remote"
)

// inPodCommand is the hidden command that a Kubernetes run executes in the pods that it creates.
func (a *app) inPodCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "pod idle|play|hold PID",
		Hidden: true,
		Args:   withUsageError(cobra.RangeArgs(1, 2)),
		RunE: func(c *cobra.Command, args []string) error {
			pid, err := strconv.Atoi(args[len(args)-1])
			switch {
			case args[0] == "idle":
				<-c.Context().Done()
				return nil
			case args[0] == "play":
				return remote.RunInPod(c.Context(), struct {
					io.Reader
					io.WriteCloser
				}{os.Stdin, os.Stdout})
			case args[0] == "hold" && err == nil:
				return hold.Process(c.Context(), pid, a.out)
			}
			return fmt.Errorf("%w: %s", errUsage, c.Use)
		},
	}
}
