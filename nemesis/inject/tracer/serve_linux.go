//go:build amd64 || arm64

package tracer

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
	"cartwheel/nemesis/inject/requests"
)

// Serve answers each [Request] on in with a [Reply] on out. It ends all faults and returns when in
// is closed or ctx ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	s := &server{
		requests: requests.DecodeJSONStream[Request](ctx, in, cancel), stops: make(chan os.Signal, 1),
		replies: json.NewEncoder(out), rand: rand.New(rand.NewPCG(1, 2)),
	}
	signal.Notify(s.stops, unix.SIGCHLD)
	defer signal.Stop(s.stops)

	for {
		select {
		case q := <-s.requests:
			var last Reply // sent once the thread has exited, and so has detached everything
			err := procfs.RunOnOwnThread(func() (err error) {
				last, err = s.serveWhileTracing(ctx, q)
				return err
			})
			if err != nil || ctx.Err() != nil {
				return err
			}
			if err := s.replies.Encode(last); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}

type server struct {
	requests <-chan Request
	stops    chan os.Signal // a traced thread has stopped
	replies  *json.Encoder

	rand       *rand.Rand      // seeded by each aim
	threads    map[int]*thread // by id
	dir        string
	disk       harness.DiskFault
	full       fullDisk
	holdsSyncs bool // see HoldSyncs
	hits       uint64
	watch      *pointWatch // nil if there is none
	symbols    *symbols    // of the last program, which are slow to read
}

// serveWhileTracing serves requests, beginning with q, until no fault is left. It returns the last
// reply.
func (s *server) serveWhileTracing(ctx context.Context, q Request) (Reply, error) {
	s.threads = map[int]*thread{}
	defer s.detachAll()
	defer s.endWatch()

	for {
		reply := s.handleRequest(q)
		if s.watch == nil && !s.hasDiskFault() {
			return reply, nil
		}
		if err := s.replies.Encode(reply); err != nil {
			return reply, err
		}
		var ok bool
		if q, ok = s.awaitRequest(ctx); !ok {
			return reply, nil
		}
	}
}

func (s *server) hasDiskFault() bool { return s.holdsSyncs || s.disk != harness.DiskFault{} }

// awaitRequest handles the traced threads until the next request.
func (s *server) awaitRequest(ctx context.Context) (Request, bool) {
	timer := time.NewTimer(0)
	defer timer.Stop()

	for {
		busy := s.handleThreadEvents()
		if pause := s.tick(time.Now()); busy {
			timer.Reset(0)
		} else {
			timer.Reset(pause)
		}
		select {
		case q := <-s.requests:
			return q, true
		case <-ctx.Done():
			return Request{}, false
		case <-s.stops:
		case <-timer.C:
		}
	}
}

// tick does what is due, and returns the time until the next call.
func (s *server) tick(now time.Time) time.Duration {
	next := s.advanceWatch(now)
	for _, t := range s.threads {
		if wait := t.delayedUntil.Sub(now); wait > 0 {
			next = min(next, wait)
		} else if !t.delayedUntil.IsZero() && !s.holdsSyncs {
			t.delayedUntil = time.Time{}
			s.resume(t, 0)
		}
	}
	return next
}

func (s *server) handleRequest(q Request) (r Reply) {
	var err error
	switch q.Op {
	case InjectDiskFault:
		s.dir, s.disk, s.full = q.Dir, q.Disk, fullDisk{}
		if err = s.attach(q.rootPID()); err != nil {
			s.disk = harness.DiskFault{}
		}
	case Heal:
		r.Hits, s.hits, s.disk = s.hits, 0, harness.DiskFault{}
	case HoldSyncs:
		s.dir, err = q.Dir, s.attach(q.rootPID())
		s.holdsSyncs = err == nil
	case ReleaseSyncs:
		s.holdsSyncs = false
	case HoldAtPoint:
		s.endWatch()
		if err = s.startWatch(q); err != nil {
			s.endWatch()
		}
	case Release:
		s.endWatch()
	case Poll:
	default:
		err = fmt.Errorf("no operation %q", q.Op)
	}

	if r.Hits += s.hits; s.watch != nil {
		r.PointStatus = s.watch.PointStatus
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}
