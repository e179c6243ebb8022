package pruned

import (
	"slices"

	"cartwheel/store/version"
)

// PerNodeMax is how many entries of one node number a record remembers: those of the latest epochs.
const PerNodeMax = 32

// Join returns the entries of a and b that a record remembers.
func Join(a, b version.Vector) version.Vector {
	all := a.Join(b)
	return slices.DeleteFunc(slices.Clone(all), func(d version.Dot) bool { return isForgotten(all, d) })
}

// Covers reports whether d is among the remembered entries, or too old to be remembered.
func Covers(entries version.Vector, d version.Dot) bool {
	return entries.Covers(d) || isForgotten(entries, d)
}

func isForgotten(entries version.Vector, d version.Dot) bool {
	later := 0
	for _, e := range entries {
		if e.Node == d.Node && e.Epoch > d.Epoch {
			later++
		}
	}
	return later >= PerNodeMax
}
