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
	"cartwheel/internal/fault/procfs"
	"cartwheel/internal/fault/requests"
)

// Serve answers each [Request] on in with a [Reply] on out. It ends all faults and returns when in
// is closed or ctx ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &server{
		requests: requests.Read[Request](ctx, in, cancel), stops: make(chan os.Signal, 1),
		replies: json.NewEncoder(out), rand: rand.New(rand.NewPCG(1, 2)),
	}
	signal.Notify(s.stops, unix.SIGCHLD)
	defer signal.Stop(s.stops)
	for {
		select {
		case q := <-s.requests:
			var last Reply // sent once the thread has exited, and so has detached everything
			err := procfs.OnOwnThread(func() (err error) {
				last, err = s.trace(ctx, q)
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

	rand    *rand.Rand      // seeded by each aim
	threads map[int]*thread // by id
	dir     string
	disk    harness.DiskFault
	full    fullDisk
	holding bool // see HoldSyncs
	hits    uint64
	aim     *aim     // nil if there is none
	symbols *symbols // of the last program, which are slow to read
}

// trace serves requests, beginning with q, until no fault is left. It returns the last reply.
func (s *server) trace(ctx context.Context, q Request) (Reply, error) {
	s.threads = map[int]*thread{}
	defer s.detachAll()
	defer s.release()
	for {
		reply := s.answer(q)
		if s.aim == nil && !s.disturbs() {
			return reply, nil
		}
		if err := s.replies.Encode(reply); err != nil {
			return reply, err
		}
		var ok bool
		if q, ok = s.await(ctx); !ok {
			return reply, nil
		}
	}
}

func (s *server) disturbs() bool { return s.holding || s.disk != harness.DiskFault{} }

// await handles the traced threads until the next request.
func (s *server) await(ctx context.Context) (Request, bool) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		busy := s.reap()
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
	next := s.steer(now)
	for _, t := range s.threads {
		if wait := t.delayed.Sub(now); wait > 0 {
			next = min(next, wait)
		} else if !t.delayed.IsZero() && !s.holding {
			t.delayed = time.Time{}
			s.resume(t, 0)
		}
	}
	return next
}

func (s *server) answer(q Request) (r Reply) {
	var err error
	switch q.Op {
	case Disturb:
		s.dir, s.disk, s.full = q.Dir, q.Disk, fullDisk{}
		if err = s.attach(q.root()); err != nil {
			s.disk = harness.DiskFault{}
		}
	case Heal:
		r.Hits, s.hits, s.disk = s.hits, 0, harness.DiskFault{}
	case HoldSyncs:
		s.dir, err = q.Dir, s.attach(q.root())
		s.holding = err == nil
	case ReleaseSyncs:
		s.holding = false
	case Aim:
		s.release()
		if err = s.takeAim(q); err != nil {
			s.release()
		}
	case Release:
		s.release()
	case Look:
	default:
		err = fmt.Errorf("no operation %q", q.Op)
	}
	if r.Hits += s.hits; s.aim != nil {
		r.Sighting = s.aim.Sighting
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}
