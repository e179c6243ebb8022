package rules

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/verdict/collision"
)

func checkMissingKey(ctx context.Context, t *clientTester) error {
	_, err := t.expectSuccess(ctx, harness.Op{F: harness.Get, Key: t.newKey()})
	if err == nil {
		_, err = t.awaitValues(ctx, t.keys[len(t.keys)-1])
	}
	return err
}

// putFreshKey puts "a" under a new key and checks that a get shows it.
func (t *clientTester) putFreshKey(ctx context.Context) (key string, token []byte, err error) {
	key = t.newKey()
	if err := t.put(ctx, key, "a", nil); err != nil {
		return "", nil, err
	}
	token, err = t.awaitValues(ctx, key, "a")
	return key, token, err
}

func checkPut(ctx context.Context, t *clientTester) error {
	_, token, err := t.putFreshKey(ctx)
	if err == nil && t.abilities.Contexts && len(token) == 0 {
		return violationf(`add "token" to every answer with siblings, or greet without "contexts":true`,
			"the client greeted with contexts, and a get showed a value without a token")
	}
	return err
}

// checkOverwrite checks a second put. With contexts, it covers the first.
func checkOverwrite(ctx context.Context, t *clientTester) error {
	key, token, err := t.putFreshKey(ctx)
	if err == nil {
		err = t.put(ctx, key, "b", token)
	}
	if err == nil {
		_, err = t.awaitValues(ctx, key, "b")
	}
	return t.explainDroppedWrite("lost-write", err)
}

// explainDroppedWrite takes the error of a read after the second write of a key. If the read still
// shows the first value, the client can write and read, and the store has dropped the write.
func (t *clientTester) explainDroppedWrite(anomaly string, err error) error {
	if wrong, _ := errors.AsType[wrongValuesError](err); !slices.Equal(wrong.values, []string{"a"}) {
		return err
	}

	if t.claims.BuiltIn != nil {
		remedy := "fix the store"
		if t.isDescribed() {
			remedy = `unless its answer below is a refusal, or it needs a context that "api" does not send, fix the store`
		}
		err = blamedError{violationf(remedy, "the store acknowledged a write, and dropped it: %s", problemText(err)), CauseStore}
	}
	return t.excuseIfKnown(anomaly, err)
}

const unseenValueRule = "keeps a value that a put has not seen"

// checkPutKeepsUnseenValue checks a put without a context, or with an old one if the store
// overwrites otherwise. A store with contexts must keep the other value as a sibling, or refuse the
// put as obsolete.
func checkPutKeepsUnseenValue(ctx context.Context, t *clientTester) error {
	key, unseenClock, err := t.putFreshKey(ctx)
	if err != nil {
		return err
	}

	put, unseen, oldContext := "a put without a context", "a", []byte(nil)
	if t.abilities.Overwrites {
		put, unseen, oldContext = "a put with an old context", "a2", unseenClock
		if err = t.put(ctx, key, unseen, oldContext); err == nil {
			unseenClock, err = t.awaitValues(ctx, key, unseen)
		}
		if err != nil {
			return t.explainDroppedWrite("lost-write", err)
		}
	}

	want := []string{unseen, "b"}
	err = t.put(ctx, key, "b", oldContext)
	switch e := (failedOpError{}); {
	case errors.As(err, &e) && e.definite:
		want = []string{unseen}
	case errors.As(err, &e):
		return skipError(put + " was indeterminate. If the store has refused it as " +
			"obsolete before any replica took it, answer fail")
	case err != nil:
		return err
	}

	if _, err = t.awaitValues(ctx, key, want...); err == nil {
		return nil
	}
	if len(want) == 1 {
		return violationf("answer fail only if the put certainly has no effect",
			"%s was answered fail, but then %s", put, problemText(err))
	}

	remedy := `pass "context" to the store unchanged, and omit it if the request has none`
	problem := put + " did not keep the value that it had not seen: " + problemText(err)
	wrong, _ := errors.AsType[wrongValuesError](err)
	survivors := slices.Compact(wrong.values)
	if len(survivors) != 1 || !slices.Contains(want, survivors[0]) {
		return violationf(remedy, "%s", problem)
	}

	// A client program can cause the same loss: it may fetch a context, or return only one sibling.
	anomaly, cause, remedy := "lost-write", CauseStore, remedy+"; return all siblings"
	builtInRemedy := "fix the store"
	switch {
	case bytes.Equal(wrong.token, unseenClock):
		anomaly, builtInRemedy = collision.Kind, "give each put a counter of its own"
		problem += ".\n" + collision.Explanation
	case survivors[0] == "b" && !t.abilities.Overwrites:
		const byDesign = "if such a put replaces all values by design, "
		remedy += "; " + byDesign + `greet with "overwrites":true`
		if t.isDescribed() {
			cause, builtInRemedy = CauseDescriptionOrStore, byDesign+`add "overwrites: true" to "api"`
		}
	}

	if t.claims.BuiltIn == nil {
		return t.excuseIfKnown(anomaly, violationf(remedy, "%s", problem))
	}
	return t.excuseIfKnown(anomaly, blamedError{violationf(builtInRemedy, "%s", problem), cause})
}

func checkDelete(ctx context.Context, t *clientTester) error {
	key, token, err := t.putFreshKey(ctx)
	if err == nil {
		_, err = t.expectSuccess(ctx, harness.Op{F: harness.Delete, Key: key, Context: token})
	}
	if err == nil {
		_, err = t.awaitValues(ctx, key)
	}
	return t.explainDroppedWrite("resurrected", err)
}

// newCollectionCheck returns a check that adds or appends elements and reads them back.
func newCollectionCheck(f string) func(context.Context, *clientTester) error {
	return func(ctx context.Context, t *clientTester) error {
		key, want := t.newKey(), []string{"2", "1", "3"}
		for _, e := range want {
			if _, err := t.expectSuccess(ctx, harness.Op{F: f, Key: key, Element: e}); err != nil {
				return err
			}
		}

		got, err := t.expectSuccess(ctx, harness.Op{F: harness.Get, Key: key})
		if err != nil {
			return err
		}

		var list struct{ Items []string }
		values := liveValues(got)
		if len(values) == 1 && json.Unmarshal([]byte(values[0]), &list) == nil {
			if f == harness.Add {
				slices.Sort(want)
				slices.Sort(list.Items)
			}
			if slices.Equal(list.Items, want) {
				return nil
			}
		}

		return violationf(
			`answer "siblings":[{"value":"{\"items\":[\"1\",\"2\"]}"}], a list in its order`,
			"after an %s of 2, 1 and 3 a get showed %s",
			f,
			formatValues(values),
		)
	}
}

const decrementRule = "subtracts a negative number from a counter"

// checkNegativeCounter takes a counter below 0. It needs a client of its own, because only the
// workload in the hello message tells a counter from a set.
func checkNegativeCounter(ctx context.Context, t *clientTester) error {
	hello := t.hello
	hello.Workload = "counter"
	c, err := t.open(ctx, hello)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // checkExit tests Close

	key := t.newKey()
	for _, step := range []struct{ add, count string }{{"5", "5"}, {"-3", "2"}, {"-4", "-2"}} {
		_, err := t.expectSuccessWith(ctx, c, harness.Op{F: harness.Add, Key: key, Element: step.add})
		if err == nil {
			_, err = t.pollForValues(ctx, t.executorFor(c), key, []string{step.count})
		}
		if err != nil {
			return violationf(`if the workload is "counter", add "element" with its sign and answer a get `+
				`with the count, or greet without "decrements":true`,
				"adding %s to a counter: %s", step.add, problemText(err))
		}
	}
	return nil
}

func checkSpecialValues(ctx context.Context, t *clientTester) error {
	return t.putAndReadBack(ctx, changedValue, []specialText{
		{"quotes", `say "a" and 'b'`},
		{"backslashes", `C:\new\table \u0041 \\`},
		{"line ends", "one\ntwo\r\nthree\n"},
		{"blanks at both ends", " \ta\t "},
		{"characters of other scripts", "Grüße, 世界"},
		{"characters beyond 16 bits", "🛒🎡"},
		{"a number", "007"},
		{"a JSON keyword", "null"},
		{"JSON", `{"value":["a",1,null],"kind":"fail"}`},
		{"special characters of shells and URLs", "$HOME `id` %41+&=#?*~;"},
		{"64 KiB", strings.Repeat("0123456789abcdef", 4<<10)},
	}, func(s specialText) (string, string) { return t.newKey(), s.text })
}

func checkSpecialKeys(ctx context.Context, t *clientTester) error {
	stem := t.newKey()
	return t.putAndReadBack(ctx, changedKey, []specialText{
		{"a slash", "a/b"},
		{"an escaped slash", "a%2Fb"},
		{"a blank", "a b"},
		{"a plus", "a+b"},
		{"a question", "a?b=c&d"},
		{"a hash sign", "a#b"},
		{"characters of other scripts", "ä世🛒"},
	}, func(s specialText) (string, string) {
		t.keys = append(t.keys, stem+s.text)
		return stem + s.text, s.name
	})
}

// wrapWithExampleName adds to an error the name of the example that caused it.
func wrapWithExampleName(name string, err error) error {
	if d, ok := errors.AsType[storeDeviation](err); ok {
		return storeDeviation{wrapWithExampleName(name, d.error), d.knownFailureName}
	}
	if blamed, ok := errors.AsType[blamedError](err); ok {
		return blamedError{wrapWithExampleName(name, blamed.error), blamed.cause}
	}

	b, ok := errors.AsType[*bridge.ProtocolError](err)
	if !ok {
		return fmt.Errorf("%s: %w", name, err)
	}
	more := *b
	more.Problem = name + ": " + b.Problem
	return &more
}

// A specialText is text that clients are likely to change by mistake.
type specialText struct{ name, text string }

// isRefusal reports whether the store has failed a put. The indefinite error of a client
// program may be its own exception, but a built-in client only passes on the store's.
func (t *clientTester) isRefusal(err error) bool {
	failed, ok := errors.AsType[failedOpError](err)
	return ok && (failed.definite || t.claims.BuiltIn != nil)
}

// putAndReadBack puts all examples and reads them back. An example whose put the store refuses is
// skipped, because that is not the client's fault, and runs do without such keys and values.
func (t *clientTester) putAndReadBack(
	ctx context.Context, anomaly string, all []specialText, pair func(specialText) (key, value string),
) error {
	type entry struct{ name, key, value string }
	var entries []entry
	var refused []string
	for _, e := range all {
		key, value := pair(e)
		err := t.put(ctx, key, value, nil)
		switch {
		case t.isRefusal(err):
			refused = append(refused, e.name)
			t.closeClient() // the store may still be reading the refused request
			continue
		case err != nil:
			return wrapWithExampleName(e.name, err)
		}
		entries = append(entries, entry{e.name, key, value})
	}

	for _, e := range entries {
		if _, err := t.awaitValues(ctx, e.key, e.value); err != nil {
			if err = t.explainFailedReadBack(anomaly, err); err != nil {
				return wrapWithExampleName(e.name, err)
			}
		}
	}

	if len(refused) == len(all) {
		return skipError("the store refused all examples")
	}
	if len(refused) > 0 {
		return skipError(
			"the store refused " + strings.Join(refused, ", ") + "; all others were returned unchanged",
		)
	}
	return nil
}

// explainFailedReadBack takes the error of a get after the acknowledged put of a special key or
// value. changed is the anomaly if the get has shown other values.
func (t *clientTester) explainFailedReadBack(changed string, err error) error {
	anomaly := changed
	if _, failed := errors.AsType[failedOpError](err); failed {
		anomaly, err = property.UnreadableKey, wrapWithExampleName("the put was acknowledged", err)
	} else if _, isWrong := errors.AsType[wrongValuesError](err); !isWrong {
		return err
	}

	if t.isDescribed() {
		remedy := `check the templates in "api". Cartwheel escapes variables only for URLs, JSON and forms, and not ` +
			`for the syntax of the text around them. There, send base64($value) or base64($key), and read such a ` +
			`value with a path like base64(value)`
		err = blamedError{violationf(remedy, "%s", problemText(err)), CauseDescriptionOrStore}
	}
	return t.excuseIfKnown(anomaly, err)
}
