package reference

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/crdt"
)

// Types of keys that hold CRDTs or listings. Such a key has the form TYPE/NAME, optionally
// preceded by a bucket.
const (
	CartKeys     = "carts"     // [harness.Add] and [harness.Remove] change items
	SumKeys      = "sums"      // a cart with one item, and [harness.Add] adds to its quantity
	SetKeys      = "sets"      // [harness.Add] and [harness.Remove] change elements
	CounterKeys  = "counters"  // [harness.Add] adds a number
	RegisterKeys = "registers" // [harness.Put] sets the value
	// Each element is a separate key below this one, and a read lists them. A duration in the
	// name, as in "listed-5s", sets the elements' time to live.
	ListedKeys = "listed"
)

// sumCartItem is the only item in a cart of SumKeys.
const sumCartItem = "item"

// keyType returns the type of a key, or "" for a plain key whose siblings the clients merge.
func keyType(key string) string {
	name, _, _ := strings.Cut(path.Base(path.Dir(key)), "-")
	switch name {
	case CartKeys, SumKeys, SetKeys, CounterKeys, RegisterKeys, ListedKeys:
		return name
	}
	return ""
}

// Do changes a value by the client library, as applications do.
func (s *clientSession) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	switch {
	case op.Page != nil:
		return s.scan(ctx, *op.Page)
	case op.TTL > 0: // a Doer gets no options, and the one workload with TTLs needs strict quorums
		_, err := s.requests.Put(ctx, store.Key(op.Key), []byte(op.Value), op.Context,
			store.WriteOptions{TTL: op.TTL, Mode: store.Strict})
		return harness.Reading{}, err
	}

	key, kind := store.Key(op.Key), keyType(op.Key)
	var err error
	switch kind + " " + op.F {
	case CartKeys + " " + harness.Add:
		err = s.kv.Cart(key).Add(ctx, op.Element, 1)
	case CartKeys + " " + harness.Remove:
		switch cart := s.kv.Cart(key); {
		case op.Element == "":
			err = cart.Clear(ctx)
		case len(op.Element)%2 == 0: // exercise both removal methods
			err = cart.RemoveItems(ctx, op.Element)
		default:
			err = cart.Remove(ctx, op.Element)
		}
	case SetKeys + " " + harness.Add:
		err = s.kv.Set(key).Add(ctx, op.Element)
	case SetKeys + " " + harness.Remove:
		if op.Element == "" {
			err = s.kv.Set(key).Clear(ctx)
		} else {
			err = s.kv.Set(key).Remove(ctx, op.Element)
		}
	case ListedKeys + " " + harness.Add:
		_, err = s.kv.Put(ctx, elementPrefix(key)+store.Key(op.Element), nil, nil,
			store.WriteOptions{TTL: elementTTL(op.Key)})
	case ListedKeys + " " + harness.Remove:
		err = s.removeKey(ctx, elementPrefix(key)+store.Key(op.Element))
	case SumKeys + " " + harness.Add, CounterKeys + " " + harness.Add:
		var n int
		if n, err = strconv.Atoi(op.Element); err != nil {
			return harness.Reading{}, harness.NotDone(fmt.Errorf("add %q: %w", op.Element, err))
		}
		if kind == SumKeys {
			err = s.kv.Cart(key).Add(ctx, sumCartItem, n)
		} else {
			err = s.kv.Counter(key).Add(ctx, int64(n))
		}
	default:
		err = harness.NotDone(fmt.Errorf("key %q has no %s", op.Key, op.F))
	}
	return harness.Reading{}, err
}

// scan lists one page of keys.
func (s *clientSession) scan(ctx context.Context, p harness.Page) (harness.Reading, error) {
	page, err := s.kv.List(ctx, store.Key(p.Prefix), store.Key(p.After), p.Limit)
	if err != nil {
		return harness.Reading{}, err
	}
	l := &harness.Listing{Next: string(page.Next)}
	for _, key := range page.Keys {
		l.Keys = append(l.Keys, string(key))
	}
	return harness.Reading{Listing: l}, nil
}

// readTypedValue reads a value by the client library.
func (s *clientSession) readTypedValue(ctx context.Context, key, kind string) (harness.Reading, error) {
	k := store.Key(key)
	switch kind {
	case CartKeys, SumKeys:
		items, err := s.kv.Cart(k).Items(ctx)
		return singleValueReading(cartText(kind, items), err)
	case SetKeys:
		elements, err := s.kv.Set(k).Elements(ctx)
		return singleValueReading(encodeElements(elements), err)
	case CounterKeys:
		n, err := s.kv.Counter(k).Value(ctx)
		return singleValueReading(strconv.FormatInt(n, 10), err)
	case ListedKeys:
		elements, err := listElements(ctx, s.kv, k)
		return singleValueReading(encodeElements(elements), err)
	}

	value, found, err := s.kv.Register(k).Get(ctx)
	if err == nil && !found {
		return harness.Reading{}, nil
	}
	return singleValueReading(string(value), err)
}

// elementTTL returns how long the elements of a key of ListedKeys live; 0: for ever.
func elementTTL(key string) time.Duration {
	_, text, _ := strings.Cut(path.Base(path.Dir(key)), "-")
	ttl, err := time.ParseDuration(text)
	if err != nil {
		return 0
	}
	return ttl
}

// elementPrefix is the prefix of the elements of a key of ListedKeys.
func elementPrefix(key store.Key) store.Key { return key + "/" }

// listElements returns the elements of a key of ListedKeys. The pages are small, so that there are
// several.
func listElements(ctx context.Context, c *client.Client, key store.Key) (elements []string, err error) {
	const pageKeys = 7
	var page store.KeyPage
	for more := true; more; more = page.Next != "" {
		if page, err = c.List(ctx, elementPrefix(key), page.Next, pageKeys); err != nil {
			return nil, err
		}
		for _, k := range page.Keys {
			elements = append(elements, strings.TrimPrefix(string(k), string(elementPrefix(key))))
		}
	}
	return elements, nil
}

// removeKey deletes what a read of the key shows.
func (s *clientSession) removeKey(ctx context.Context, key store.Key) error {
	seen, err := s.kv.Get(ctx, key, store.ReadOptions{})
	if err != nil || len(client.Live(seen.Siblings)) == 0 {
		return err
	}
	_, err = s.kv.Delete(ctx, key, seen.Context, store.WriteOptions{})
	return err
}

// mergeTypedSiblings decodes and merges the siblings of a typed key into one value.
func mergeTypedSiblings(kind string, siblings []store.Sibling) (harness.Reading, error) {
	var live [][]byte
	for _, s := range client.Live(siblings) {
		live = append(live, s.Value)
	}

	switch kind {
	case CartKeys, SumKeys:
		v, err := crdt.DecodeCart(live...)
		return singleValueReading(cartText(kind, v.Items()), err)
	case SetKeys:
		v, err := crdt.DecodeSet(live...)
		return singleValueReading(encodeElements(v.Elements()), err)
	case CounterKeys:
		v, err := crdt.DecodeCounter(live...)
		sum, overflowErr := v.Value()
		return singleValueReading(strconv.FormatInt(sum, 10), errors.Join(err, overflowErr))
	}

	v, err := crdt.DecodeRegister(live...)
	value, found := v.Value()
	if err == nil && !found {
		return harness.Reading{}, nil
	}
	return singleValueReading(string(value), err)
}

func singleValueReading(value string, err error) (harness.Reading, error) {
	if err != nil {
		return harness.Reading{}, err
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: value}}}, nil
}

// cartText formats a cart as a list that repeats an item if its quantity is above one. A wrong
// quantity then appears as a duplicate or lost element.
func cartText(kind string, items map[string]int) string {
	if kind == SumKeys {
		return strconv.Itoa(items[sumCartItem])
	}
	var all []string
	for _, item := range slices.Sorted(maps.Keys(items)) {
		for range min(items[item], 2) {
			all = append(all, item)
		}
	}
	return encodeElements(all)
}

// encodeElements writes elements in the form that histories use.
func encodeElements(elements []string) string {
	if elements == nil {
		elements = []string{}
	}
	text, _ := json.Marshal(map[string][]string{"items": elements}) // strings always marshal
	return string(text)
}
