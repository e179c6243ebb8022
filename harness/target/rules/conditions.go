package rules

import (
	"context"
	"errors"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
)

func checkCASMatch(ctx context.Context, t *clientTester) error {
	key, _, err := t.putFreshKey(ctx)
	if err != nil {
		return err
	}
	_, err = t.expectSuccess(ctx, harness.Op{F: harness.CAS, Key: key, Element: "a", Value: "b"})
	if errors.Is(err, harness.ErrOtherValue) {
		return violationf(`"element" is the value that is expected, "value" the one to set`,
			"a cas that expected the right value was answered fail")
	}
	if err == nil {
		_, err = t.awaitValues(ctx, key, "b")
	}
	return err
}

func checkCASMismatch(ctx context.Context, t *clientTester) error {
	key, _, err := t.putFreshKey(ctx)
	if err != nil {
		return err
	}
	op := harness.Op{F: harness.CAS, Key: key, Element: "x", Value: "b"}
	return t.expectConditionFailure(ctx, op, "a cas that expected another value", "a")
}

func checkCASOfMissingKey(ctx context.Context, t *clientTester) error {
	op := harness.Op{F: harness.CAS, Key: t.newKey(), Element: "x", Value: "b"}
	return t.expectConditionFailure(ctx, op, "a cas of a key that never existed")
}

func checkPutIfAbsent(ctx context.Context, t *clientTester) error {
	op := putIfAbsentOp(t.newKey(), "a")
	_, err := t.tryOptionalFunction(ctx, op)
	if errors.Is(err, harness.ErrOtherValue) {
		return violationf("write the value if the key does not exist", "a put-if-absent of a new key was answered fail")
	}
	if err == nil {
		_, err = t.awaitValues(ctx, op.Key, "a")
	}
	if err != nil {
		return err
	}
	return t.expectConditionFailure(ctx, putIfAbsentOp(op.Key, "b"), "a put-if-absent of an existing key", "a")
}

func putIfAbsentOp(key, value string) harness.Op {
	return harness.Op{F: harness.PutIfAbsent, Action: harness.PutIfAbsent, Key: key, Value: value}
}

// expectConditionFailure sends a write whose condition does not hold. The key must keep its values.
func (t *clientTester) expectConditionFailure(ctx context.Context, op harness.Op, what string, values ...string) error {
	switch _, err := t.expectSuccess(ctx, op); {
	case err == nil:
		return t.excuseIfKnown(property.IgnoredCondition,
			violationf(`send the condition to the store, and answer {"kind":"fail"} if the condition does not hold`,
				"%s was answered ok", what))
	case !errors.Is(err, harness.ErrOtherValue):
		return violationf(`answer {"kind":"fail"} without an "error" if the condition does not hold; `+
			`an "error" means that the condition was not evaluated`, "%s: %s", what, problemText(err))
	}

	_, err := t.awaitValues(ctx, op.Key, values...)
	if _, ok := errors.AsType[wrongValuesError](err); ok {
		return t.excuseIfKnown("failed-visible", violationf("answer fail only if the write has no effect",
			"%s was answered fail, but then %s", what, problemText(err)))
	}
	return err
}
