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
	now           transition.History
	writes, reads uses
	joins         uses
	// closed when the last request of some version has ended; nil: nobody waits
	ended chan struct{}

	subscribers []func(transition.History)
	telling     bool // a goroutine is calling the subscribers
	untold      bool // the subscribers have not seen the newest history
}

// New returns a placement with the history h. The zero History is for a node that has not joined.
func New(h transition.History) *Placement {
	return &Placement{now: h, writes: uses{}, reads: uses{}, joins: uses{}}
}

// Now returns the current history.
func (p *Placement) Now() transition.History {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

// Update replaces the history by the result of change. If change fails, Update returns its error
// and keeps the history. change is called under a lock, so it must be quick and must not call the
// Placement; methods of History are suitable. Requests that begin afterwards use the new history.
func (p *Placement) Update(change func(transition.History) (transition.History, error)) error {
	p.mu.Lock()
	h, err := change(p.now)
	if err != nil {
		p.mu.Unlock()
		return err
	}
	p.now = h
	p.untold = true
	first := !p.telling
	p.telling = true
	p.mu.Unlock()
	if first { // otherwise the goroutine that is already notifying delivers this update too
		p.tell()
	}
	return nil
}

// Subscribe calls f with the current history now, and again after updates. Calls of f never
// overlap, and the last one always has the newest history. f must not block and must not call
// Update.
func (p *Placement) Subscribe(f func(transition.History)) {
	p.mu.Lock()
	p.subscribers = append(p.subscribers, f)
	p.untold = true
	first := !p.telling
	p.telling = true
	p.mu.Unlock()
	if first {
		p.tell()
	}
}

// tell calls the subscribers until they have seen the newest history.
func (p *Placement) tell() {
	for {
		p.mu.Lock()
		if !p.untold {
			p.telling = false
			p.mu.Unlock()
			return
		}
		p.untold = false
		h, all := p.now, p.subscribers
		p.mu.Unlock()
		for _, f := range all {
			f(h)
		}
	}
}

// Write begins a write and returns the history to use. Call end once, when all work for the write
// is done, including work after the reply.
func (p *Placement) Write() (h transition.History, end func()) { return p.begin(p.writes, newest) }

// Read begins a read. It works like Write.
func (p *Placement) Read() (h transition.History, end func()) { return p.begin(p.reads, readFrom) }

// Join begins to store data that another node has sent. It works like Write. The data may have
// been sent under an older layout.
func (p *Placement) Join() (h transition.History, end func()) {
	return p.begin(p.joins, transition.History.Oldest)
}

func (p *Placement) begin(all uses,
	by func(transition.History) transition.Version) (transition.History,
	func(),
) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.now
	if !h.Joined() {
		return h, func() {}
	}
	v := by(h)
	u := all[v.ID]
	if u == nil {
		u = &use{version: v, history: h}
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

func newest(h transition.History) transition.Version   { return h.Newest() }
func readFrom(h transition.History) transition.Version { return h.Read() }

// A use counts requests of one kind that began with the same version.
type use struct {
	version transition.Version // for writes the newest version, for reads the one to read from
	history transition.History // history of the first of these requests
	count   int
}

type uses map[uint64]*use // by the version's id

// WritesEnded waits until all writes that began without knowing v have ended. It returns the error
// of ctx, or store.ErrInvalid if v is not live here: then new writes without v could begin at any
// time.
func (p *Placement) WritesEnded(ctx context.Context, v transition.Version) error {
	return p.wait(ctx, v, p.writes, func(u *use) bool {
		return u.history.Knows(v) || u.history.Oldest().Number > v.Number
	})
}

// ReadsEnded waits until all reads of versions before v have ended. v must not be newer than the
// version that reads use now. Errors are those of WritesEnded.
func (p *Placement) ReadsEnded(ctx context.Context, v transition.Version) error {
	return p.wait(ctx, v, p.reads, func(u *use) bool { return u.version.Number >= v.Number })
}

// JoinsEnded waits until all data has been stored that arrived while versions before v were live
// here. v must not be newer than the oldest live version. Errors are those of WritesEnded.
func (p *Placement) JoinsEnded(ctx context.Context, v transition.Version) error {
	return p.wait(ctx, v, p.joins, func(u *use) bool { return u.version.Number >= v.Number })
}

func (p *Placement) wait(ctx context.Context, v transition.Version, all uses,
	fine func(*use) bool,
) error {
	for {
		p.mu.Lock()
		if !p.now.Knows(v) {
			p.mu.Unlock()
			return fmt.Errorf("wait for requests without version %d: it is not live here: %w",
				v.Number, store.ErrInvalid)
		}
		waits := false
		for _, u := range all {
			waits = waits || !fine(u)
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
