package property_test

import "flag"

var allCases = flag.Bool("all-cases", false, "run all cells of the tables, and all seeds")

// isSampled reports whether a cell of a table runs. By default, only one diagonal in oneIn does.
func isSampled(row, column, oneIn int) bool {
	return *allCases || (row+column)%oneIn == 0
}
