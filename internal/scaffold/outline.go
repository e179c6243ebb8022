//go:build !nodrivers

package scaffold

import "cartwheel/internal/cluster/compose"

var readOutline = compose.ReadOutline
