// Package strategy has moved to cartwheel/harness/lab/strategy.
//
// Deprecated: use cartwheel/harness/lab/strategy.
package strategy

import (
	"math/rand/v2"

	"cartwheel/harness/lab/strategy"
)

type (
	Placement = strategy.Placement
	Range     = strategy.Range
	Step      = strategy.Step
)

// Between is strategy.Between.
func Between(before strategy.Placement, after strategy.Placement) (s strategy.Step) {
	return strategy.Between(before, after)
}

// Efficiency is strategy.Efficiency.
func Efficiency(loads []float64) float64 { return strategy.Efficiency(loads) }

// EqualTokens is strategy.EqualTokens.
func EqualTokens(rnd *rand.Rand, nodes int, replicas int, partitions int) strategy.Placement {
	return strategy.EqualTokens(rnd, nodes, replicas, partitions)
}

// Imbalance is strategy.Imbalance.
func Imbalance(loads []float64, tolerance float64) float64 {
	return strategy.Imbalance(loads, tolerance)
}

// Joined is strategy.Joined.
func Joined(rnd *rand.Rand, p strategy.Placement, replicas int) strategy.Placement {
	return strategy.Joined(rnd, p, replicas)
}

// OwnerSets is strategy.OwnerSets.
func OwnerSets(nodes int, replicas int, partitions int) (strategy.Placement, error) {
	return strategy.OwnerSets(nodes, replicas, partitions)
}

// OwnerSetsJoined is strategy.OwnerSetsJoined.
func OwnerSetsJoined(nodes int, replicas int, partitions int) (before strategy.Placement,
	after strategy.Placement, err error,
) {
	return strategy.OwnerSetsJoined(nodes, replicas, partitions)
}

// RandomTokens is strategy.RandomTokens.
func RandomTokens(rnd *rand.Rand, nodes int, replicas int, perNode int) strategy.Placement {
	return strategy.RandomTokens(rnd, nodes, replicas, perNode)
}

// TokensAndPartitions is strategy.TokensAndPartitions.
func TokensAndPartitions(rnd *rand.Rand, nodes int, replicas int, perNode int,
	partitions int,
) strategy.Placement {
	return strategy.TokensAndPartitions(rnd, nodes, replicas, perNode, partitions)
}
