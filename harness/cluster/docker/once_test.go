package docker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
)

func TestOnceCommandsAreRepeatedOnlyAfterAFailure(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		takes   time.Duration // duration of each attempt of the second command
		status  int           // exit status of its failed attempts
		until   time.Duration // when it stops failing
		listens time.Duration // when the nodes open their port
		runs    []int         // expected number of attempts of each command
		err     string
	}{
		"slow":              {takes: 100 * s, runs: []int{1, 1}},
		"fails at first":    {status: 1, until: 3 * s, runs: []int{1, 4}},
		"store starts late": {status: 1, until: 90 * s, listens: 80 * s, runs: []int{1, 91}},
		"always fails":      {status: 1, until: time.Hour, runs: []int{1, 61}, err: "status 1: oops"},
		"is not found":      {status: 127, until: time.Hour, runs: []int{1, 1}, err: "127: oops"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, runs := time.Now(), make([]int, 2)
				once := setupRunner{
					steps: 2, busy: make(chan struct{}, 1),
					listening: func(context.Context) bool { return time.Since(began) >= c.listens },
					run: func(_ context.Context, step int) (string, int, error) {
						if runs[step]++; step == 0 {
							return "", 0, nil
						}
						if time.Sleep(c.takes); time.Since(began) < c.until {
							return "oops\n", c.status, nil
						}
						return "", 0, nil
					},
				}
				var err error

				// the caller times out often, and keeps calling after the setup ends
				for range 200 {
					ctx, cancel := context.WithTimeout(t.Context(), 2*s)
					err = once.runRemaining(ctx, func() error { return nil })
					cancel()
				}

				if !slices.Equal(runs, c.runs) || (err == nil) != (c.err == "") ||
					err != nil && (!errors.Is(err, harness.ErrSetup) || !strings.Contains(err.Error(), c.err)) {
					t.Errorf("ran %v times, want %v: %v", runs, c.runs, err)
				}
			})
		})
	}
}
