package batch

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// progressInterval is the time before the first message of a check, and between later ones.
const progressInterval = 10 * time.Second

type progressKey struct{}

// WithProgressFunc returns a context under which a long check calls show now and then, never
// concurrently. A short check does not call it.
func WithProgressFunc(ctx context.Context, show func(message string)) context.Context {
	var mu sync.Mutex
	last := time.Now()
	return context.WithValue(ctx, progressKey{}, func(message string) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) >= progressInterval {
			last = time.Now()
			show(message)
		}
	})
}

// Progressf offers a message to the function of [WithProgressFunc], if there is one.
func Progressf(ctx context.Context, format string, args ...any) {
	if offer, ok := ctx.Value(progressKey{}).(func(string)); ok {
		offer(fmt.Sprintf(format, args...))
	}
}
