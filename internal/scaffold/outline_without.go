//go:build nodrivers

package scaffold

import (
	"context"
	"errors"
)

type composeOutline struct {
	Nodes int
	Ports []int
	Image string
	Roles string

	Monitoring []string

	ServicePorts map[string][]int
	Environment  map[string]string
}

// readComposeOutline fails: this build has no reader of compose files.
func readComposeOutline(context.Context, string) (composeOutline, error) {
	return composeOutline{}, errors.ErrUnsupported
}
