package rules

import (
	"context"
	"maps"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/field"
	"cartwheel/internal/ctxtime"
)

// checkRowFieldUpdates creates a row, and then sets and removes single fields, as runs do.
func checkRowFieldUpdates(ctx context.Context, t *clientTester) error {
	key, want := t.newKey(), map[string]string{}
	t.rowKey = key
	if _, err := t.tryOptionalFunction(ctx, fieldReadOp(harness.GetFields, key, field.Names()...)); err != nil {
		return err
	}
	if err := t.awaitFields(ctx, key, field.Names(), want); err != nil {
		return err
	}

	for _, step := range []struct {
		name  string
		value *string
	}{{field.Created, new("1")}, {"c", new("2")}, {"d", new("3")}, {"c", nil}, {"d", new("4")}} {
		if _, err := t.expectSuccess(ctx, harness.Op{F: harness.PutFields, Key: key, Fields: &harness.Fields{
			Values: map[string]*string{step.name: step.value}, Create: step.name == field.Created,
		}}); err != nil {
			return err
		}
		delete(want, step.name)
		if step.value != nil {
			want[step.name] = *step.value
		}
		if err := t.awaitFields(ctx, key, field.Names(), want); err != nil {
			return err
		}
	}

	if err := t.awaitFields(ctx, key, []string{"d"}, map[string]string{"d": "4"}); err != nil {
		return err
	}
	if !t.supports(harness.GetLocal) {
		return nil
	}
	return t.expectValueOnSomeNode(ctx, fieldReadOp(harness.GetLocal, key, field.Created), "1",
		`answer a get-local with "names" as you answer get-fields`)
}

func fieldReadOp(f, key string, names ...string) harness.Op {
	return harness.Op{F: f, Key: key, Fields: &harness.Fields{Names: names}}
}

// awaitFields waits until the named fields of a row are as wanted. A client may answer with more.
func (t *clientTester) awaitFields(ctx context.Context, key string, names []string, want map[string]string) error {
	const remedy = `put-fields changes only its "fields", and null removes one; ` +
		`answer get-fields with "fields":{"a":"1"}, without those that are empty`
	for began := time.Now(); ; ctxtime.Sleep(ctx, 20*time.Millisecond) {
		got, err := t.expectSuccess(ctx, fieldReadOp(harness.GetFields, key, names...))
		if err != nil {
			return err
		}
		shown := map[string]string{}
		for _, name := range names {
			if value, has := got.Fields[name]; has {
				shown[name] = value
			}
		}
		if maps.Equal(shown, want) {
			return nil
		}
		if ctx.Err() != nil || time.Since(began) > t.limits.writeVisible {
			return violationf(remedy, "row %q had the fields %q, want %q", key, shown, want)
		}
	}
}
