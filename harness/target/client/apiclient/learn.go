package apiclient

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
)

const (
	// An answer may depend on whether its node owns the key, so each node gets several keys.
	trialKeysMin, trialKeysPerNodeMin = 9, 2

	learningTimeout = 15 * time.Second
	// Once one key has had all its writes, the others get as long again, and this time besides. A
	// node that refuses all writes would otherwise delay each run.
	stragglerWait = time.Second

	acceptedStatus = "202"
)

// LearnUsualAnswers creates, overwrites, deletes, misses and lists a few keys through every node of
// a healthy store. From then on, the API's clients doubt the acknowledgements, missing keys and pages
// whose answers look different. valueEndings are those of the run's unusual values, where "" stands for
// the empty value. Each function in nodes opens a client.
func (api *API) LearnUsualAnswers(
	ctx context.Context, keyPrefix string, valueEndings []string, nodes []func() (*Client, error),
) (err error) {
	var trials []*keyTrial
	for round := 0; len(nodes) > 0 && (round < trialKeysPerNodeMin || len(trials) < trialKeysMin); round++ {
		for _, open := range nodes {
			client, openErr := open()
			if openErr != nil {
				return openErr
			}
			defer func() { err = errors.Join(err, client.Close()) }()

			trials = append(trials, &keyTrial{client: client, key: fmt.Sprint(keyPrefix, len(trials))})
		}
	}

	runTrials(ctx, trials, (*keyTrial).tryWrites)
	if i := slices.IndexFunc(trials, func(t *keyTrial) bool { return t.hasValue }); i >= 0 {
		runTrials(ctx, trials, func(t *keyTrial, ctx context.Context) bool { return t.tryMisses(ctx, trials[i].key) })
	}
	if api.Abilities().Has(harness.Scan) { // the first trials have one node each
		runTrials(ctx, trials[:len(nodes)], func(t *keyTrial, ctx context.Context) bool {
			return t.tryListings(ctx, keyPrefix)
		})
	}
	if len(valueEndings) > 0 {
		runTrials(ctx, trials, func(t *keyTrial, ctx context.Context) bool { return t.tryValues(ctx, valueEndings) })
	}

	var observations []observation
	for _, t := range trials {
		observations = append(observations, t.observations...)
	}
	api.addUsualAnswers(observations)
	return nil
}

// runTrials runs a step of all trials side by side. The step reports whether it has succeeded.
func runTrials(ctx context.Context, trials []*keyTrial, step func(*keyTrial, context.Context) bool) {
	ctx, cancel := context.WithTimeout(ctx, learningTimeout)
	defer cancel()

	began := time.Now()
	limitOthers := sync.OnceFunc(func() {
		timer := time.AfterFunc(time.Since(began)+stragglerWait, cancel)
		context.AfterFunc(ctx, func() { timer.Stop() })
	})

	var running sync.WaitGroup
	for _, t := range trials {
		running.Go(func() {
			if step(t, ctx) {
				limitOthers()
			}
		})
	}
	running.Wait()
}

// An observation has the answers to one request, or to its repeats. It counts only if all have the
// same form, because a healthy store may refuse a request now and then.
type observation []*exchange

func (api *API) addUsualAnswers(observations []observation) {
	byKind := make(map[answerKind][]observation)
	for _, o := range observations {
		byKind[o[0].kind()] = append(byKind[o[0].kind()], o)
	}

	api.mu.Lock()
	defer api.mu.Unlock()

	for kind, all := range byKind {
		usual := api.usual[kind].withChangingPlaces(slices.Concat(all...))
		all = slices.DeleteFunc(all, func(o observation) bool {
			first := usual.formOf(o[0])
			return slices.ContainsFunc(o, func(e *exchange) bool { return !maps.Equal(usual.formOf(e), first) })
		})

		// Beside another status, 202 means a write without its quorum, which a read may still show.
		isAccepted := func(o observation) bool { return o[0].answer.status == acceptedStatus }
		if others := slices.DeleteFunc(slices.Clone(all), isAccepted); len(others) > 0 {
			all = others
		}
		api.usual[kind] = usual.with(slices.Concat(all...))
	}
}

// confirmTrialPages takes the pages as usual that the trial has had to set aside, if an exchange is
// a later page with keys. That shows that the paths of the keys and of the token are right.
func (api *API) confirmTrialPages(op harness.Op, e *exchange) {
	if op.Page == nil || op.Page.After == "" || e.outcome != outcomeListed || len(e.reading.Listing.Keys) == 0 {
		return
	}
	if pages := api.unconfirmedPages.Swap(nil); pages != nil {
		api.addUsualAnswers(*pages)
	}
}
