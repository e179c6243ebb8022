package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A fakeCluster is a fake cluster with one partition. It logs each call and replies with answer.
type fakeCluster struct {
	mu      sync.Mutex
	list    []string // preference list, the first three are owners
	calls   []string
	fetched int
	answer  func(node string, args any) error
	hold    func(ctx context.Context, node string)
}

func (f *fakeCluster) conn(node string) *fakeConn {
	return &fakeConn{f: func(ctx context.Context, args, reply any) error {
		if f.hold != nil {
			f.hold(ctx, node)
		}
		f.mu.Lock()
		defer f.mu.Unlock()

		out, isRing := reply.(*storepb.RingReply)
		what := map[bool]string{true: "ring"}[isRing]
		switch args.(type) {
		case *storepb.GetRequest:
			what = "get"
		case *storepb.PutRequest:
			what = "put"
		}

		if !isRing {
			f.calls = append(f.calls, node+" "+what)
		}
		if err := f.answer(node, args); err != nil {
			return err
		}

		if isRing {
			f.fetched++
			out.Replicas = 3
			for _, n := range f.list {
				out.Members = append(out.Members, &storepb.Member{Id: n, Address: n + ":1"})
			}
			out.Partitions = []*storepb.PreferenceList{{Nodes: f.list}}
		}
		return nil
	}}
}

// takeCalls returns the log of calls and clears it.
func (f *fakeCluster) takeCalls() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := strings.Join(f.calls, ", ")
	f.calls = nil
	return out
}

// withRoutingClient runs f with a ClientDriven client whose seed address is not a member.
func withRoutingClient(t *testing.T, f func(fc *fakeCluster, c *Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		fc := &fakeCluster{list: []string{"a", "b", "c", "d"}, answer: func(string, any) error { return nil }}
		conns := map[string]*fakeConn{}
		c := New(fc.conn("seed"), Options{
			Routing: ClientDriven,
			Connect: func(m store.Member) (grpc.ClientConnInterface, error) {
				if conns[m.Address] == nil {
					conns[m.Address] = fc.conn(string(m.ID))
				}
				return conns[m.Address], nil
			},
		})
		defer func() {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		}()
		synctest.Wait()
		f(fc, c)
	})
}

func (f *fakeCluster) checkRequest(t *testing.T, c *Client, want string, outcome store.Outcome) {
	t.Helper()
	op, _, _ := strings.Cut(strings.TrimPrefix(want, "get "), " ")
	var err error
	if strings.Contains(want, "get") {
		_, err = c.Get(context.Background(), "k", store.ReadOptions{})
	} else {
		_, err = c.Put(context.Background(), "k", nil, nil, store.WriteOptions{})
	}
	if got := f.takeCalls(); got != want || Outcome(err) != outcome {
		t.Errorf("%s: asked %q, want %q; %v is %v, want %v", op, got, want, err, Outcome(err), outcome)
	}
}

func TestClientAsksThePreferenceListItself(t *testing.T) {
	withRoutingClient(t, func(f *fakeCluster, c *Client) {
		f.checkRequest(t, c, "a get", store.OutcomeOK)
		f.checkRequest(t, c, "a put", store.OutcomeOK)
		past := version.Token{Hint: "c"}.Encode("k")
		if _, err := c.Put(context.Background(), "k", nil, past, store.WriteOptions{}); err != nil ||
			f.takeCalls() != "c put" {
			t.Errorf("the owner that answered the read fastest was passed over: %v", err)
		}
		if _, err := c.Put(context.Background(), "k", nil, []byte("junk"), store.WriteOptions{}); err != nil ||
			f.takeCalls() != "a put" {
			t.Errorf("the client must leave an invalid context to the server: %v", err)
		}
		if s := c.Stats(); s.Direct != 4 || s.Redirects != 0 || s.Refreshes != 1 {
			t.Errorf("counted %+v, want 4 direct requests, no redirect and 1 refresh", s)
		}
	})
}

// The table lists the errors after which a get or a put may be sent to the next node.
func TestFailoverOnlyIfTheRequestWasNotServed(t *testing.T) {
	broken := status.Error(codes.Unavailable, "reset")
	unsent := statusError(t, codes.Unavailable, "NOT_SENT", "true")
	for _, c := range []struct {
		name      string
		err       error
		get, put  string
		unwritten store.Outcome
	}{
		{"not reached", unsent, "a get, b get", "a put, b put", store.OutcomeOK},
		{"connection broke", broken, "a get, b get", "a put", store.OutcomeUnknown},
		{
			"closed", statusError(t, codes.Unavailable, "CLOSED", "true"), "a get, b get",
			"a put, b put",
			store.OutcomeOK,
		},
		{
			"overloaded", statusError(t, codes.ResourceExhausted, "OVERLOADED", "true"),
			"a get, b get",
			"a put, b put", store.OutcomeOK,
		},
		{
			"not the owner", statusError(t, codes.FailedPrecondition, "NOT_OWNER", "true"),
			"a get, b get",
			"a put, b put", store.OutcomeOK,
		},
		{
			"wrong ring, not definite",
			statusError(t, codes.FailedPrecondition, "WRONG_RING", "false"),
			"a get", "a put", store.OutcomeUnknown,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			for want, outcome := range map[string]store.Outcome{
				c.get: store.OutcomeOK,
				c.put: c.unwritten,
			} {
				withRoutingClient(t, func(f *fakeCluster, cl *Client) {
					f.answer = func(node string, args any) error {
						if _, ring := args.(*storepb.RingRequest); node == "a" && !ring {
							return c.err
						}
						return nil
					}
					if want == "a get" { // a read that fails is definite
						outcome = store.OutcomeNotWritten
					}
					f.checkRequest(t, cl, want, outcome)
				})
			}
		})
	}
}

// After a missed quorum the client tries exactly one more node, because the first may be
// partitioned from the others.
func TestMissedQuorumIsRetriedOnOneMoreNode(t *testing.T) {
	for _, c := range []struct {
		name     string
		sent     int
		lonely   string // nodes that miss the quorum
		get, put string
		getEnds  store.Outcome
		putEnds  store.Outcome
	}{
		{"one is cut off", 0, "a", "a get, b get", "a put, b put", store.OutcomeOK, store.OutcomeOK},
		{"all are", 0, "abcd", "a get, b get", "a put, b put", store.OutcomeNotWritten, store.OutcomeNotWritten},
		{"some may have it", 2, "a", "a get, b get", "a put", store.OutcomeOK, store.OutcomeUnknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			missed, err := status.New(codes.Unavailable, "no").WithDetails(&errdetails.ErrorInfo{
				Reason: "NO_QUORUM", Domain: "cartwheel",
				Metadata: map[string]string{"definite": fmt.Sprint(c.sent == 0)},
			}, &storepb.QuorumFailure{Op: "put", Need: 2, Sent: uint32(c.sent)})
			if err != nil {
				t.Fatal(err)
			}
			withRoutingClient(t, func(f *fakeCluster, cl *Client) {
				f.answer = func(node string, args any) error {
					if _, ring := args.(*storepb.RingRequest); !ring && strings.Contains(c.lonely, node) {
						return missed.Err()
					}
					return nil
				}
				f.checkRequest(t, cl, c.get, c.getEnds)
				f.checkRequest(t, cl, c.put, c.putEnds)
			})
		})
	}
}

// When a node reports a layout change, the client fetches the layout before it retries.
func TestNewLayoutIsFetchedAtOnce(t *testing.T) {
	moved := statusError(t, codes.FailedPrecondition, "WRONG_RING", "true")
	withRoutingClient(t, func(f *fakeCluster, c *Client) {
		f.list = []string{"e", "f", "c", "a"}
		f.answer = func(node string, args any) error {
			if _, ring := args.(*storepb.RingRequest); !ring && !slices.Contains(f.list[:3], node) {
				return moved
			}
			return nil
		}
		f.checkRequest(t, c, "a put, e put", store.OutcomeOK)
		f.checkRequest(t, c, "e put", store.OutcomeOK)
		if f.fetched != 2 {
			t.Errorf("fetched %d layouts, want 2", f.fetched)
		}
	})
}

func TestLayoutIsFetchedOnASchedule(t *testing.T) {
	withRoutingClient(t, func(f *fakeCluster, c *Client) {
		time.Sleep(9500 * time.Millisecond)
		f.list = []string{"e", "f", "c"}
		f.checkRequest(t, c, "a get", store.OutcomeOK)
		time.Sleep(time.Second)
		synctest.Wait()
		f.checkRequest(t, c, "e get", store.OutcomeOK)
	})
}

// A node that does not answer is asked last, until it answers again.
func TestSilentNodeIsAskedLastUntilItIsBack(t *testing.T) {
	unsent := statusError(t, codes.Unavailable, "NOT_SENT", "true")
	withRoutingClient(t, func(f *fakeCluster, c *Client) {
		down := true
		f.answer = func(node string, _ any) error {
			if down && node == "a" {
				return unsent
			}
			return nil
		}
		f.checkRequest(t, c, "a put, b put", store.OutcomeOK)
		time.Sleep(1500 * time.Millisecond)
		f.checkRequest(t, c, "b put", store.OutcomeOK)
		f.mu.Lock()
		down = false
		f.mu.Unlock()
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait()
		f.checkRequest(t, c, "a put", store.OutcomeOK)
	})
}

// Close can race with the wake-up that follows an unanswered call. No layout may be fetched,
// whichever the router sees first.
func TestClientThatIsClosedFetchesNoLayout(t *testing.T) {
	for range 50 { // without the pause, about half of the iterations fetched one
		var asked *fakeCluster
		fetched := 0
		withRoutingClient(t, func(f *fakeCluster, c *Client) {
			asked, fetched = f, f.fetched
			c.router.recordReachability("a", false)
		})
		if asked.fetched != fetched {
			t.Fatalf("a layout was fetched by a client that was closed")
		}
	}
}

func TestWithoutALayoutTheServersRoute(t *testing.T) {
	none := errors.New("none")
	synctest.Test(t, func(t *testing.T) {
		f := &fakeCluster{answer: func(_ string, args any) error {
			if _, ring := args.(*storepb.RingRequest); ring {
				return none
			}
			return nil
		}}
		c := New(f.conn("seed"), Options{Routing: ClientDriven})
		defer c.Close()
		f.checkRequest(t, c, "seed put", store.OutcomeOK)
		f.checkRequest(t, c, "seed get", store.OutcomeOK)
	})
}

func TestOrderOfAPreferenceList(t *testing.T) {
	list := []store.NodeID{"a", "b", "c", "d"}
	for _, c := range []struct {
		hint     store.NodeID
		suspects []store.NodeID
		want     string
	}{
		{"", nil, "[a b c d]"},
		{"c", nil, "[c a b d]"},
		{"d", nil, "[a b c d]"}, // the hint is not an owner
		{"", []store.NodeID{"a", "b"}, "[c d a b]"},
		{"b", []store.NodeID{"a", "b"}, "[c d b a]"},
		// All are suspects, so the order stays.
		{"x", []store.NodeID{"a", "b", "c", "d"}, "[a b c d]"},
	} {
		if got := fmt.Sprint(orderCandidates(list, 3, c.hint, c.suspects)); got != c.want {
			t.Errorf("hint %q, suspects %v: got %s, want %s", c.hint, c.suspects, got, c.want)
		}
	}
}
