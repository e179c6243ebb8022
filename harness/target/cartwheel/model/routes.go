package model

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/version"
)

const (
	owners       = 3
	refreshEvery = 97 * time.Millisecond
	settles      = 3007 * time.Microsecond // a client reacts within it; odd, so never at its end
)

// A journey is an episode of a client that routes its requests itself.
type journey struct {
	*episode
	*front
	stats client.Stats // what the client must count
}

func (e *episode) routes(ctx context.Context) error {
	after := pick(e.dice, 0, 0, 0, client.HedgeP95, client.HedgeP95, slowRead/2)
	j := e.journey(client.Options{RefreshInterval: refreshEvery, HedgeAfter: after})
	if after != 0 {
		return cmp.Or(j.hedges(ctx, after), j.counted())
	}
	return j.requests(ctx)
}

// journey returns when a client with these options has had the time to fetch a layout.
func (e *episode) journey(o client.Options) *journey {
	j := &journey{episode: e, front: &front{}}
	j.quiet, j.ids = map[store.NodeID]bool{}, map[string]bool{}
	j.shuffle()
	o.Routing = client.ClientDriven
	o.Connect = func(m store.Member) (grpc.ClientConnInterface, error) {
		return post{front: j.front, id: m.ID}, nil
	}
	e.kv = e.connect(post{front: j.front}, o)
	time.Sleep(settles)
	return j
}

func (j *journey) requests(ctx context.Context) error {
	if err := j.expect(j.kv.Stats().Refreshes > 0, "It has not fetched a layout."); err != nil {
		return err
	}
	const requests = 16
	for range requests {
		if err := cmp.Or(j.request(ctx), j.counted(), j.wait()); err != nil {
			return err
		}
	}
	return j.expect(len(j.ids) == requests, "Its %d requests had %d ids.", requests, len(j.ids))
}

func (j *journey) shuffle() {
	list := []store.NodeID{"a", "b", "c", "d", "e"}
	j.Shuffle(len(list), func(a, b int) { list[a], list[b] = list[b], list[a] })
	j.list = list
	j.note(nil, "The preference list is %s.", list)
}

// request makes one while some nodes do not serve.
func (j *journey) request(ctx context.Context) (err error) {
	read, fastest := j.oneIn(2), store.NodeID("")
	var want []store.NodeID
	var served bool
	j.locked(func() {
		if j.oneIn(4) {
			j.shuffle()
		}
		j.moods, j.asked = map[store.NodeID]mood{}, nil
		j.refusal = pick(j.dice, store.ErrDraining, store.ErrOverloaded, store.ErrClosed,
			store.ErrReadOnly)
		for _, n := range j.known[:j.IntN(len(j.known)+1)] {
			j.moods[n] = pick(j.dice, down, down, silent, refuses, moved, alone, alone, rejected)
		}
		if !read {
			fastest = pick(j.dice, j.known...)
		}
		want, served = j.way(read, fastest)
	})
	call := "Get"
	if read {
		_, err = j.kv.Get(ctx, "k", store.ReadOptions{})
	} else {
		call = fmt.Sprintf("Put, after %s answered fastest", fastest)
		_, err = j.kv.Put(ctx, "k", nil, version.Token{Hint: fastest}.Encode("k"),
			store.WriteOptions{})
	}
	j.note(err, "%s, among %q", call, j.moods)
	j.stats.Direct += uint64(len(want))
	j.stats.Redirects += uint64(len(want) - 1)
	unknown := !read && j.moods[want[len(want)-1]] == silent
	return cmp.Or(ctx.Err(),
		j.expect(slices.Equal(j.asked, want), "It asked %s, and had to ask %s.", j.asked, want),
		j.expect(served == (err == nil), "Its error is %v.", err),
		j.expect(err == nil || client.Definite(err) != unknown, "Its outcome is not %v.",
			client.Outcome(err)))
}

// way returns whom a request must ask: the fastest owner first, and last those that did not answer.
// It goes on while that cannot write twice, and after a missed quorum only once.
func (j *journey) way(read bool, fastest store.NodeID) (way []store.NodeID, served bool) {
	list, lonely := j.known, false
	for {
		var first, last []store.NodeID
		for i, n := range list {
			switch {
			case slices.Contains(way, n):
			case j.quiet[n] && n == fastest && i < owners:
				last = slices.Insert(last, 0, n)
			case j.quiet[n]:
				last = append(last, n)
			case n == fastest && i < owners:
				first = slices.Insert(first, 0, n)
			default:
				first = append(first, n)
			}
		}
		if first = append(first, last...); len(first) == 0 {
			return way, false
		}
		way = append(way, first[0])
		switch m := j.moods[first[0]]; {
		case m == serves, m == rejected, m == silent && !read, m == alone && lonely:
			return way, m == serves
		case m == alone:
			lonely = true
		case m == moved:
			list = j.list
		}
	}
}

// wait lets time pass, in which a client must fetch the layout and probe who did not answer.
func (j *journey) wait() (err error) {
	time.Sleep(settles)
	if !j.oneIn(5) {
		return nil
	}
	j.locked(func() { j.moods = nil })
	time.Sleep(2 * refreshEvery)
	j.note(nil, "All nodes serve for two intervals of refresh.")
	j.locked(func() {
		err = cmp.Or(j.expect(slices.Equal(j.known, j.list), "It has not fetched the layout."),
			j.expect(!slices.ContainsFunc(j.list, func(n store.NodeID) bool { return j.quiet[n] }),
				"It has not probed those that did not answer."))
	})
	return err
}

func (j *journey) counted() error {
	time.Sleep(settles)
	j.locked(func() { j.stats.Refreshes = j.fetches })
	got := j.kv.Stats()
	return j.expect(got == j.stats, "It counts %s, and there were %s.", set(got), set(j.stats))
}
