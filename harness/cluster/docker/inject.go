package docker

import (
	"context"

	"cartwheel/nemesis/inject"
)

// The fault tooling of a [Cluster], for nodes that run on another backend.
type (
	// An Opener starts a process beside a node and returns its standard input and output.
	Opener = inject.Opener
	// A Shell runs scripts one at a time in a node's sidecar, whose image is [ToolsImage].
	Shell = inject.Shell
	// A Site is a node's network namespace: its IPv4 address, and a [Shell] in it.
	Site = inject.Site
	// NetworkOptions describe the sites of a [Network], and their clients.
	NetworkOptions = inject.NetworkOptions
	// A Network partitions, shapes and probes the links between sites.
	Network = inject.Network
)

// NewShell returns a shell. Its bash process starts with the first script, and restarts if it is
// lost.
func NewShell(open Opener) Shell { return inject.NewShell(open, nil) }

// NewNetwork installs rules at all sites. They stay until [RemoveRulesScript] runs there.
func NewNetwork(ctx context.Context, o NetworkOptions) (*Network, error) {
	return inject.NewNetwork(ctx, o)
}

// RemoveRulesScript returns a bash script that removes our rules from its network namespace.
func RemoveRulesScript() string { return inject.RemoveRulesScript() }
