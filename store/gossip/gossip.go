package gossip

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/store"
	"cartwheel/store/internal/option"
	"cartwheel/store/ring/transition"
)

// A Message is what nodes send to each other.
type Message struct {
	From    store.Member // the sender and the address at which it can be reached
	Digest  uint64       // of the sender's history
	History []byte       // encoded; may be empty
}

// A Keeper stores this node's history.
type Keeper interface {
	// Now returns the current history.
	Now() transition.History
	// Encoded returns the encoded history and its digest.
	Encoded() (b []byte, digest uint64)
	// Merge merges the history of another node and returns when the result is on disk.
	Merge(ctx context.Context, from store.Member, other transition.History) (transition.History, error)
}

// Peers sends messages to other nodes.
type Peers interface {
	// Gossip passes m to the Receive of the node at an address and returns the reply. It must also
	// try nodes that seem to be down.
	Gossip(ctx context.Context, to store.Member, m Message) (Message, error)
}

// Options of gossip.
type Options struct {
	Self   store.Member // this node and the address at which others reach it; required
	Keeper Keeper       // required
	Peers  Peers        // required
	// addresses to ask in addition to the members; this node's own is ignored
	Seeds    []string
	Rand     store.Rand    // chooses peers and the times of rounds; required
	Interval time.Duration // between rounds; default 1s
	Timeout  time.Duration // limit for one exchange; default 1s
	Fanout   int           // nodes that get a new history at once; default 3
	// a seed is also contacted once in this many rounds; default 10. A node that has not joined
	// contacts a seed in every round
	SeedEvery int
	Logger    *slog.Logger // default discards
}

func (o Options) withDefaults() Options {
	o.Interval = cmp.Or(o.Interval, time.Second)
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	o.Fanout = cmp.Or(o.Fanout, 3)
	o.SeedEvery = cmp.Or(o.SeedEvery, 10)

	o.Logger = option.Logger(o.Logger)
	return o
}

func (o Options) validate() error {
	v := option.Validator{Mechanism: "gossip"}
	v.RejectIf(o.Self.ID == "", "no Self")
	v.RejectIf(o.Keeper == nil, "no Keeper")
	v.RejectIf(o.Peers == nil, "no Peers")
	v.RejectIf(o.Rand == nil, "no Rand")
	v.RejectIf(o.Interval < 0 || o.Timeout < 0, "want no negative durations")
	v.RejectIf(o.Fanout < 0 || o.SeedEvery < 0, "want no negative Fanout or SeedEvery")
	return v.Err()
}

// kickQueueSize limits the queue of Kick. Beyond it, calls have no effect.
const kickQueueSize = 16

// A Gossip runs the gossip protocol on one node. It is safe for concurrent use.
type Gossip struct {
	opts    Options
	log     *slog.Logger
	changed chan struct{} // has a message when there is something new to push
	kicks   chan store.NodeID
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu      sync.Mutex // guards the fields below; never held during a wait
	waiting map[store.NodeID]store.Member
	forked  map[store.NodeID]error

	rounds, failed, told, heard, damaged atomic.Uint64
}

// Start starts to gossip. Call Changed whenever the Keeper's history has changed.
func Start(o Options) (*Gossip, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}

	g := &Gossip{
		opts:    o,
		log:     o.Logger.With("component", "gossip"),
		changed: make(chan struct{}, 1),
		kicks:   make(chan store.NodeID, kickQueueSize),
		waiting: map[store.NodeID]store.Member{},
		forked:  map[store.NodeID]error{},
	}

	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.wg.Go(func() { g.loop(ctx) })
	return g, nil
}

// Changed pushes the history to a few nodes. It does not block.
func (g *Gossip) Changed() {
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

// Kick schedules an exchange with a member that seems to have a newer history. It does not block.
func (g *Gossip) Kick(n store.NodeID) {
	select {
	case g.kicks <- n:
	default: // a later round will ask it
	}
}

// Close cancels exchanges under way and waits for their end.
func (g *Gossip) Close() error {
	g.cancel()
	g.wg.Wait()
	return nil
}

// Stats are counts since Start.
type Stats struct {
	Rounds   uint64 // exchanges started here that were answered
	Failed   uint64 // exchanges started here that failed
	Sent     uint64 // histories sent
	Received uint64 // histories received
	Damaged  uint64 // received histories that could not be decoded
	Forked   uint64 // nodes that belong to another cluster, now
	Waiting  uint64 // nodes that sent messages but are not members, now
}

// Stats returns the counts.
func (g *Gossip) Stats() Stats {
	waiting, forked := len(g.Waiting()), len(g.Forked())
	return Stats{
		Rounds:   g.rounds.Load(),
		Failed:   g.failed.Load(),
		Sent:     g.told.Load(),
		Received: g.heard.Load(),
		Damaged:  g.damaged.Load(),
		Forked:   uint64(forked),
		Waiting:  uint64(waiting),
	}
}

func (g *Gossip) loop(ctx context.Context) {
	round := uint64(0)
	wait := time.NewTimer(g.roundDelay(round))
	defer wait.Stop()

	for ctx.Err() == nil {
		// select chooses at random if several channels are ready. A fixed order makes simulated
		// runs repeatable.
		select {
		case <-g.changed:
			g.pushHistory(ctx)
			continue
		default:
		}

		select {
		case n := <-g.kicks:
			g.exchangeWithMember(ctx, n)
			continue
		default:
		}

		select {
		case <-ctx.Done():
			return
		case <-wait.C:
			round++
			g.runRound(ctx, round)
			wait.Reset(g.roundDelay(round))
		case <-g.changed:
			g.pushHistory(ctx)
		case n := <-g.kicks:
			g.exchangeWithMember(ctx, n)
		}
	}
}

// Exchange synchronizes this node's history with a member's, and returns when that is done.
func (g *Gossip) Exchange(ctx context.Context, m store.Member) error {
	err := g.exchange(ctx, m, false)
	g.recordExchange(ctx, m, err)
	return err
}

// exchangeWithMember starts an exchange with a member.
func (g *Gossip) exchangeWithMember(ctx context.Context, n store.NodeID) {
	if m, ok := findMember(g.opts.Keeper.Now(), n); ok {
		g.recordExchange(ctx, m, g.exchange(ctx, m, false))
	}
}

func (g *Gossip) roundDelay(round uint64) time.Duration {
	return g.opts.Rand.Jitter(g.opts.Interval, "gossip: pause", round)
}

// runRound asks one member, and every few rounds a seed. A node that waits for a role asks all
// members in turn: an operator may add it on any of them, and a restarted member has forgotten who
// waits.
func (g *Gossip) runRound(ctx context.Context, number uint64) {
	peers := g.peers()
	if len(peers) > 0 {
		turn := number
		if _, isMember := findMember(g.opts.Keeper.Now(), g.opts.Self.ID); isMember {
			turn = g.opts.Rand.Named("gossip: peer", number)
		}
		to := peers[turn%uint64(len(peers))]
		g.recordExchange(ctx, to, g.exchange(ctx, to, false))
	}
	if seeds := g.otherSeeds(); len(seeds) > 0 && (len(peers) == 0 || number%uint64(g.opts.SeedEvery) == 0) {
		to := seeds[g.opts.Rand.Named("gossip: seed", number)%uint64(len(seeds))]
		g.recordExchange(ctx, to, g.exchange(ctx, to, false))
	}
}

// pushHistory sends the history to a few members. A node that has not joined asks a few seeds.
func (g *Gossip) pushHistory(ctx context.Context) {
	peers := g.peers()
	if !g.opts.Keeper.Now().Joined() {
		peers = g.otherSeeds()
	}

	_, digest := g.opts.Keeper.Encoded()
	var work sync.WaitGroup
	for i := 0; i < g.opts.Fanout && len(peers) > 0; i++ {
		at := g.opts.Rand.Named("gossip: told", digest+uint64(i)) % uint64(len(peers))
		to := peers[at]
		peers = append(peers[:at], peers[at+1:]...)
		work.Go(func() { g.recordExchange(ctx, to, g.exchange(ctx, to, true)) })
	}
	work.Wait()
}

// peers returns the other members of all live versions, whether up or down.
func (g *Gossip) peers() (out []store.Member) {
	for _, m := range g.opts.Keeper.Now().Members() {
		if m.ID != g.opts.Self.ID {
			out = append(out, m)
		}
	}
	return out
}

func (g *Gossip) otherSeeds() (out []store.Member) {
	for _, s := range g.opts.Seeds {
		if s != g.opts.Self.Address {
			out = append(out, store.Member{Address: s})
		}
	}
	return out
}

func findMember(h transition.History, n store.NodeID) (store.Member, bool) {
	m, ok := h.Member(n)
	return m, ok && !h.Fenced(n)
}

// recordExchange counts an exchange and logs its failure.
func (g *Gossip) recordExchange(ctx context.Context, to store.Member, err error) {
	switch {
	case err == nil:
		g.rounds.Add(1)
	case ctx.Err() == nil:
		g.failed.Add(1)
		g.log.Debug("could not gossip", "peer", to.ID, "address", to.Address, "err", err)
	}
}
