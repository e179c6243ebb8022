package transport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/rpc"
)

// A Purpose says what a call wants of a node.
type Purpose int

// The purposes of calls.
const (
	ToCoordinate Purpose = iota // a request of a client, which another node may have forwarded
	ToReplicate                 // another node reads or writes records
	ToPing
	ToGossip
)

// handleCoordinatorCall runs a handler that coordinates a request, which may come from a client or
// from another node. While the node is being drained it refuses; the caller then asks another node.
func handleCoordinatorCall[Reply any](
	ctx context.Context, s *Server, op string, f func(context.Context) (*Reply, error),
) (*Reply, error) {
	// Count before the check of draining. If the count is 0 after draining has begun, it stays 0.
	s.drainableCalls.Add(1)
	defer s.drainableCalls.Add(-1)
	return runLoggedWithRequestID(ctx, s, op, func(ctx context.Context) (*Reply, error) {
		if op == opForward {
			if err := s.checkCaller(ctx, op); err != nil {
				return nil, err
			}
		}
		if err := s.CheckServes(ctx, ToCoordinate); err != nil {
			return nil, fmt.Errorf("%v; see 'cartwheelctl status': %w", err, store.ErrDown) // clients try another node
		}
		if s.draining.Load() {
			return nil, fmt.Errorf("node %s coordinates no new requests: %w", s.Self, store.ErrDraining)
		}
		return f(ctx)
	})
}

// The calls of the service Peer whose purpose is not, or not only, ToReplicate.
const (
	opForward = "forward"
	opPing    = "ping"
	opGossip  = "gossip"
)

// handlePeerCall runs the handler of a call from another node.
func handlePeerCall[Reply any](
	ctx context.Context, s *Server, op string, f func(context.Context) (*Reply, error),
) (*Reply, error) {
	return runLoggedWithRequestID(ctx, s, op, func(ctx context.Context) (*Reply, error) {
		if err := s.checkCaller(ctx, op); err != nil {
			return nil, err
		}
		return f(ctx)
	})
}

func (s *Server) checkCaller(ctx context.Context, op string) error {
	if err := s.Protocol.checkCompatible(ctx, s.Self); err != nil {
		s.incompatibleCalls.Add(1)
		return err
	}

	purpose := ToReplicate
	switch op {
	case opPing:
		purpose = ToPing
	case opGossip:
		purpose = ToGossip
	}
	if err := s.CheckServes(ctx, purpose); err != nil {
		return err
	}
	return checkTarget(ctx, s.Self, s.Placement.Now().Cluster())
}

// IncompatibleCalls returns how many calls were refused because of the caller's protocol versions.
func (s *Server) IncompatibleCalls() uint64 { return s.incompatibleCalls.Load() }

// runLoggedWithRequestID runs a handler with the request's id in its context, and logs slow and
// failed calls. It assigns an id to a client request that has none.
func runLoggedWithRequestID[Reply any](
	ctx context.Context, s *Server, op string, f func(context.Context) (*Reply, error),
) (*Reply, error) {
	id := incomingRequestID(ctx)
	if id == "" && slices.Contains([]string{"get", "put", "delete", "list"}, op) {
		id = generateRequestID(s.Self, s.generatedIDs.Add(1))
	}
	if store.RequestOf(ctx) == "" {
		ctx = store.WithRequest(ctx, id)
	}
	if err := s.beginCall(); err != nil {
		return nil, rpc.Encode(err, id)
	}
	defer s.handlers.Done()

	began := s.Now()
	reply, err := f(ctx)
	err = rpc.Encode(err, id)
	s.logSlowOrFailedCall(op, id, s.Now()-began, err)
	return reply, err
}

// logLinesPerSecondMax limits how many calls are logged per second. The next log line says how many
// were skipped.
const logLinesPerSecondMax = 10

// A logLimiter counts the log lines of the current second.
type logLimiter struct {
	mu      sync.Mutex
	second  int64
	logged  int
	skipped int
}

// allow reports whether to log now, and how many lines were left out before.
func (n *logLimiter) allow(now time.Duration) (ok bool, skipped int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if second := int64(now / time.Second); second != n.second {
		n.second, n.logged = second, 0
	}
	if n.logged == logLinesPerSecondMax {
		n.skipped++
		return false, 0
	}
	n.logged++
	skipped, n.skipped = n.skipped, 0
	return true, skipped
}

// logSlowOrFailedCall logs a call that was slow, or that failed for a reason other than the
// caller's mistake.
func (s *Server) logSlowOrFailedCall(op, id string, took time.Duration, err error) {
	failed := false
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted, codes.Internal, codes.Unknown:
		failed = !errors.Is(rpc.Decode(err), store.ErrDraining)
	}
	if !failed && took < s.SlowAfter {
		return
	}

	ok, skipped := s.logLimit.allow(s.Now())
	if !ok {
		return
	}

	text := "call was slow"
	if failed {
		text = "call failed"
	}
	s.Logger.Info(text, "component", "transport", "op", op,
		"request_id", id, "took", took, "err", err, "not_logged", skipped)
}

// Drain makes the server refuse new requests of clients, or ends that. It still serves as a
// replica. Drain returns how many requests are still being coordinated. If that is 0 while
// draining, it stays 0.
func (s *Server) Drain(draining bool) (inFlight int) {
	s.draining.Store(draining)
	return int(s.drainableCalls.Load())
}

// Draining reports whether the server refuses new requests of clients.
func (s *Server) Draining() bool { return s.draining.Load() }
