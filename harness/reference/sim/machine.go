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
	"cartwheel/harness/history/trace"
	"cartwheel/harness/reference/sim/disk"
	"cartwheel/harness/reference/sim/fate"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/store"
)

// dataDir is a node's data directory on its simulated disk.
const dataDir = "cartwheel"

// A machine hosts a node. Its disk, clock and log persist across restarts. Starting and stopping
// it requires the cluster's lock.
type machine struct {
	cluster        *Cluster
	net            *wire.Net
	id             harness.NodeID
	spare          bool // it was added after the cluster started
	wipes          int  // number of times its disk was wiped
	disk           *disk.Disk
	clock          *wallClock
	log            *logBuffer
	starts         uint64
	snapshot       *vfs.MemFS          // snapshot of the disk, or nil
	backups        []*vfs.MemFS        // oldest first
	addressChanges addressChangeCounts // guarded by the cluster's mu

	restarting atomic.Bool // the process is restarting itself, and counts as alive
	released   atomic.Bool // its node has left the cluster, and its disk has not been wiped yet

	mu      sync.Mutex   // never held while waiting
	current *nodeProcess // nil if the node is dead
}

// A nodeProcess is one process of a node, from its start until it is stopped or killed.
type nodeProcess struct {
	proc      *wire.Proc
	transport nodeTransport // its connection to the network
	process   Process       // nil until Open has returned
	ended     chan struct{} // closed when the process ends
	began     time.Time     // when it began to listen
}

func newMachine(c *Cluster, id harness.NodeID) *machine {
	return &machine{
		cluster: c,
		net:     c.net,
		id:      id,
		disk:    c.emptyDisk(string(id)),
		clock:   new(wallClock),
		log:     &logBuffer{bytesMax: c.opts.LogBytesMax},
	}
}

func (c *Cluster) emptyDisk(name string) *disk.Disk {
	o := c.opts.Disk
	o.Seed, o.Name = fate.Hash(c.opts.Seed, 'd'), name
	return disk.New(o)
}

// start starts a new process, unless one is running.
func (v *machine) start(ctx context.Context) error {
	if v.currentProcess() != nil {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}

	v.starts++
	p := &nodeProcess{proc: v.net.Start(v.id), ended: make(chan struct{})}
	p.transport = v.cluster.newTransport(v.id, p.proc)
	seams, err := v.newSeams(p)
	if err == nil {
		p.process, err = v.cluster.opts.Open(seams)
	}
	if err != nil {
		p.transport.close()
		return fmt.Errorf("open: %w", err)
	}

	if err := p.transport.listen(p.process.Register); err != nil {
		return errors.Join(err, p.close())
	}
	v.mu.Lock()
	defer v.mu.Unlock()

	v.current, p.began = p, time.Now()
	v.cluster.recordEvent(trace.Start, v.id, "")
	return nil
}

// newSeams builds the simulated environment for a new process.
func (v *machine) newSeams(p *nodeProcess) (NodeEnv, error) {
	mount := v.disk.Mount()
	mount.PauseWith(p.proc.AwaitThaw)
	life := fate.Hash(v.cluster.opts.Seed, 'r', fate.String(string(v.id)), v.starts)
	s := NodeEnv{
		ID:             store.NodeID(harness.NodeAfterWipes(v.id, v.wipes)),
		Address:        v.cluster.newestAddress(v.id),
		ClusterName:    v.cluster.name,
		Dir:            dataDir,
		FS:             mount.FS(),
		Disk:           mount.Wrap,
		DiskCondition:  mount.Condition,
		Corrupted:      v.disk.Corrupted,
		Stopping:       p.ended,
		Clock:          v.clock,
		Now:            func() time.Duration { return time.Since(v.cluster.begin) },
		Rand:           func(names ...uint64) uint64 { return fate.Hash(life, fate.Hash(names...)) },
		Logger:         slog.New(slog.NewTextHandler(v.log, &slog.HandlerOptions{Level: v.cluster.opts.LogLevel})),
		RequestRestart: sync.OnceFunc(func() { v.cluster.dying.Go(func() { v.restartOnRequest(p) }) }),

		AwaitResume: p.proc.AwaitThaw,
		LastPaused:  v.lastPaused,
	}

	for _, id := range v.cluster.ids {
		m := store.Member{ID: store.NodeID(id), Address: v.cluster.Address(id)}
		switch {
		case !v.spare && v.wipes == 0:
			// The initial addresses, even if nodes have moved since.
			s.Members = append(s.Members, m)
		case id != v.id:
			m.Address = v.cluster.newestAddress(id)
			s.Seeds = append(s.Seeds, m)
		}
	}

	s.Peers = func(to store.Member) grpc.ClientConnInterface {
		id, ok := v.cluster.resolveAddress(to.Address)
		if !ok {
			return nil
		}
		conn, err := p.transport.peerConn(id)
		if err != nil {
			s.Logger.Warn("no connection to a node", "peer", id, "err", err)
			return nil
		}
		return conn
	}
	return s, nil
}

// lastPaused implements Seams.LastPaused.
func (v *machine) lastPaused() time.Duration {
	return max(v.net.LastFrozen(v.id).Sub(v.cluster.begin), 0)
}

// currentProcess returns the current process, or nil.
func (v *machine) currentProcess() *nodeProcess {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.current
}

// detachProcess detaches the current process from the machine and returns it, or nil.
func (v *machine) detachProcess() *nodeProcess {
	if p := v.currentProcess(); p != nil && p.began.Equal(time.Now()) {
		time.Sleep(time.Nanosecond) // its peers react to its start at this instant
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	p := v.current
	if p != nil {
		close(p.ended)
	}
	v.current = nil
	return p
}

// restartDelay is the delay between a process asking to be restarted and the restart.
const restartDelay = 10 * time.Second

// restartOnRequest restarts a process that has asked for it, unless the process ends first. If the
// process is paused, the restart waits until it is resumed.
func (v *machine) restartOnRequest(p *nodeProcess) {
	c := v.cluster
	for wait := restartDelay; ; wait = time.Second {
		timer := time.NewTimer(wait)
		select {
		case <-p.ended:
			timer.Stop()
			return
		case <-timer.C:
		}

		select {
		case <-p.ended:
			return
		case c.lifecycleLock <- struct{}{}:
		}

		if v.currentProcess() == p && !v.net.Frozen(v.id) {
			v.restarting.Store(true)
			if err := errors.Join(v.stop(), v.start(context.Background())); err != nil {
				v.log.note(fmt.Sprintf("could not start again: %v", err))
			}
			v.restarting.Store(false)
			<-c.lifecycleLock
			return
		}
		<-c.lifecycleLock
	}
}

// stop shuts the process down gracefully, so no written data is lost.
func (v *machine) stop() error {
	p := v.detachProcess()
	if p == nil {
		return nil
	}
	v.cluster.recordEvent(trace.End, v.id, "")
	return p.close()
}

// killByPowerLoss simulates an immediate power loss. The process is cut off from its network and
// disk, and then closed in the background.
func (v *machine) killByPowerLoss() {
	p := v.detachProcess()
	if p == nil {
		return
	}
	p.proc.Kill()
	v.disk.Crash()
	v.cluster.recordEvent(trace.Kill, v.id, "")
	v.cluster.dying.Go(func() {
		if err := p.close(); err != nil {
			v.log.note(fmt.Sprintf("the killed process ended with: %v", err))
		}
	})
}

// close waits for the handlers first, so that nothing uses the process while it closes. It then
// sleeps for a nanosecond, so that work which the last handler started can finish its instant.
// Otherwise that work would race with Close, and the run would not be deterministic.
func (p *nodeProcess) close() error {
	p.transport.close()
	time.Sleep(time.Nanosecond)
	return p.process.Close()
}
