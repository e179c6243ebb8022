package bridge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge/doer"
	"cartwheel/harness/optional"
)

var _ optional.ProcessClient = (*Client)(nil)

// A Client is a [harness.Doer] that passes each operation to a client program. Programs do not get
// the options of reads and writes. They learn how to use the store from [Options].Settings, before
// the first operation.
type Client struct {
	doer.Basic

	options   Options
	hello     Hello
	abilities harness.Abilities
	process   *process // nil after it was killed: the next operation starts a new one
	closed    bool
}

var _ harness.Doer = (*Client)(nil)

var (
	errClosed  = errors.New("the client was closed")
	errNoText  = errors.New("client programs support only keys and values in UTF-8")
	errOverdue = errors.New("the deadline had already passed")
)

// Abilities returns the abilities that the program declared in its first greeting.
func (c *Client) Abilities() harness.Abilities { return c.abilities }

// Ended reports whether the process has ended, so that the next operation would start a new one.
func (c *Client) Ended() bool { return c.process == nil }

// Do sends an operation to the program, even if the program did not list its function. If the
// program receives the operation but does not answer correctly, the outcome is indeterminate, and
// the next operation starts a new process.
func (c *Client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	if err := c.prepareToSend(ctx, op); err != nil {
		return harness.Reading{}, harness.NotDone(err)
	}

	request, err := encodeASCIIJSONLine(newClientRequest(op))
	if err != nil {
		return harness.Reading{}, harness.NotDone(err)
	}

	began := time.Now()
	text, err := c.process.roundTrip(ctx, lineWriterFor(request))
	if trace := c.options.Trace; trace != nil {
		trace(c.options.maskSecrets(string(request)), c.options.maskSecrets(text))
	}

	var r clientResponse
	if err == nil {
		r, err = parseResponse(text, c.options.maskSecrets)
	}
	if err == nil {
		if violationErr := r.checkFieldsFor(op); violationErr != nil {
			err = asViolation(violationErr, c.options.maskSecrets(text), RuleResponseFormat)
		}
	}
	if err == nil {
		return r.reading, r.asError(op.F)
	}

	explainedErr := c.process.stopAndExplain(err, RuleAnswersOnce, time.Since(began))
	c.process.stop(0)
	c.process = nil
	if harness.Definite(err) {
		explainedErr = harness.NotDone(explainedErr)
	}
	return harness.Reading{}, explainedErr
}

// prepareToSend starts the program if necessary, and checks that the operation can be sent.
func (c *Client) prepareToSend(ctx context.Context, op harness.Op) error {
	switch {
	case c.closed:
		return errClosed
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", errOverdue, context.Cause(ctx))
	case !isText(op.Key) || !isText(op.Value) || !isText(op.Element) ||
		slices.ContainsFunc(op.Keys, func(key string) bool { return !isText(key) }):
		return errNoText
	case c.process != nil:
		return nil
	}

	p, _, err := c.options.startAndReadGreeting(ctx, c.hello)
	c.process = p
	return err
}

// Close closes the program's input and waits until it ends. If it still runs after
// [Options].Farewell, Close kills it and returns an error.
func (c *Client) Close() error {
	c.closed = true
	p := c.process
	c.process = nil
	if p == nil || !p.stop(p.exitGrace) {
		return nil
	}
	return newViolation(RuleExitsAtEOF, fmt.Sprintf("the client was still running %v after the end of its input",
		p.exitGrace),
		"leave the loop that reads operations when there is no further line")
}
