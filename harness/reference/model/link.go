package model

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A linkFault is a fault that the link injects into one attempt of a write.
type linkFault string

const (
	lostRequest linkFault = "request lost"
	lostAnswer  linkFault = "answer lost"
	overloaded  linkFault = "node overloaded"
)

// A writeTrace records one client write with all its attempts.
type writeTrace struct {
	faults []linkFault // faults to inject into the first attempts
	before func()      // optional; called before the first attempt
	// optional stale response to the write's reads, as from lagging replicas
	staleReply *storepb.GetReply

	began        time.Time
	initialDelay time.Duration // delay before its first call; negative until that call
	sent         []store.Write
	stored       []store.WriteID    // distinct write ids that were stored
	answers      []observedResponse // only the contexts are set
}

// A faultyLink is an episode's connection. It records requests and injects faults.
type faultyLink struct {
	grpc.ClientConnInterface

	mu              sync.Mutex // guards the fields below and all trips
	traces          map[store.Key]*writeTrace
	lastReadOptions store.ReadOptions // options of the last get
	lastGetReply    *storepb.GetReply // response to the last get
	pageKeysMax     uint32            // caps the page size, as a node may; 0: no limit
	fakeNotFound    bool              // answer all gets with "not found", without a node
	failed          error
}

// traceWrites starts a new trace that records the next writes of a key.
func (l *faultyLink) traceWrites(key store.Key, faults ...linkFault) *writeTrace {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.traces == nil {
		l.traces = map[store.Key]*writeTrace{}
	}
	l.traces[key] = &writeTrace{faults: faults, began: time.Now(), initialDelay: -1}
	return l.traces[key]
}

// unexpectedError returns a call's error that was neither injected by the link nor the refusal of
// an invalid request, or nil.
func (l *faultyLink) unexpectedError() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

// recordUnexpectedError records a disturbance. Of several, it keeps the same one regardless of
// their order.
func (l *faultyLink) recordUnexpectedError(err error) {
	if l.failed == nil || err.Error() < l.failed.Error() {
		l.failed = err
	}
}

// clearUnexpectedError clears the disturbance, for an episode whose calls are independent.
func (l *faultyLink) clearUnexpectedError() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed = nil
}

var (
	errLost = status.Error(codes.Unavailable, "lost on purpose")
	// The write then has two versions, and a context may cover only one of them.
	errWriteStoredTwice = errors.New("the coordinator of a repeated write did not have the first attempt")
)

func (l *faultyLink) Invoke(ctx context.Context, method string, request, answer any, o ...grpc.CallOption) error {
	if stale := l.staleReplyFor(request); stale != nil {
		proto.Merge(answer.(proto.Message), stale)
		return nil
	}

	t, m, before := l.recordAndPickFault(request)
	if before != nil {
		before()
	}

	switch m {
	case lostRequest:
		return errLost
	case overloaded:
		return rpc.Encode(store.ErrOverloaded, "")
	}

	err := l.ClientConnInterface.Invoke(ctx, method, request, answer, o...)
	l.mu.Lock()
	defer l.mu.Unlock()

	if cause := rpc.Decode(err); err != nil {
		if !isInvalidRequestError(cause) {
			l.recordUnexpectedError(cause)
		}
		return err
	}
	if got, ok := answer.(*storepb.GetReply); ok {
		l.lastGetReply = got
	}

	if t != nil {
		w, got := t.sent[len(t.sent)-1], store.Context(answer.(*storepb.PutReply).GetContext())
		if !slices.Contains(t.stored, w.WriteID) {
			t.stored = append(t.stored, w.WriteID)
		} else if !contextCoversAll(w.Key, got, t.answers) {
			l.recordUnexpectedError(errWriteStoredTwice)
		}
		t.answers = append(t.answers, observedResponse{context: got})
	}

	if m == lostAnswer {
		return errLost
	}
	return nil
}

func (l *faultyLink) staleReplyFor(request any) *storepb.GetReply {
	l.mu.Lock()
	defer l.mu.Unlock()

	q, ok := request.(*storepb.GetRequest)
	t := l.traces[store.Key(q.GetKey())]
	if t != nil && t.initialDelay < 0 {
		t.initialDelay = time.Since(t.began)
	}

	switch {
	case ok && l.fakeNotFound:
		return &storepb.GetReply{}
	case ok && t != nil:
		return t.staleReply
	}
	return nil
}

// recordAndPickFault records a request. For a write it returns the trace, the fault to inject and
// the hook to call first.
func (l *faultyLink) recordAndPickFault(request any) (t *writeTrace, m linkFault, before func()) {
	l.mu.Lock()
	defer l.mu.Unlock()

	var w store.Write
	switch q := request.(type) { // ignore decoding errors, which the node reports
	case *storepb.GetRequest:
		l.lastReadOptions = rpc.ReadOptionsOf(q.GetOptions())
	case *storepb.ListRequest:
		if l.pageKeysMax > 0 {
			q.Limit = min(q.GetLimit(), l.pageKeysMax)
		}
	case *storepb.PutRequest:
		w, _ = rpc.PutOf(q)
	case *storepb.DeleteRequest:
		w, _ = rpc.DeleteOf(q)
	}

	if t = l.traces[w.Key]; t == nil {
		return nil, "", nil
	}
	if len(t.sent) < len(t.faults) {
		m = t.faults[len(t.sent)]
	}
	if t.initialDelay < 0 {
		t.initialDelay = 0
	}
	if t.sent = append(t.sent, w); len(t.sent) == 1 {
		before = t.before
	}
	return t, m, before
}

// isInvalidRequestError reports whether an error says that the request is wrong.
func isInvalidRequestError(err error) bool {
	return slices.ContainsFunc([]error{
		store.ErrInvalid, store.ErrBadContext, store.ErrTooLarge, store.ErrSiblings,
	}, func(sentinel error) bool { return errors.Is(err, sentinel) })
}

// drawLinkFaults draws the faults for a write with the given maximum number of attempts. They may
// affect every attempt.
func (e *episode) drawLinkFaults(attempts int) (all []linkFault) {
	if e.oneIn(8) {
		return slices.Repeat([]linkFault{lostAnswer}, attempts)
	}
	if e.oneIn(4) {
		for range 1 + e.IntN(attempts) {
			all = append(all, pick(e.randomSource, lostRequest, lostAnswer, lostAnswer, overloaded))
		}
	}
	return all
}

// checkWriteOutcome checks the outcome of a write against its trace. attempts is the number of
// tries that the call makes unless a node refuses it.
func (e *episode) checkWriteOutcome(ctx context.Context, t *writeTrace, attempts int, err error) error {
	if err != nil && len(t.sent) == 0 && !client.Definite(err) {
		return e.expect(false, "It was not sent, and may still take effect.")
	}
	if err := e.linkOrContextError(ctx); err != nil {
		return err
	}

	var failed *client.Error
	switch {
	case e.Virtual && t.initialDelay > 0:
		return e.expect(false, "It waited for %v before it read.", t.initialDelay)
	case len(t.stored) > 1:
		return e.expect(false, "It took effect %d times.", len(t.stored))
	case len(t.sent) > attempts:
		return e.expect(false, "It was sent %d times, and %d are allowed.", len(t.sent), attempts)
	case err == nil:
		return e.expect(len(t.sent) == 0 || len(t.sent) > len(t.faults), "No node has acknowledged it.")
	case len(t.sent) == 0, len(t.sent) > len(t.faults),
		len(t.sent) < attempts && !slices.Contains(t.faults, overloaded):
		return e.expectError(err, nil)
	case !errors.As(err, &failed) || failed.WriteID != t.sent[len(t.sent)-1].WriteID:
		return e.expect(false, "Its error does not name the write.")
	}

	never := !slices.ContainsFunc(t.faults[:len(t.sent)], func(m linkFault) bool { return m != overloaded })
	return e.expect(client.Definite(err) == never, "Its outcome is not %v.", client.Outcome(err))
}

func (t *writeTrace) String() string {
	if len(t.faults) == 0 {
		return ""
	}
	return fmt.Sprintf(" with %q", t.faults[:min(len(t.faults), len(t.sent))])
}
