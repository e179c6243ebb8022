package skew

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/clock"
)

func TestMajorityDecidesTheTime(t *testing.T) {
	const unknown = -1
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	for _, c := range []struct {
		name                   string
		majority               int
		own                    int64
		peers                  []int64
		agreed, passed, median int64
	}{
		{"alone", 1, 50, nil, 50, 50, 50},
		{"within the tolerance", 2, 50, []int64{49, 49}, 50, 49, 49},
		{"own is ahead", 2, 90, []int64{50, 51}, 51, 51, 51},
		{"own is behind", 2, 10, []int64{50, 51}, 50, 50, 50},
		{"a peer is ahead", 2, 50, []int64{50, 90}, 50, 50, 50},
		{"a peer is behind", 2, 50, []int64{10, 50}, 50, 50, 50},
		{"one against one", 2, 90, []int64{50}, 90, 50, 50},
		{"two of five are ahead", 3, 90, []int64{50, 50, 50, 90}, 50, 50, 50},
		{"two of five are known", 3, 90, []int64{90}, 90, unknown, 90},
	} {
		v := clockVotes{majority: c.majority}
		for _, p := range c.peers {
			v.peerOrigins = append(v.peerOrigins, at(p))
		}
		passed, ok := v.reachedByMajority(at(c.own))
		if !ok {
			passed = at(unknown)
		}
		agreed, _ := v.agreed(at(c.own))
		got := [3]int64{agreed.Unix(), passed.Unix(), v.median(at(c.own)).Unix()}
		if want := [3]int64{c.agreed, c.passed, c.median}; got != want {
			t.Errorf("%s: agreed, passed and median are %v, want %v", c.name, got, want)
		}
	}
}

func TestBoundsCoverAllKnownClocksWithoutAMajority(t *testing.T) {
	votes := func(majority int, seconds []int64) clockVotes {
		v := clockVotes{majority: majority}
		for _, s := range seconds {
			v.peerOrigins = append(v.peerOrigins, time.Unix(s, 0))
		}
		return v
	}

	for _, c := range []struct {
		name         string
		majority     int
		own          int64
		recent, last []int64
		want         [2]int64
	}{
		{"no peer is known", 2, 50, nil, nil, [2]int64{50, 50}},
		{"the only peer agrees", 2, 50, []int64{51}, []int64{51}, [2]int64{50, 50}},
		{"the only peer is ahead", 2, 10, []int64{50}, []int64{50}, [2]int64{10, 50}},
		{"the only peer is behind", 2, 90, []int64{50}, []int64{50}, [2]int64{50, 90}},
		{"own is the median", 2, 50, []int64{10, 90}, []int64{10, 90}, [2]int64{50, 50}},
		{"a stopped peer has agreed", 2, 50, []int64{10}, []int64{10, 50}, [2]int64{50, 50}},
		{"stopped peers were ahead", 2, 10, nil, []int64{50, 50}, [2]int64{10, 50}},
		{"two against two of five", 3, 10, []int64{10, 50, 50}, []int64{10, 50, 50}, [2]int64{10, 50}},
		{"a recent majority overrules", 2, 10, []int64{50, 50}, []int64{50, 50}, [2]int64{50, 50}},
	} {
		earliest, latest := votes(c.majority, c.recent).bounds(time.Unix(c.own, 0), votes(c.majority, c.last))
		if got := [2]int64{earliest.Unix(), latest.Unix()}; got != c.want {
			t.Errorf("%s: got the bounds %v, want %v", c.name, got, c.want)
		}
	}
}

func TestJumpShowsAtOnceAndSilentPeersAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		var silent atomic.Bool
		own, began := &clock.Skewed{Base: clock.System}, time.Now()
		w := New(Options{
			Self: "a", Clock: own, Now: func() time.Duration { return time.Since(began) },
			Rand: func(...uint64) uint64 { return 0 }, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})

		w.SetMembers([]store.NodeID{"a", "b", "c", "d", "old"})
		w.Start(func(_ context.Context, id store.NodeID) (time.Time, error) {
			switch {
			case silent.Load():
				return time.Time{}, errors.New("no answer")
			case id == "old":
				return time.Time{}, nil
			}
			return time.Now(), nil
		})

		if got := w.Passed(); got.Unix() != 0 {
			t.Errorf("before any answer %v has passed", got)
		}

		time.Sleep(time.Second)
		own.Set(time.Hour)
		if offset, _ := w.Offset(); offset != time.Hour || !w.Now().Equal(time.Now()) || !w.Passed().Equal(time.Now()) {
			t.Errorf("offset %v, now %v, passed %v at %v", offset, w.Now(), w.Passed(), time.Now())
		}
		if _, known := w.PeerOffset("old"); known {
			t.Error("it knows the clock of a peer that does not report it")
		}

		time.Sleep(10 * time.Second)
		silent.Store(true)
		time.Sleep(2 * peerTimeMaxAge)
		w.Close()
		if _, known := w.Offset(); known || w.Passed().Unix() != 0 {
			t.Errorf("without answers %v has passed", w.Passed())
		}
		if got := strings.Count(log.String(), "peer_ahead_by=-1h0m0s"); got != 3 {
			t.Errorf("%d warnings, want one for each peer:\n%s", got, &log)
		}
	})
}
