package scaffold

import "cartwheel/harness/cluster/compose"

type composeOutline = compose.NodeSummary

var readComposeOutline = compose.ReadNodeSummary
