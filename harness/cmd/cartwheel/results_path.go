package main

import (
	"path/filepath"
	"time"
)

// newResultsPath returns the path of a new results folder. Its name starts with a timestamp, so
// that folders sort by time.
func newResultsPath(results, name string) string {
	return filepath.Join(results, time.Now().UTC().Format("20060102T150405Z")+"-"+name)
}
