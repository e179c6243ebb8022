package model

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

// slowRead is longer than the reads of an episode usually take.
const slowRead = 4 * time.Millisecond

// hedges makes reads that take different times. A second node must be asked exactly when a read has
// become slow, as long as no more than one read in ten is hedged, and ten in a row.
func (j *journey) hedges(ctx context.Context, after time.Duration) error {
	var recent []time.Duration
	earned, calm := 0, j.IntN(150) // reads that no hedge has used; reads before slow ones come
	for i := range 200 {
		takes := []time.Duration{j.lasting(slowRead / 4), j.lasting(slowRead / 2)}
		if i >= calm && j.oneIn(2) {
			takes[0] = slowRead/2 + j.lasting(slowRead)
		}
		slow := after
		if recent = recent[max(len(recent)-128, 0):]; after == client.HedgeP95 {
			if slow = time.Hour; len(recent) >= 20 {
				slow = slices.Sorted(slices.Values(recent))[len(recent)*95/100]
			}
		}
		if takes[0] == slow || takes[0] == slow+takes[1] {
			continue // chance would decide
		}
		want, took := []time.Duration{0}, takes[0]
		if earned = min(earned+1, 100); took > slow && earned >= 10 {
			want, took, earned = append(want, slow), min(took, slow+takes[1]), earned-10
			j.stats.Hedged++
		}
		if j.stats.Direct += uint64(len(want)); took < takes[0] {
			j.stats.HedgeWins++
		}
		if err := j.hedge(ctx, i, takes, want, took); err != nil {
			return err
		}
		recent = append(recent, took)
	}
	return nil
}

func (d dice) lasting(most time.Duration) time.Duration {
	return 1 + time.Duration(d.Int64N(int64(most)))
}

// hedge makes one read, which must ask nodes at some times after its begin.
func (j *journey) hedge(ctx context.Context, number int, takes, want []time.Duration,
	ends time.Duration,
) error {
	j.locked(func() { j.takes, j.asked, j.at = takes, nil, nil })
	began := time.Now()
	_, err := j.kv.Get(ctx, "k", store.ReadOptions{})
	var got []time.Duration
	var asked []store.NodeID
	j.locked(func() {
		for _, at := range j.at {
			got = append(got, at.Sub(began))
		}
		asked = j.asked
	})
	took := time.Since(began)
	if err == nil && slices.Equal(got, want) && slices.Equal(asked, j.list[:len(want)]) &&
		took == ends {
		return nil
	}
	j.note(err, "Get number %d, for which nodes take %s", number+1, takes)
	return cmp.Or(ctx.Err(), j.expect(false,
		"It asked %s after %s and took %v. It had to ask after %s and take %v.", asked, got, took,
		want, ends))
}
