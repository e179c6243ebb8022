package model

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store/client"
)

// A client with other options than the model believes stands for one with a bug.
func TestAClientThatRoutesOtherwiseIsFound(t *testing.T) {
	const often = refreshEvery
	for _, c := range []struct {
		name              string
		refreshes, hedges time.Duration
		believed          time.Duration // of hedges
		says              string        // empty: nothing is wrong
	}{
		{"as believed", often, 0, 0, ""},
		{"hedges as believed", often, client.HedgeP95, client.HedgeP95, ""},
		{"refreshes late", time.Hour, 0, 0, "It has not "},
		{"never hedges", often, 0, client.HedgeP95, "It asked"},
		{"hedges late", often, slowRead/2 + 1, slowRead / 2, "It asked"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var err error
				for seed := uint64(0); seed < 50 && err == nil; seed++ {
					e := &episode{dice: dice{rand.New(rand.NewPCG(seed, 0))}, seed: seed}
					o := client.Options{RefreshInterval: c.refreshes, HedgeAfter: c.hedges}
					j := e.journey(o)
					if c.believed == 0 {
						err = j.requests(t.Context())
					} else {
						err = j.hedges(t.Context(), c.believed)
					}
					err = errors.Join(err, e.kv.Close())
				}
				wrong, found := errors.AsType[*Wrong](err)
				if found != (c.says != "") || found && !strings.HasPrefix(wrong.Why, c.says) {
					t.Errorf("got %v, want %q", err, c.says)
				}
			})
		})
	}
}

func TestAClientWithSeveralAddressesAsksThemInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for seed := range uint64(30) {
			e := &episode{dice: dice{rand.New(rand.NewPCG(seed, 0))}, seed: seed, link: &link{}}
			if err := errors.Join(e.addresses(t.Context()), e.kv.Close()); err != nil {
				t.Errorf("seed %d:\n%v", seed, err)
			}
		}
	})
}
