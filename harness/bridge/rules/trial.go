package rules

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/internal/ctxtime"
)

// A trial holds the state of the conformance test of one client program.
type trial struct {
	options bridge.Options
	hello   bridge.Hello
	able    bridge.Able
	claims  Claims
	limits  limits
	prefix  string // prefix of all keys
	keys    []string
	row     string // the key that has fields, which a get need not show
	client  client // nil until needed

	transcript transcript
	accepted   *Result // the first known failure that the current rule has shown

	other *trial         // runs in parallel, if there is one
	tasks sync.WaitGroup // the goroutine of other
}

func newTrial(o bridge.Options, h bridge.Hello, c Claims, l limits) *trial {
	t := &trial{options: o, hello: h, claims: c, limits: l}
	t.prefix = "check-" + strings.ToLower(rand.Text()[:8])
	t.options.Trace = t.transcript.add
	return t
}

// inBackground starts the check of a rule with its own keys and clients. It returns a function
// that waits for the result.
func (t *trial) inBackground(
	ctx context.Context,
	try func(context.Context, *trial) error,
) func(context.Context, *trial) error {
	t.other = newTrial(t.options, t.hello, t.claims, t.limits)
	t.other.able = t.able
	outcome := make(chan error, 1)
	t.tasks.Go(func() { outcome <- try(ctx, t.other) })
	return func(context.Context, *trial) error {
		err := <-outcome
		t.transcript = t.other.transcript
		return err
	}
}

// skipped says why a rule cannot be checked.
type skipped string

func (s skipped) Error() string { return string(s) }

// broken returns an error for the rule that is being checked.
func broken(remedy, format string, args ...any) error {
	return &bridge.Broken{Problem: fmt.Sprintf(format, args...), Remedy: remedy}
}

func (t *trial) can(f string) bool { return t.able.Has(f) }

// at returns a hello message in which all nodes have the given address.
func (t *trial) at(address string) bridge.Hello {
	h := bridge.Hello{Node: t.hello.Node, Address: address, Nodes: maps.Clone(t.hello.Nodes)}
	for n := range h.Nodes {
		h.Nodes[n] = address
	}
	return h
}

// key returns a new key.
func (t *trial) key() string {
	key := fmt.Sprintf("%s-%d", t.prefix, len(t.keys))
	t.keys = append(t.keys, key)
	return key
}

// do runs an operation that must succeed, because the store is healthy.
func (t *trial) do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	if t.client == nil {
		c, err := t.open(ctx, t.hello)
		if err != nil {
			return harness.Reading{}, err
		}
		t.client = c
	}
	got, err := t.doBy(ctx, t.client, op)
	if b := (*bridge.Broken)(nil); errors.As(err, &b) && b.Rule != "" {
		// Reopen the client, so that its restart does not count against the next operation.
		_ = t.client.Close()
		t.client = nil
	}
	return got, err
}

func (t *trial) doBy(
	ctx context.Context,
	c client,
	op harness.Op,
) (harness.Reading, error) {
	got, err := t.attempt(ctx, c, op, t.limits.answer)
	var b *bridge.Broken
	if err == nil || errors.As(err, &b) || errors.Is(err, harness.ErrOtherValue) {
		return got, err
	}
	kind := harness.Complete(op, err).Kind
	return got, refusal{broken("answer ok if the store applied it; otherwise read the store's log",
		"the %s on a healthy store was answered %s: %v", op.F, kind, err), harness.Definite(err)}
}

// A refusal is an operation that the client answered with fail or info. A store may refuse some
// values and keys.
type refusal struct {
	error
	definite bool
}

func (r refusal) Unwrap() error { return r.error }

// wrongValues is the error of a get that succeeded, but did not show the expected values.
type wrongValues struct{ error }

func (w wrongValues) Unwrap() error { return w.error }

// problemOf returns what went wrong, without the remedy.
func problemOf(err error) string {
	if b := (*bridge.Broken)(nil); errors.As(err, &b) {
		return b.Problem
	}
	return err.Error()
}

func (t *trial) attempt(
	ctx context.Context,
	c client,
	op harness.Op,
	limit time.Duration,
) (harness.Reading, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return c.Do(ctx, op)
}

func (t *trial) put(ctx context.Context, key, value string, token []byte) error {
	_, err := t.do(ctx, harness.Op{F: harness.Put, Key: key, Value: value, Context: token})
	return err
}

// awaitValues waits until a get returns exactly these values, in any order, and returns the token.
// An eventually consistent store may need some time.
func (t *trial) awaitValues(ctx context.Context, key string, want ...string) ([]byte, error) {
	return t.until(ctx, t.do, key, want)
}

// A doer runs an operation with a particular client.
type doer func(context.Context, harness.Op) (harness.Reading, error)

func (t *trial) by(c client) doer {
	return func(ctx context.Context, op harness.Op) (harness.Reading, error) {
		return t.doBy(ctx, c, op)
	}
}

func (t *trial) until(ctx context.Context, do doer, key string, want []string) ([]byte, error) {
	slices.Sort(want)
	for began := time.Now(); ; ctxtime.Sleep(ctx, 20*time.Millisecond) {
		got, err := do(ctx, harness.Op{F: harness.Get, Key: key})
		if err != nil {
			return nil, err
		}
		values := valuesOf(got)
		if slices.Equal(slices.Sorted(slices.Values(values)), want) {
			return got.Token, nil
		}
		if ctx.Err() != nil || time.Since(began) > t.limits.show {
			return nil, wrongValues{broken(
				`answer a get with "siblings":[{"value":...}], and with none for a missing key`,
				"a get of %q showed %s, want %s", key, words(values), words(want))}
		}
	}
}

// valuesOf returns the values of all siblings except tombstones.
func valuesOf(r harness.Reading) (values []string) {
	for _, s := range r.Siblings {
		if !s.Tombstone {
			values = append(values, s.Value)
		}
	}
	return values
}

func words(values []string) string {
	if len(values) == 0 {
		return "nothing"
	}
	var all []string
	for _, v := range values {
		text := fmt.Sprintf("%q", v[:min(len(v), 80)])
		if len(v) > 80 {
			text += fmt.Sprintf("... (%d bytes)", len(v))
		}
		all = append(all, text)
	}
	return strings.Join(all, " and ")
}

// clean deletes the keys, if the client can delete.
func (t *trial) clean(ctx context.Context) {
	t.tasks.Wait()
	if t.other != nil {
		t.keys = append(t.keys, t.other.keys...)
	}
	for _, key := range t.keys {
		if !t.can(harness.Delete) || !t.can(harness.Get) || ctx.Err() != nil {
			break
		}
		got, err := t.do(ctx, harness.Op{F: harness.Get, Key: key})
		if err == nil && (len(got.Siblings) > 0 || key == t.row) {
			_, err = t.do(ctx, harness.Op{F: harness.Delete, Key: key, Context: got.Token})
		}
		if err != nil && !errors.As(err, &refusal{}) {
			break // the rules have reported it already
		}
	}
	if t.client != nil {
		_ = t.client.Close() // checkExit tests Close
	}
}
