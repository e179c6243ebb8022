package property_test

import "testing"

// isSampled reports whether a cell of a table runs. With -short, only one diagonal in oneIn does.
func isSampled(row, column, oneIn int) bool {
	return !testing.Short() || (row+column)%oneIn == 0
}
