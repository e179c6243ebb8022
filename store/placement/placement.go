package placement

import (
	"context"
	"fmt"
	"sync"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
)

// A Placement holds the current history of one node. It is safe for concurrent use.
type Placement struct {
	mu            sync.Mutex // guards all fields; never held during a wait or a callback
	current       transition.History
	writes, reads requestsByVersion
	joins         requestsByVersion
	// closed when the last request of some version has ended; nil: nobody waits
	ended chan struct{}

	subscribers   []func(transition.History)
	notifying     bool // a goroutine is calling the subscribers
	notifyPending bool // the subscribers have not seen the newest history
}

// New returns a placement with the history h. The zero History is for a node that has not joined.
func New(h transition.History) *Placement {
	return &Placement{current: h, writes: requestsByVersion{}, reads: requestsByVersion{}, joins: requestsByVersion{}}
}

// Now returns the current history.
func (p *Placement) Now() transition.History {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current
}

// Update replaces the history by the result of change. If change fails, Update returns its error
// and keeps the history. change is called under a lock, so it must be quick and must not call the
// Placement; methods of History are suitable. Requests that begin afterwards use the new history.
func (p *Placement) Update(change func(transition.History) (transition.History, error)) error {
	p.mu.Lock()
	h, err := change(p.current)
	if err != nil {
		p.mu.Unlock()
		return err
	}

	p.current = h
	p.notifyPending = true
	first := !p.notifying
	p.notifying = true
	p.mu.Unlock()

	if first { // otherwise the goroutine that is already notifying delivers this update too
		p.notifySubscribers()
	}
	return nil
}

// Subscribe calls f with the current history now, and again after updates. Calls of f never
// overlap, and the last one always has the newest history. f must not block and must not call
// Update.
func (p *Placement) Subscribe(f func(transition.History)) {
	p.mu.Lock()
	p.subscribers = append(p.subscribers, f)
	p.notifyPending = true
	first := !p.notifying
	p.notifying = true
	p.mu.Unlock()
	if first {
		p.notifySubscribers()
	}
}

// notifySubscribers calls the subscribers until they have seen the newest history.
func (p *Placement) notifySubscribers() {
	for {
		p.mu.Lock()
		if !p.notifyPending {
			p.notifying = false
			p.mu.Unlock()
			return
		}
		p.notifyPending = false
		h, all := p.current, p.subscribers
		p.mu.Unlock()
		for _, f := range all {
			f(h)
		}
	}
}

// Write begins a write and returns the history to use. Call end once, when all work for the write
// is done, including work after the reply.
func (p *Placement) Write() (h transition.History, end func()) {
	return p.beginRequest(p.writes, newestVersion)
}

// Read begins a read. It works like Write.
func (p *Placement) Read() (h transition.History, end func()) {
	return p.beginRequest(p.reads, versionForReads)
}

// Join begins to store data that another node has sent. It works like Write. The data may have
// been sent under an older layout.
func (p *Placement) Join() (h transition.History, end func()) {
	return p.beginRequest(p.joins, transition.History.Oldest)
}

func (p *Placement) beginRequest(
	all requestsByVersion, selectVersion func(transition.History) transition.Version,
) (transition.History, func()) {
	p.mu.Lock()
	defer p.mu.Unlock()

	h := p.current
	if !h.Joined() {
		return h, func() {}
	}

	v := selectVersion(h)
	u := all[v.ID]
	if u == nil {
		u = &versionRequests{version: v, history: h}
		all[v.ID] = u
	}

	u.count++
	return h, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if u.count--; u.count == 0 {
			delete(all, v.ID)
			if p.ended != nil {
				close(p.ended)
				p.ended = nil
			}
		}
	}
}

func newestVersion(h transition.History) transition.Version   { return h.Newest() }
func versionForReads(h transition.History) transition.Version { return h.Read() }

// A versionRequests counts requests of one kind that began with the same version.
type versionRequests struct {
	version transition.Version // for writes the newest version, for reads the one to read from
	history transition.History // history of the first of these requests
	count   int
}

type requestsByVersion map[uint64]*versionRequests // by the version's id

// WritesEnded waits until all writes that began without knowing v have ended. It returns the error
// of ctx, or store.ErrInvalid if v is not live here: then new writes without v could begin at any
// time.
func (p *Placement) WritesEnded(ctx context.Context, v transition.Version) error {
	return p.waitForRequests(ctx, v, p.writes, func(u *versionRequests) bool {
		return u.history.Knows(v) || u.history.Oldest().Number > v.Number
	})
}

// ReadsEnded waits until all reads of versions before v have ended. v must not be newer than the
// version that reads use now. Errors are those of WritesEnded.
func (p *Placement) ReadsEnded(ctx context.Context, v transition.Version) error {
	return p.waitForRequests(ctx, v, p.reads, func(u *versionRequests) bool { return u.version.Number >= v.Number })
}

// JoinsEnded waits until all data has been stored that arrived while versions before v were live
// here. v must not be newer than the oldest live version. Errors are those of WritesEnded.
func (p *Placement) JoinsEnded(ctx context.Context, v transition.Version) error {
	return p.waitForRequests(ctx, v, p.joins, func(u *versionRequests) bool { return u.version.Number >= v.Number })
}

// PredatesSweep reports whether the current history, or that of a request in progress, does not
// know that the sweep with this number has settled. Once it reports false, it always does.
func (p *Placement) PredatesSweep(number uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, all := range []requestsByVersion{p.writes, p.reads, p.joins} {
		for _, u := range all {
			if u.history.Swept() < number {
				return true
			}
		}
	}
	return p.current.Swept() < number
}

func (p *Placement) waitForRequests(
	ctx context.Context, v transition.Version, all requestsByVersion, canIgnore func(*versionRequests) bool,
) error {
	for {
		p.mu.Lock()
		if !p.current.Knows(v) {
			p.mu.Unlock()
			return fmt.Errorf("wait for requests without version %d: it is not live here: %w",
				v.Number, store.ErrInvalid)
		}

		waits := false
		for _, u := range all {
			waits = waits || !canIgnore(u)
		}

		if waits && p.ended == nil {
			p.ended = make(chan struct{})
		}
		ended := p.ended
		p.mu.Unlock()

		if !waits {
			return nil
		}

		select {
		case <-ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
