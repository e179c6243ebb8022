// Package screen keeps a few status lines at the bottom of a terminal, below the scrolling output.
// If the output is not a terminal, it only prints. A Screen is not safe for concurrent use.
package screen
