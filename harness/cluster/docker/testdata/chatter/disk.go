package main

import (
	"fmt"
	"os"
	"sync"
	"time"
)

// note keeps writing, syncing and reading a file in the background. The returned function reports
// the duration of the last sync in milliseconds, and the last error.
func note(path string) (func() string, error) {
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	last := "0 none yet"
	go func() {
		for range time.Tick(20 * time.Millisecond) {
			_, err := f.WriteAt([]byte("a note"), 0)
			begun := time.Now()
			if err == nil {
				err = f.Sync()
			}
			took := time.Since(begun)
			if err == nil {
				_, err = f.ReadAt(make([]byte, 6), 0)
			}
			mu.Lock()
			last = fmt.Sprintf("%d %v", took.Milliseconds(), err)
			mu.Unlock()
		}
	}()
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return last
	}, nil
}
