package parallel

import (
	"sync"
	"time"
)

// Each calls do for all items and their indices, and waits for the calls.
func Each[T any](items []T, do func(int, T)) {
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() {
			time.Sleep(time.Duration(i))
			do(i, item)
		})
	}
	calls.Wait()
}

// Map calls do for all items, and returns the results in the order of the items.
func Map[T, R any](items []T, do func(T) R) []R {
	results := make([]R, len(items))
	Each(items, func(i int, item T) { results[i] = do(item) })
	return results
}
