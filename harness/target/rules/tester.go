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
	"cartwheel/internal/plaintext"
)

// A clientTester holds the state of the conformance test of one client program.
type clientTester struct {
	options   bridge.Options
	hello     bridge.Hello
	abilities harness.Abilities
	claims    Claims
	limits    timeLimits
	prefix    string // prefix of all keys
	keys      []string
	rowKey    string // the key that has fields, which a get need not show
	client    client // nil until needed

	transcript   transcript
	knownFailure *Result // the first known failure that the current rule has shown

	backgroundTester *clientTester  // runs in parallel, if there is one
	tasks            sync.WaitGroup // the goroutine of other
}

func newClientTester(o bridge.Options, h bridge.Hello, c Claims, l timeLimits) *clientTester {
	t := &clientTester{options: o, hello: h, claims: c, limits: l}
	t.prefix = "check-" + strings.ToLower(rand.Text()[:8])
	t.options.Trace = t.transcript.add
	return t
}

// startInBackground starts the check of a rule with its own keys and clients. It returns a function
// that waits for the result.
func (t *clientTester) startInBackground(
	ctx context.Context, try func(context.Context, *clientTester) error,
) func(context.Context, *clientTester) error {
	t.backgroundTester = newClientTester(t.options, t.hello, t.claims, t.limits)
	t.backgroundTester.abilities = t.abilities
	outcome := make(chan error, 1)
	t.tasks.Go(func() { outcome <- try(ctx, t.backgroundTester) })
	return func(context.Context, *clientTester) error {
		err := <-outcome
		t.transcript = t.backgroundTester.transcript
		return err
	}
}

// skipError says why a rule cannot be checked.
type skipError string

func (s skipError) Error() string { return string(s) }

// violationf returns an error for the rule that is being checked.
func violationf(remedy, format string, args ...any) error {
	return &bridge.ProtocolError{Problem: fmt.Sprintf(format, args...), Remedy: remedy}
}

func (t *clientTester) supports(f string) bool { return t.abilities.Has(f) }

// helloWithAddress returns a hello message in which all nodes have the given address.
func (t *clientTester) helloWithAddress(address string) bridge.Hello {
	h := bridge.Hello{Node: t.hello.Node, Address: address, Nodes: maps.Clone(t.hello.Nodes)}
	for n := range h.Nodes {
		h.Nodes[n] = address
	}
	return h
}

// newKey returns a new key.
func (t *clientTester) newKey() string {
	key := fmt.Sprintf("%s-%d", t.prefix, len(t.keys))
	t.keys = append(t.keys, key)
	return key
}

// expectSuccess runs an operation that must succeed, because the store is healthy.
func (t *clientTester) expectSuccess(ctx context.Context, op harness.Op) (harness.Reading, error) {
	if t.client == nil {
		c, err := t.open(ctx, t.hello)
		if err != nil {
			return harness.Reading{}, err
		}
		t.client = c
	}

	got, err := t.expectSuccessWith(ctx, t.client, op)
	if b, ok := errors.AsType[*bridge.ProtocolError](err); ok && b.Rule != "" {
		t.closeClient() // its restart must not count against the next operation
	}
	return got, err
}

// closeClient makes the next operation open a new client.
func (t *clientTester) closeClient() {
	if t.client != nil {
		_ = t.client.Close()
		t.client = nil
	}
}

// errorLengthMax limits the quoted error of a store, which may repeat a large value.
const errorLengthMax = 500

func (t *clientTester) expectSuccessWith(ctx context.Context, c client, op harness.Op) (harness.Reading, error) {
	got, err := t.doWithTimeout(ctx, c, op, t.limits.answer)
	_, isProtocolError := errors.AsType[*bridge.ProtocolError](err)
	if err == nil || isProtocolError || errors.Is(err, harness.ErrOtherValue) {
		return got, err
	}
	outcome := "was indeterminate"
	if harness.Complete(op, err).Kind == harness.Fail {
		outcome = "failed"
	}
	violation := violationf("answer ok if the store applied it; otherwise read the store's log",
		"the %s on a healthy store %s: %s", op.F, outcome, plaintext.Truncate(err.Error(), errorLengthMax))
	return got, failedOpError{blamedError{violation, causeOfFailedOp(err)}, harness.Definite(err)}
}

// A failedOpError is an operation that the client answered with fail or info. A store may refuse
// some values and keys.
type failedOpError struct {
	error
	definite bool
}

func (e failedOpError) Unwrap() error { return e.error }

// wrongValuesError is the error of a get that succeeded, but did not show the expected values.
type wrongValuesError struct {
	error
	values []string
	token  []byte
}

func (w wrongValuesError) Unwrap() error { return w.error }

// problemText returns what went wrong, without the remedy.
func problemText(err error) string {
	if b, ok := errors.AsType[*bridge.ProtocolError](err); ok {
		return b.Problem
	}
	return err.Error()
}

func (t *clientTester) doWithTimeout(
	ctx context.Context, c client, op harness.Op, limit time.Duration,
) (harness.Reading, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return c.Do(ctx, op)
}

func (t *clientTester) put(ctx context.Context, key, value string, token []byte) error {
	_, err := t.expectSuccess(ctx, harness.Op{F: harness.Put, Key: key, Value: value, Context: token})
	return err
}

// awaitValues waits until a get returns exactly these values, in any order, and returns the token.
// An eventually consistent store may need some time.
func (t *clientTester) awaitValues(ctx context.Context, key string, want ...string) ([]byte, error) {
	return t.pollForValues(ctx, t.expectSuccess, key, want)
}

// An opExecutor runs an operation with a particular client.
type opExecutor func(context.Context, harness.Op) (harness.Reading, error)

func (t *clientTester) executorFor(c client) opExecutor {
	return func(ctx context.Context, op harness.Op) (harness.Reading, error) {
		return t.expectSuccessWith(ctx, c, op)
	}
}

func (t *clientTester) pollForValues(ctx context.Context, do opExecutor, key string, want []string) ([]byte, error) {
	slices.Sort(want)
	for began := time.Now(); ; ctxtime.Sleep(ctx, 20*time.Millisecond) {
		got, err := do(ctx, harness.Op{F: harness.Get, Key: key})
		if err != nil {
			return nil, err
		}
		values := liveValues(got)
		if slices.Equal(slices.Sorted(slices.Values(values)), want) {
			return got.Token, nil
		}
		if ctx.Err() != nil || time.Since(began) > t.limits.writeVisible {
			return nil, wrongValuesError{violationf(
				`answer a get with "siblings":[{"value":...}], and with none for a missing key`,
				"a get of %q showed %s, want %s", key, formatValues(values), formatValues(want)), values, got.Token}
		}
	}
}

// liveValues returns the values of all siblings except tombstones.
func liveValues(r harness.Reading) (values []string) {
	for _, s := range r.Siblings {
		if !s.Tombstone {
			values = append(values, s.Value)
		}
	}
	return values
}

func formatValues(values []string) string {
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

// deleteKeys deletes the keys, if the client can delete.
func (t *clientTester) deleteKeys(ctx context.Context) {
	t.tasks.Wait()
	if t.backgroundTester != nil {
		t.keys = append(t.keys, t.backgroundTester.keys...)
	}

	for _, key := range t.keys {
		if !t.supports(harness.Delete) || !t.supports(harness.Get) || ctx.Err() != nil {
			break
		}
		got, err := t.expectSuccess(ctx, harness.Op{F: harness.Get, Key: key})
		if err == nil && (len(got.Siblings) > 0 || key == t.rowKey) {
			_, err = t.expectSuccess(ctx, harness.Op{F: harness.Delete, Key: key, Context: got.Token})
		}
		if err != nil && !errors.As(err, &failedOpError{}) {
			break // the rules have reported it already
		}
	}

	if t.client != nil {
		_ = t.client.Close() // checkExit tests Close
	}
}
