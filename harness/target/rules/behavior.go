package rules

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/internal/ctxtime"
)

// checkManyOperations runs 200 operations in one process, or fewer if the client is slow. It
// pauses after the first, so that any extra output has time to arrive.
func checkManyOperations(ctx context.Context, t *clientTester) error {
	c, err := t.open(ctx, t.hello)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // checkExit tests Close

	key, began := t.newKey(), time.Now()
	for i := 0; i < 200 && time.Since(began) < t.limits.manyOperations; i++ {
		if _, err := t.expectSuccessWith(ctx, c, harness.Op{F: harness.Get, Key: key}); err != nil {
			return err
		}
		if i == 0 {
			ctxtime.Sleep(ctx, 100*time.Millisecond)
		}
	}
	return nil
}

func checkTwoClients(ctx context.Context, t *clientTester) error {
	other, err := t.open(ctx, t.hello)
	if err != nil {
		return err
	}
	defer func() { _ = other.Close() }() // checkExit tests Close

	key := t.newKey()
	if err := t.put(ctx, key, "a", nil); err != nil {
		return err
	}

	token, err := t.pollForValues(ctx, t.executorFor(other), key, []string{"a"})
	if err != nil {
		return err
	}

	// The first client must also see later writes of other clients.
	if _, err := t.awaitValues(ctx, key, "a"); err != nil {
		return err
	}
	if _, err := t.expectSuccessWith(ctx, other, harness.Op{
		F: harness.Put, Key: key, Value: "b",
		Context: token,
	}); err != nil {
		return err
	}

	_, err = t.awaitValues(ctx, key, "b")
	return t.explainDroppedWrite("lost-write", err)
}

// checkConnectionRefused tries every standard function at an address where nothing listens.
func checkConnectionRefused(ctx context.Context, t *clientTester) error {
	nowhere, err := closedLoopbackAddress()
	if err != nil {
		return err
	}

	c, err := t.open(ctx, t.helloWithAddress(nowhere))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // checkExit tests Close

	for _, f := range harness.Functions() { // only its workload knows a custom function's arguments
		if !t.supports(f) {
			continue
		}

		_, err := t.doWithTimeout(
			ctx,
			c,
			harness.Op{F: f, Key: t.prefix, Value: "a", Element: "a"},
			t.limits.withheldResponse,
		)

		_, isProtocolError := errors.AsType[*bridge.ProtocolError](err)
		switch {
		case err == nil:
			return violationf(
				"answer fail if nothing was sent, and ok only if the store acknowledged it",
				"a %s was answered ok without a connection",
				f,
			)
		case errors.Is(err, harness.ErrOtherValue):
			return violationf(
				`say with "error" why it failed`,
				"a cas was answered as a mismatch without a connection",
			)
		case isProtocolError && !errors.Is(err, context.DeadlineExceeded):
			return err
		}
	}
	return nil
}

// checkLostResponse tries each kind of write on a connection that is closed as soon as the store
// has received the write.
func checkLostResponse(ctx context.Context, t *clientTester) error {
	tried, cause := false, error(skipError("the client lists no write function"))
	for _, f := range []string{harness.Put, harness.CAS, harness.PutIfAbsent, harness.Add, harness.Append} {
		if !t.supports(f) {
			continue
		}
		err := t.checkUnansweredWrite(ctx, f, false)
		if _, ok := errors.AsType[skipError](err); ok {
			cause = err
			continue
		} else if err != nil {
			return err
		}
		tried = true
	}

	if tried {
		return nil
	}
	return cause
}

// checkWithheldResponse tries a put on a connection that stays open, but never returns a response.
func checkWithheldResponse(ctx context.Context, t *clientTester) error {
	return t.checkUnansweredWrite(ctx, harness.Put, true)
}

// checkUnansweredWrite sends a write whose response the proxy withholds. The client must answer
// info, or time out.
func (t *clientTester) checkUnansweredWrite(ctx context.Context, f string, mute bool) error {
	op := harness.Op{F: f, Key: t.newKey(), Value: strings.ToLower(rand.Text())}
	word := op.Value
	switch f {
	case harness.CAS:
		op.Element = "a"
		if !t.supports(harness.Put) {
			return skipError("a cas needs a put before it")
		}
		if err := t.put(ctx, op.Key, op.Element, nil); err != nil {
			return err
		}
	case harness.Add, harness.Append:
		op.Value, op.Element = "", op.Value
	}

	proxy, err := startDropper(ctx, t.hello.Address, word, mute)
	if err != nil {
		return err
	}
	defer proxy.close()

	c, err := t.open(ctx, t.helloWithAddress(proxy.address()))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // checkExit tests Close

	_, err = t.doWithTimeout(ctx, c, op, t.limits.withheldResponse)
	if !proxy.triggered.Load() {
		return skipError(
			"the write was not seen on its way to the store: it is encrypted, or goes elsewhere",
		)
	}

	const happened = "the store got a %s, its answer was lost, and the client answered %s"
	_, isProtocolError := errors.AsType[*bridge.ProtocolError](err)
	switch {
	case err == nil:
		return violationf("answer ok only if the store acknowledged it", happened, f, harness.OK)
	case errors.Is(err, context.DeadlineExceeded):
		return nil
	case isProtocolError:
		return err
	case harness.Definite(err), errors.Is(err, harness.ErrOtherValue):
		return violationf(
			"answer info: the store may have applied it; fail means unsent or refused",
			happened,
			f,
			harness.Fail,
		)
	}
	return nil
}

func checkExit(ctx context.Context, t *clientTester) error {
	c, err := t.open(ctx, t.hello)
	if err != nil {
		return err
	}
	return c.Close()
}
