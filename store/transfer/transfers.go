package transfer

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/repair"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// Transfers copies, hands over and deletes the data of one node. It is safe for concurrent use.
type Transfers struct {
	opts Options
	log  *slog.Logger
	// held while data moves, so that data that is being copied is not deleted at the same time
	transferLock *semaphore.Weighted
	wake         chan struct{}
	cancel       context.CancelFunc
	wg           sync.WaitGroup

	mu      sync.Mutex // guards the fields below; never held during a wait
	work    admin.Transfer
	busy    bool
	lastErr error // result of the last attempt

	doneVersion    uint64 // id of the version that done belongs to; guarded by moving
	done           map[partitionJob]bool
	unreadableKeys map[store.Key]bool // records that a handover could not read; guarded by moving

	copied, copiedBytes, handed, dropped, damaged atomic.Uint64
}

// A partitionJob is a partition and the node to copy it from or to hand it over to.
type partitionJob struct {
	partition ring.Partition
	peer      store.NodeID
}

// Start starts to look for records that this node does not own. The caller calls Sync and HandOver
// when the history asks for them.
func Start(o Options) (*Transfers, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}

	t := &Transfers{
		opts:           o,
		log:            o.Logger.With("component", "transfer"),
		transferLock:   semaphore.NewWeighted(1),
		wake:           make(chan struct{}, 1),
		unreadableKeys: map[store.Key]bool{},
	}

	ctx, cancel := context.WithCancel(context.Background())
	t.cancel = cancel
	if r, ok := o.Local.(Recoverer); ok && len(r.Lost()) > 0 {
		t.Changed()
	}
	t.wg.Go(func() { t.refillAndDropLoop(ctx) })
	return t, nil
}

// Changed starts a round soon, because the layout has changed. It does not block.
func (t *Transfers) Changed() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// Close ends the current round. Sync and HandOver end with their own contexts.
func (t *Transfers) Close() error {
	t.cancel()
	t.wg.Wait()
	return nil
}

// Stats returns the counts.
func (t *Transfers) Stats() admin.TransferStats {
	return admin.TransferStats{
		Copied: t.copied.Load(), CopiedBytes: t.copiedBytes.Load(), HandedOver: t.handed.Load(),
		Dropped: t.dropped.Load(), Damaged: t.damaged.Load(),
	}
}

// Progress returns the current work, if busy, and the error of the last attempt.
func (t *Transfers) Progress() (w admin.Transfer, busy bool, lastErr error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.work, t.busy, t.lastErr
}

func (t *Transfers) setWork(w admin.Transfer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.work, t.busy = w, true
}

func (t *Transfers) endWork(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy, t.lastErr = false, err
}

// lockTransfers waits until no other transfer runs.
func (t *Transfers) lockTransfers(ctx context.Context) error {
	if err := t.transferLock.Acquire(ctx, 1); err != nil {
		return context.Cause(ctx)
	}
	return nil
}

func (t *Transfers) unlockTransfers() { t.transferLock.Release(1) }

// newTreeWalk returns a comparison of a partition with a peer. v decides which keys belong to the
// partition.
func (t *Transfers) newTreeWalk(v transition.Version, j partitionJob) *repair.Walk {
	return &repair.Walk{
		Local: t.opts.Local, Peers: t.opts.Peers, Peer: j.peer, Partition: j.partition,
		Place: v.Layout.Partition, Page: t.opts.Page, Timeout: t.opts.Timeout,
	}
}

// throttle waits as long as the rate limit demands, and until there is capacity for more
// background work.
func (t *Transfers) throttle(ctx context.Context, sizeBytes int) error {
	delay := time.Duration(float64(sizeBytes) / float64(t.opts.RateBytes) * float64(time.Second))
	if !ctxtime.Sleep(ctx, delay) {
		return context.Cause(ctx)
	}
	return t.opts.Admit(ctx, sizeBytes)
}

// refillAndDropLoop refills partitions that were damaged, and deletes records that this node no
// longer owns.
func (t *Transfers) refillAndDropLoop(ctx context.Context) {
	for round := uint64(0); ; round++ {
		pause := time.NewTimer(t.opts.Rand.Jitter(t.opts.Interval, "transfer: pause", round))
		select {
		case <-ctx.Done():
			pause.Stop()
			return
		case <-t.wake:
			// Wait a little, because other nodes also react to the change now.
			soon := t.opts.Interval / 10
			if !ctxtime.Sleep(ctx, soon+time.Duration(t.opts.Rand.Named("transfer: pause", round)%uint64(soon+1))) {
				return
			}
		case <-pause.C:
		}

		if err := t.refillLostPartitions(ctx); err != nil && ctx.Err() == nil {
			t.log.Warn("could not refill all partitions that were damaged", "err", err)
		}
		if err := t.dropUnownedPartitions(ctx); err != nil && ctx.Err() == nil {
			t.log.Debug("could not hand over all records of other owners", "err", err)
		}
	}
}
