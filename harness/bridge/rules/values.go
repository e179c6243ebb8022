package rules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
)

func checkMissingKey(ctx context.Context, t *trial) error {
	_, err := t.do(ctx, harness.Op{F: harness.Get, Key: t.key()})
	if err == nil {
		_, err = t.awaitValues(ctx, t.keys[len(t.keys)-1])
	}
	return err
}

// begin puts "a" under a new key and checks that a get shows it.
func (t *trial) begin(ctx context.Context) (key string, token []byte, err error) {
	key = t.key()
	if err := t.put(ctx, key, "a", nil); err != nil {
		return "", nil, err
	}
	token, err = t.awaitValues(ctx, key, "a")
	return key, token, err
}

func checkPut(ctx context.Context, t *trial) error {
	_, token, err := t.begin(ctx)
	if err == nil && t.able.Contexts && len(token) == 0 {
		return broken(`add "token" to every answer with siblings, or greet without "contexts":true`,
			"the client greeted with contexts, and a get showed a value without a token")
	}
	return err
}

// checkOverwrite checks a second put. With contexts, it covers the first.
func checkOverwrite(ctx context.Context, t *trial) error {
	key, token, err := t.begin(ctx)
	if err == nil {
		err = t.put(ctx, key, "b", token)
	}
	if err == nil {
		_, err = t.awaitValues(ctx, key, "b")
	}
	return err
}

const blindPutRule = "keeps a value that a put has not seen"

// checkBlindPut checks a second put without a context. A store with contexts must keep the first
// value as a sibling, or refuse the put as obsolete.
func checkBlindPut(ctx context.Context, t *trial) error {
	key, _, err := t.begin(ctx)
	if err != nil {
		return err
	}
	want := []string{"a", "b"}
	err = t.put(ctx, key, "b", nil)
	switch r := (refusal{}); {
	case errors.As(err, &r) && r.definite:
		want = []string{"a"}
	case errors.As(err, &r):
		return skipped("a put without a context was answered info. If the store has refused it as " +
			"obsolete before any replica took it, answer fail")
	case err != nil:
		return err
	}
	if _, err = t.awaitValues(ctx, key, want...); err == nil {
		return nil
	}
	if len(want) == 1 {
		return broken("answer fail only if the put certainly has no effect",
			"a put without a context was answered fail, but then %s", problemOf(err))
	}
	return broken(`pass "context" to the store unchanged, and omit it if the request has none`,
		"a put without a context did not keep the value that it had not seen: %s", problemOf(err))
}

func checkDelete(ctx context.Context, t *trial) error {
	key, token, err := t.begin(ctx)
	if err == nil {
		_, err = t.do(ctx, harness.Op{F: harness.Delete, Key: key, Context: token})
	}
	if err == nil {
		_, err = t.awaitValues(ctx, key)
	}
	return err
}

// checkCollection returns a check that adds or appends elements and reads them back.
func checkCollection(f string) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error {
		key, want := t.key(), []string{"2", "1", "3"}
		for _, e := range want {
			if _, err := t.do(ctx, harness.Op{F: f, Key: key, Element: e}); err != nil {
				return err
			}
		}
		got, err := t.do(ctx, harness.Op{F: harness.Get, Key: key})
		if err != nil {
			return err
		}
		var list struct{ Items []string }
		values := valuesOf(got)
		if len(values) == 1 && json.Unmarshal([]byte(values[0]), &list) == nil {
			if f == harness.Add {
				slices.Sort(want)
				slices.Sort(list.Items)
			}
			if slices.Equal(list.Items, want) {
				return nil
			}
		}
		return broken(
			`answer "siblings":[{"value":"{\"items\":[\"1\",\"2\"]}"}], a list in its order`,
			"after an %s of 2, 1 and 3 a get showed %s",
			f,
			words(values),
		)
	}
}

const decrementRule = "subtracts a negative number from a counter"

// checkDecrements takes a counter below 0. It needs a client of its own, because only the workload
// in the hello message tells a counter from a set.
func checkDecrements(ctx context.Context, t *trial) error {
	hello := t.hello
	hello.Workload = "counter"
	c, err := t.open(ctx, hello)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // checkExit tests Close
	key := t.key()
	for _, step := range []struct{ add, count string }{{"5", "5"}, {"-3", "2"}, {"-4", "-2"}} {
		_, err := t.doBy(ctx, c, harness.Op{F: harness.Add, Key: key, Element: step.add})
		if err == nil {
			_, err = t.until(ctx, t.by(c), key, []string{step.count})
		}
		if err != nil {
			return broken(`if the workload is "counter", add "element" with its sign and answer a get `+
				`with the count, or greet without "decrements":true`,
				"adding %s to a counter: %s", step.add, problemOf(err))
		}
	}
	return nil
}

func checkSpecialValues(ctx context.Context, t *trial) error {
	return t.roundTrip(ctx, changedValue, []example{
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
	}, func(e example) (string, string) { return t.key(), e.text })
}

func checkSpecialKeys(ctx context.Context, t *trial) error {
	stem := t.key()
	return t.roundTrip(ctx, changedKey, []example{
		{"a slash", "a/b"},
		{"an escaped slash", "a%2Fb"},
		{"a blank", "a b"},
		{"a plus", "a+b"},
		{"a question", "a?b=c&d"},
		{"a hash sign", "a#b"},
		{"characters of other scripts", "ä世🛒"},
	}, func(e example) (string, string) {
		t.keys = append(t.keys, stem+e.text)
		return stem + e.text, e.name
	})
}

// withExample adds to an error the name of the example that caused it.
func withExample(name string, err error) error {
	if d, ok := errors.AsType[deviation](err); ok {
		return deviation{withExample(name, d.error), d.failure}
	}
	var b *bridge.Broken
	if !errors.As(err, &b) {
		return fmt.Errorf("%s: %w", name, err)
	}
	more := *b
	more.Problem = name + ": " + b.Problem
	return &more
}

// An example is text that clients are likely to change by mistake.
type example struct{ name, text string }

// roundTrip puts all examples and reads them back. An example that the store refuses is skipped,
// because that is not the client's fault.
func (t *trial) roundTrip(
	ctx context.Context,
	anomaly string,
	all []example,
	pair func(example) (key, value string),
) error {
	type entry struct{ name, key, value string }
	var entries []entry
	var refused []string
	for _, e := range all {
		key, value := pair(e)
		err := t.put(ctx, key, value, nil)
		r := refusal{}
		switch {
		case errors.As(err, &r) && r.definite:
			refused = append(refused, e.name)
			continue
		case err != nil:
			return withExample(e.name, err)
		}
		entries = append(entries, entry{e.name, key, value})
	}
	for _, e := range entries {
		_, err := t.awaitValues(ctx, e.key, e.value)
		if errors.As(err, &wrongValues{}) {
			err = t.unlessKnown(anomaly, err)
		}
		if err != nil {
			return withExample(e.name, err)
		}
	}
	if len(refused) > 0 {
		return skipped(
			"the store refused " + strings.Join(refused, ", ") + "; all others were returned unchanged",
		)
	}
	return nil
}
