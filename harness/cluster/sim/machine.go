package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/harness/cluster/sim/fate"
	"cartwheel/harness/cluster/sim/wire"
	"cartwheel/harness/trace"
	"cartwheel/store"
)

// dataDir is a node's data directory on its simulated disk.
const dataDir = "cartwheel"

// A machine hosts a node. Its disk, clock and log persist across restarts. Starting and stopping
// it requires the cluster's lock.
type machine struct {
	cluster *Cluster
	net     *wire.Net
	id      harness.NodeID
	spare   bool // it was added after the cluster started
	wiped   int  // number of times its disk was wiped
	disk    *disk.Disk
	clock   *wallClock
	log     *logBook
	starts  uint64
	image   *vfs.MemFS // snapshot of the disk, or nil
	moves   moves      // guarded by the cluster's mu

	renewing atomic.Bool // the process is restarting itself, and counts as alive

	mu   sync.Mutex // never held while waiting
	life *life      // nil if the node is dead
}

// A life is one process of a node, from its start until it is stopped or killed.
type life struct {
	proc    *wire.Proc
	plug    plug          // its connection to the network
	process Process       // nil until Open has returned
	over    chan struct{} // closed when the process ends
}

func newMachine(c *Cluster, id harness.NodeID) *machine {
	return &machine{
		cluster: c, net: c.net, id: id,
		disk:  c.emptyDisk(string(id)),
		clock: new(wallClock),
		log:   &logBook{bytesMax: c.opts.LogBytesMax},
	}
}

func (c *Cluster) emptyDisk(name string) *disk.Disk {
	o := c.opts.Disk
	o.Seed, o.Name = fate.Hash(c.opts.Seed, 'd'), name
	return disk.New(o)
}

// start starts a new process, unless one is running.
func (v *machine) start(ctx context.Context) error {
	if v.alive() != nil {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	v.starts++
	l := &life{proc: v.net.Start(v.id), over: make(chan struct{})}
	l.plug = v.cluster.plugOf(v.id, l.proc)
	seams, err := v.seams(l)
	if err == nil {
		l.process, err = v.cluster.opts.Open(seams)
	}
	if err != nil {
		l.plug.close()
		return fmt.Errorf("open: %w", err)
	}
	if err := l.plug.listen(l.process.Register); err != nil {
		return errors.Join(err, l.close())
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.life = l
	v.cluster.note(trace.Start, v.id, "")
	return nil
}

// seams builds the simulated environment for a new process.
func (v *machine) seams(l *life) (Seams, error) {
	mount := v.disk.Mount()
	life := fate.Hash(v.cluster.opts.Seed, 'r', fate.String(string(v.id)), v.starts)
	s := Seams{
		ID:      store.NodeID(harness.Life(v.id, v.wiped)),
		Address: v.cluster.Address(v.id),
		Dir:     dataDir,
		FS:      mount.FS(),
		Disk:    mount.Wrap,
		Harm:    mount.Harm,
		Over:    l.over,
		Clock:   v.clock,
		Now:     func() time.Duration { return time.Since(v.cluster.begin) },
		Rand:    func(names ...uint64) uint64 { return fate.Hash(life, fate.Hash(names...)) },
		Logger: slog.New(slog.NewTextHandler(v.log,
			&slog.HandlerOptions{Level: v.cluster.opts.LogLevel})),
		Again: sync.OnceFunc(func() { v.cluster.dying.Go(func() { v.renew(l) }) }),
	}
	for _, id := range v.cluster.ids {
		m := store.Member{ID: store.NodeID(id), Address: v.cluster.Address(id)}
		switch {
		case !v.spare && v.wiped == 0:
			// The initial addresses, even if nodes have moved since.
			s.Members = append(s.Members, m)
		case id != v.id:
			m.Address = v.cluster.newestAddress(id)
			s.Seeds = append(s.Seeds, m)
		}
	}
	if s.Members == nil {
		s.Address = v.cluster.newestAddress(v.id)
	}
	s.Peers = func(to store.Member) grpc.ClientConnInterface {
		id, ok := v.cluster.resolve(to.Address)
		if !ok {
			return nil
		}
		conn, err := l.plug.peer(id)
		if err != nil {
			s.Logger.Warn("no connection to a node", "peer", id, "err", err)
			return nil
		}
		return conn
	}
	return s, nil
}

// alive returns the current process, or nil.
func (v *machine) alive() *life {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.life
}

// end detaches the current process from the machine and returns it, or nil.
func (v *machine) end() *life {
	v.mu.Lock()
	defer v.mu.Unlock()
	l := v.life
	if l != nil {
		close(l.over)
	}
	v.life = nil
	return l
}

// renewAfter is the delay between a process asking to be restarted and the restart.
const renewAfter = 10 * time.Second

// renew restarts a process that has asked for it, unless the process ends first. If the process is
// paused, the restart waits until it is resumed.
func (v *machine) renew(l *life) {
	c := v.cluster
	for wait := renewAfter; ; wait = time.Second {
		timer := time.NewTimer(wait)
		select {
		case <-l.over:
			timer.Stop()
			return
		case <-timer.C:
		}
		select {
		case <-l.over:
			return
		case c.change <- struct{}{}:
		}
		if v.alive() == l && !v.net.Frozen(v.id) {
			v.renewing.Store(true)
			if err := errors.Join(v.stop(), v.start(context.Background())); err != nil {
				v.log.note(fmt.Sprintf("could not start again: %v", err))
			}
			v.renewing.Store(false)
			<-c.change
			return
		}
		<-c.change
	}
}

// stop shuts the process down gracefully, so no written data is lost.
func (v *machine) stop() error {
	l := v.end()
	if l == nil {
		return nil
	}
	v.cluster.note(trace.End, v.id, "")
	return l.close()
}

// kill simulates an immediate power loss. The process is cut off from its network and disk, and
// then closed in the background.
func (v *machine) kill() {
	l := v.end()
	if l == nil {
		return
	}
	l.proc.Kill()
	v.disk.Crash()
	v.cluster.note(trace.Kill, v.id, "")
	v.cluster.dying.Go(func() {
		if err := l.close(); err != nil {
			v.log.note(fmt.Sprintf("the killed process ended with: %v", err))
		}
	})
}

// close waits for the handlers first, so that nothing uses the process while it closes. It then
// sleeps for a nanosecond, so that work which the last handler started can finish its instant.
// Otherwise that work would race with Close, and the run would not be deterministic.
func (l *life) close() error {
	l.plug.close()
	time.Sleep(time.Nanosecond)
	return l.process.Close()
}
