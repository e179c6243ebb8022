package monitor

import (
	"context"
	"errors"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// followChildren watches the processes below a node's first one until ctx ends, again after each
// restart. It calls begun when its first attempt has succeeded or failed, and returns an error if
// no attempt has succeeded.
func (m *Monitor) followChildren(ctx context.Context, n harness.NodeID, begun func()) error {
	const attempts = 3 // one fails if the node dies meanwhile
	defer begun()
	defer time.AfterFunc(pollLimit, begun).Stop()

	var failures []error
	for reported := 0; ; {
		err := m.Children(ctx, n, func(e Event) {
			if reported++; reported <= childEventsMax {
				e.Node, e.Time = n, e.Time.Add(m.clockOffset)
				m.mu.Lock()
				m.childEvents = append(m.childEvents, e)
				m.mu.Unlock()
			}
			begun()
		})
		if begun(); err != nil && reported == 0 {
			failures = append(failures, err)
		}

		ctxtime.Sleep(ctx, pollEvery/2)
		switch {
		case ctx.Err() == nil && len(failures) < attempts:
		case reported > childEventsMax:
			return errors.New("too many of them have failed")
		case reported == 0 && len(failures) > 0:
			return failures[0]
		default:
			return nil
		}
	}
}

const childEventsMax = 1000 // that are kept of each node
