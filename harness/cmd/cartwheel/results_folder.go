package main

import (
	"os"
	"time"

	"cartwheel/internal/output"
)

// inNewResultsFolder makes a folder in results that no other command uses, and calls work. It
// removes the folder if that stays empty.
func inNewResultsFolder(results, name string, work func(dir string) error) error {
	dir, err := output.NewFolder(results, time.Now(), name)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(dir) }() // fails if the folder has results
	return work(dir)
}
