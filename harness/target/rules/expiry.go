package rules

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/internal/ctxtime"
)

// ttlGranularityMax is the coarsest granularity for which the check waits until a value has
// expired.
const ttlGranularityMax = 2 * time.Minute

func checkTTL(ctx context.Context, t *clientTester) error {
	const remedy = `pass "ttl" to the store; it is in seconds`
	late := t.claims.TTLGranularity
	long := harness.Op{F: harness.PutTTL, Key: t.newKey(), Value: "a", TTL: 10*time.Minute + 3*late}
	if _, err := t.tryOptionalFunction(ctx, long); err != nil {
		return err
	}
	if late > ttlGranularityMax {
		return skipError(fmt.Sprintf("the store took a TTL, but may need %v to remove the value", late))
	}

	short, err := t.putWithShortTTL(ctx)
	if err != nil {
		return err
	}

	ctxtime.Sleep(ctx, short.TTL)
	if _, err := t.awaitValues(ctx, long.Key, "a"); err != nil {
		return violationf(remedy, "a value with a TTL of %v was gone after %v", long.TTL, short.TTL)
	}

	for deadline := time.Now().Add(late); ; {
		last := !time.Now().Before(deadline)
		_, err := t.awaitValues(ctx, short.Key)
		if err == nil || errors.As(err, &failedOpError{}) || ctx.Err() != nil {
			return err
		}
		if last {
			return t.excuseIfKnown(property.OutlivedTTL,
				violationf(remedy+". If the store is this late by design, pass --ttl-granularity, and "+
					"state the same in the target file", "a value with a TTL of %v was not gone after %v",
					short.TTL, short.TTL+late+t.limits.writeVisible))
		}
	}
}

// putWithShortTTL puts a value with a TTL of a second or, if the store refuses that, with the
// shortest TTL that runs use.
func (t *clientTester) putWithShortTTL(ctx context.Context) (op harness.Op, err error) {
	shortest := property.ShortestTestableTTL(t.claims.TTLGranularity)
	for _, ttl := range []time.Duration{time.Second, shortest} {
		op = harness.Op{F: harness.PutTTL, Key: t.newKey(), Value: "a", TTL: ttl}
		if _, err = t.expectSuccess(ctx, op); !errors.As(err, &failedOpError{}) {
			return op, err
		}
	}
	return op, skipError(fmt.Sprintf("with a TTL of %v, %s. If the store has a minimum TTL, pass a third "+
		"of it as --ttl-granularity, and state the same in the target file", op.TTL, problemText(err)))
}
