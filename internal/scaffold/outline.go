//go:build !nodrivers

package scaffold

import "cartwheel/internal/cluster/compose"

type outline = compose.Outline

var readOutline = compose.ReadOutline
