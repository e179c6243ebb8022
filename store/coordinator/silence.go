package coordinator

import (
	"slices"
	"time"

	"cartwheel/store"
)

// openAsks are the unanswered messages of a request, in the order in which they were sent. All
// have the same timeout, so the overdue ones come first, and one timer for the next is enough.
type openAsks struct {
	now     func() time.Duration
	timeout time.Duration
	list    []openAsk
	late    int // number of overdue asks at the start of list
	timer   *time.Timer
}

type openAsk struct {
	ask
	until time.Duration // when the ask becomes overdue, on the clock of openAsks.now
}

func (o *openAsks) add(a ask) {
	o.list = append(o.list, openAsk{a, o.now() + o.timeout})
	if len(o.list) == o.late+1 {
		o.watch()
	}
}

// remove takes out an ask that was answered.
func (o *openAsks) remove(a ask) {
	i := slices.IndexFunc(o.list, func(open openAsk) bool { return open.ask == a })
	if i < 0 {
		return
	}
	o.list = slices.Delete(o.list, i, i+1)
	switch {
	case i < o.late:
		o.late--
	case i == o.late:
		o.watch()
	}
}

func (o *openAsks) any() bool { return len(o.list) > 0 }

// to returns the first open ask to a node.
func (o *openAsks) to(n store.NodeID) (ask, bool) {
	for _, open := range o.list {
		if open.node == n {
			return open.ask, true
		}
	}
	return ask{}, false
}

// watch sets the timer for the first ask that is not yet overdue.
func (o *openAsks) watch() {
	switch {
	case o.late == len(o.list):
		o.timer.Stop()
	case o.timer == nil:
		o.timer = time.NewTimer(o.timeout)
	default:
		o.timer.Reset(o.list[o.late].until - o.now())
	}
}

// silence returns a channel that fires when the next ask becomes overdue. Call silent to get that
// ask.
func (o *openAsks) silence() <-chan time.Time {
	if o.late == len(o.list) {
		return nil
	}
	return o.timer.C
}

func (o *openAsks) silent() ask {
	a := o.list[o.late].ask
	o.late++
	o.watch()
	return a
}

func (o *openAsks) stop() {
	if o.timer != nil {
		o.timer.Stop()
	}
}
