package rules

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// withDescriptionRules adds the rules for a client that the target file describes.
func (t *clientTester) withDescriptionRules(all []rule) []rule {
	all = slices.Insert(all, 0, rule{"describes only possible answers", []string{harness.Get}, checkWarnings})
	if len(t.hello.Nodes) > 1 {
		all = append(all, rule{
			"reads a key that several nodes have written", []string{harness.Get, harness.Put}, checkProvokedSiblings,
		})
	}
	return all
}

func checkWarnings(_ context.Context, t *clientTester) error {
	if err := errors.Join(t.claims.BuiltIn.Warnings...); err != nil {
		return blamedError{violationf("correct the condition", "%v", err), CauseClient}
	}
	return nil
}

// siblingsWait is how long two writes get to meet on a replica.
const siblingsWait = 500 * time.Millisecond

// checkProvokedSiblings writes a key through all nodes at once, without a context. Many stores then
// answer in another form, which the description may take for a missing key.
func checkProvokedSiblings(ctx context.Context, t *clientTester) error {
	key, _, err := t.putFreshKey(ctx)
	if err != nil {
		return err
	}

	written := []string{"a"}
	var writing errgroup.Group
	for n, address := range t.hello.Nodes {
		hello, value := t.hello, fmt.Sprint("b", len(written))
		hello.Node, hello.Address, written = n, address, append(written, value)

		writing.Go(func() error {
			c, err := t.claims.BuiltIn.Open(ctx, hello)
			if err != nil {
				return err
			}

			ctx, cancel := context.WithTimeout(ctx, t.limits.answer)
			defer cancel()
			_, _ = c.Put(ctx, key, value, nil, harness.WriteOptions{}) // a store may refuse it
			return c.Close()
		})
	}
	if err := writing.Wait(); err != nil {
		return err
	}

	for began := time.Now(); ctxtime.Sleep(ctx, siblingsWait); {
		got, err := t.expectSuccess(ctx, harness.Op{F: harness.Get, Key: key})
		values := liveValues(got)
		isForeign := func(value string) bool { return !slices.Contains(written, value) }
		if err != nil || len(values) > 0 && !slices.ContainsFunc(values, isForeign) {
			return err
		}

		if time.Since(began) > t.limits.writeVisible {
			return violationf("describe the siblings", "after a put through each node, a get showed %s. "+
				"If its answer has siblings, name them in api.get.siblings, and make sure that "+
				"api.get.not-found does not hold for it", formatValues(values))
		}
	}
	return ctx.Err()
}
