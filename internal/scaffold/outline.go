//go:build !nodrivers

package scaffold

import "cartwheel/internal/cluster/compose"

type composeOutline = compose.Outline

var readOutline = compose.ReadOutline
