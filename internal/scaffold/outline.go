package scaffold

import "cartwheel/internal/cluster/compose"

type composeOutline = compose.NodeSummary

var readComposeOutline = compose.ReadNodeSummary
