package main

import (
	"path/filepath"
	"time"
)

// dated returns the path of a new results folder. Its name starts with a timestamp, so that
// folders sort by time.
func dated(results, name string) string {
	return filepath.Join(results, time.Now().UTC().Format("20060102T150405Z")+"-"+name)
}
