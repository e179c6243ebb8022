package model

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A mood is how a node of a front answers.
type mood string

const (
	serves   mood = ""
	down     mood = "down"   // so nothing is sent
	silent   mood = "silent" // it may have served the request
	refuses  mood = "refuses"
	moved    mood = "no owner"
	alone    mood = "without a quorum"
	rejected mood = "finds the request wrong"
)

// A front plays the nodes that a client routes to. It needs no store.
type front struct {
	mu      sync.Mutex     // guards the rest; never held during a wait
	list    []store.NodeID // the preference list of all keys
	known   []store.NodeID // the last one that the client has fetched
	moods   map[store.NodeID]mood
	refusal error
	takes   []time.Duration       // how long the next requests take
	quiet   map[store.NodeID]bool // they did not answer the client's last call
	asked   []store.NodeID        // for the current request
	at      []time.Time           // when
	ids     map[string]bool       // of all requests
	fetches uint64                // of layouts from the client's own address
}

// A post is the connection to one of them, or without a name that to the client's own address.
type post struct {
	grpc.ClientConnInterface
	*front
	id store.NodeID
}

func (p post) Invoke(ctx context.Context, _ string, _, answer any, _ ...grpc.CallOption) error {
	takes, err := p.serve(store.RequestOf(ctx), answer)
	if takes == 0 {
		return err
	}
	select {
	case <-time.After(takes):
		return err
	case <-ctx.Done():
		return rpc.Encode(ctx.Err(), "")
	}
}

func (p post) serve(request string, answer any) (takes time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.moods[p.id]
	ring, fetches := answer.(*storepb.RingReply)
	if !fetches {
		p.asked, p.at = append(p.asked, p.id), append(p.at, time.Now())
		p.ids[request] = true
	}
	switch p.quiet[p.id] = m == down || m == silent; {
	case m == down:
		return 0, rpc.NotSent(errLost)
	case m == silent:
		return 0, errLost
	case fetches:
		p.describe(ring)
		return 0, nil
	case len(p.takes) > 0:
		takes, p.takes = p.takes[0], p.takes[1:]
	}
	return takes, rpc.Encode(map[mood]error{
		refuses: p.refusal, moved: store.ErrNotOwner, rejected: store.ErrInvalid,
		alone: &store.QuorumError{Need: 2},
	}[m], "")
}

func (p post) describe(ring *storepb.RingReply) {
	ring.Replicas, ring.Partitions = owners, []*storepb.PreferenceList{{}}
	for _, n := range p.list {
		ring.Members = append(ring.Members, &storepb.Member{Id: string(n)})
		ring.Partitions[0].Nodes = append(ring.Partitions[0].Nodes, string(n))
	}
	if p.id == "" {
		p.known = p.list
		p.fetches++
	}
}

// locked calls a function while no call is served.
func (f *front) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}
