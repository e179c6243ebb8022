// Package logs writes the page that shows the logs of all nodes, merged on the run's clock. It
// also finds the few lines that belong beside an anomaly's story, see [Excerpt].
//
// The lines are not in the page, but in parts of about a megabyte that it loads as needed. The
// parts are scripts, because a page that is opened from a file may not fetch anything else. Neither
// this package nor the page holds more than a few parts in memory.
package logs
