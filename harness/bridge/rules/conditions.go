package rules

import (
	"context"
	"errors"

	"cartwheel/harness"
	"cartwheel/internal/checker/property"
)

func checkCASMatch(ctx context.Context, t *trial) error {
	key, _, err := t.begin(ctx)
	if err != nil {
		return err
	}
	_, err = t.do(ctx, harness.Op{F: harness.CAS, Key: key, Element: "a", Value: "b"})
	if errors.Is(err, harness.ErrOtherValue) {
		return broken(`"element" is the value that is expected, "value" the one to set`,
			"a cas that expected the right value was answered fail")
	}
	if err == nil {
		_, err = t.awaitValues(ctx, key, "b")
	}
	return err
}

func checkCASMismatch(ctx context.Context, t *trial) error {
	key, _, err := t.begin(ctx)
	if err != nil {
		return err
	}
	op := harness.Op{F: harness.CAS, Key: key, Element: "x", Value: "b"}
	return t.expectRefusal(ctx, op, "a cas that expected another value", "a")
}

func checkCASOfMissingKey(ctx context.Context, t *trial) error {
	op := harness.Op{F: harness.CAS, Key: t.key(), Element: "x", Value: "b"}
	return t.expectRefusal(ctx, op, "a cas of a key that never existed")
}

func checkPutIfAbsent(ctx context.Context, t *trial) error {
	op := putIfAbsent(t.key(), "a")
	_, err := t.first(ctx, op)
	if errors.Is(err, harness.ErrOtherValue) {
		return broken("write the value if the key does not exist",
			"a put-if-absent of a new key was answered fail")
	}
	if err == nil {
		_, err = t.awaitValues(ctx, op.Key, "a")
	}
	if err != nil {
		return err
	}
	return t.expectRefusal(ctx, putIfAbsent(op.Key, "b"), "a put-if-absent of an existing key", "a")
}

func putIfAbsent(key, value string) harness.Op {
	return harness.Op{F: harness.PutIfAbsent, Action: harness.PutIfAbsent, Key: key, Value: value}
}

// expectRefusal sends a write whose condition does not hold. The key must keep its values.
func (t *trial) expectRefusal(ctx context.Context, op harness.Op, what string, values ...string,
) error {
	switch _, err := t.do(ctx, op); {
	case err == nil:
		return t.unlessKnown(property.IgnoredCondition, broken(
			`send the condition to the store, and answer {"kind":"fail"} if the condition does not hold`,
			"%s was answered ok", what))
	case !errors.Is(err, harness.ErrOtherValue):
		return broken(`answer {"kind":"fail"} without an "error" if the condition does not hold; `+
			`an "error" means that the condition was not evaluated`, "%s: %s", what, problemOf(err))
	}
	_, err := t.awaitValues(ctx, op.Key, values...)
	if errors.As(err, &wrongValues{}) {
		return t.unlessKnown("failed-visible", broken("answer fail only if the write has no effect",
			"%s was answered fail, but then %s", what, problemOf(err)))
	}
	return err
}
