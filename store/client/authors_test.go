package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/internal/testmark"
	"cartwheel/store"
	"cartwheel/store/crdt"
	"cartwheel/store/version"
)

func anyAuthor(crdt.Author) bool { return true }

// counterParts returns how many authors have changed the counter that a client reads, and its sum.
func counterParts(t *testing.T, c *Client) (authors int, sum int64) {
	t.Helper()
	v, err := readCRDT(t.Context(), c, "k", crdt.DecodeCounter)
	parts, decodeErr := version.DecodeSet(v.Encode()[1:])
	sum, sumErr := v.Value()
	if err := errors.Join(err, decodeErr, sumErr); err != nil {
		t.Fatal(err)
	}
	return len(parts.Vector), sum
}

func TestCounterGrowsWithConcurrentWritersOnly(t *testing.T) {
	for name, dir := range map[string]string{"one client": "", "a client for each add": t.TempDir()} {
		synctest.Test(t, func(t *testing.T) {
			s := &replicatedStore{replicas: make([]version.Set, 1), draw: func(n int) int { return n - 1 }}
			var mu sync.Mutex
			slow := &fakeConn{f: func(ctx context.Context, args, reply any) error {
				time.Sleep(time.Millisecond) // so that all calls overlap
				mu.Lock()
				defer mu.Unlock()
				return s.conn().f(ctx, args, reply)
			}}

			shared := New(slow, Options{})
			for range 25 {
				var adds sync.WaitGroup
				for range 8 {
					c := shared
					if dir != "" {
						c = New(slow, Options{AuthorsDir: dir})
					}
					adds.Go(func() { _ = c.Counter("k").Add(t.Context(), 1) }) // the sum shows a failure
				}
				adds.Wait()
			}
			if authors, sum := counterParts(t, shared); authors != 8 || sum != 200 {
				t.Errorf("%s: got %d authors and the sum %d, want 8 and 200", name, authors, sum)
			}
		})
	}
}

func TestCounterDoesNotGrowWithStaleReads(t *testing.T) {
	at := 0
	s := &replicatedStore{replicas: make([]version.Set, 2), draw: func(n int) int {
		if n == 2 {
			return at
		}
		return n - 1
	}}
	c := New(s.conn(), Options{})
	for i := range 20 {
		at = i % 2
		if err := c.Counter("k").Add(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
	}

	s.syncReplicas(true)
	if authors, sum := counterParts(t, c); authors != 2 || sum != 20 {
		t.Errorf("got %d authors and the sum %d, want 2 and 20", authors, sum)
	}
}

// If the next read misses an indeterminate write, its author would give two changes the same
// number.
func TestAuthorOfIndeterminateWriteIsNotUsedAgain(t *testing.T) {
	const replyIsLost, replyArrives = 2, 7
	var at, fate int
	s := &replicatedStore{replicas: make([]version.Set, 2), draw: func(n int) int {
		if n == 2 {
			return at
		}
		return fate
	}}
	c := New(s.conn(), Options{})

	fate = replyArrives
	if err := c.Counter("k").Add(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	s.syncReplicas(true)

	fate = replyIsLost
	if err := c.Counter("k").Add(t.Context(), 10); err == nil || Definite(err) {
		t.Fatalf("got %v, want an indeterminate write", err)
	}

	at, fate = 1, replyArrives
	if err := c.Counter("k").Add(t.Context(), 100); err != nil {
		t.Fatal(err)
	}

	s.syncReplicas(true)
	if _, sum := counterParts(t, c); sum != 111 {
		t.Errorf("got the sum %d, want 111", sum)
	}
}

func TestCounterRefusesOverflow(t *testing.T) {
	n := faultFreeClient().Counter("k")
	if err := n.Add(t.Context(), math.MaxInt64); err != nil {
		t.Fatal(err)
	}
	if err := n.Add(t.Context(), 1); !errors.Is(err, ErrOverflow) || !Definite(err) {
		t.Errorf("got %v, want a definite ErrOverflow", err)
	}
	if got, err := n.Value(t.Context()); got != math.MaxInt64 || err != nil {
		t.Errorf("got %d, %v; want the largest int64", got, err)
	}
}

func TestAuthorPoolHandsAnAuthorOutOnce(t *testing.T) {
	want := crdt.Author{ID: version.Actor{Node: math.MaxUint64, Epoch: 0xab}, Made: 12}
	for _, dir := range []string{"", t.TempDir()} {
		pool := newAuthorPool(dir)
		pool.keep("k", want)
		if got := pool.take("other", anyAuthor); got.Made > 0 {
			t.Errorf("%T: got %v for another key, want none", pool, got)
		}

		var winners atomic.Int32
		var takers sync.WaitGroup
		for range 8 {
			takers.Go(func() {
				if pool.take("k", anyAuthor) == want {
					winners.Add(1)
				}
			})
		}
		if takers.Wait(); winners.Load() != 1 {
			t.Errorf("%T: %d calls got the author, want 1", pool, winners.Load())
		}
	}
}

// useAuthor does with a pool what a change of a value does. It reports whether it found an author.
func useAuthor(pool authorPool, key store.Key) bool {
	found := pool.take(key, anyAuthor).Made > 0
	pool.keep(key, crdt.Author{Made: 1})
	return found
}

func TestAuthorPoolKeepsTheAuthorsOfManyKeys(t *testing.T) {
	testmark.Slow(t)
	for dir, keys := range map[string]int{"": 1_000_000, t.TempDir(): 10_100} {
		pool := newAuthorPool(dir)
		for i := range keys {
			useAuthor(pool, store.Key(fmt.Sprint(i)))
		}
		for i := 0; i < keys; i += 101 {
			if !useAuthor(pool, store.Key(fmt.Sprint(i))) {
				t.Fatalf("%T: got no author for key %d of %d, want the one that was kept", pool, i, keys)
			}
		}
	}
}

func TestMemoryAuthorsForgetUnusedKeysFirst(t *testing.T) {
	const limit, rounds = 1000, 10
	pool, misses := newMemoryAuthors(limit), 0
	for i := range rounds * limit {
		useAuthor(pool, store.Key(fmt.Sprint(i)))
		if !useAuthor(pool, "hot") {
			misses++
		}
	}

	// The hot key is at risk only at the moment when a generation begins, one time in a thousand.
	if keys := len(pool.recent) + len(pool.earlier); keys != limit || misses > rounds/2 {
		t.Errorf("got %d keys and %d new authors of the hot one, want %d and about 1", keys, misses, limit)
	}
	if useAuthor(pool, "0") {
		t.Error("got an author of the first key, want it to be forgotten")
	}
}

func TestFileAuthorsForgetUnusedKeysFirst(t *testing.T) {
	pool := fileAuthors{dir: t.TempDir(), filesPerShardMax: 2}
	shard, prefix := pool.locate("old")
	var neighbors []store.Key
	for i := 0; len(neighbors) < 2; i++ {
		if other, _ := pool.locate(store.Key(fmt.Sprint(i))); other == shard {
			neighbors = append(neighbors, store.Key(fmt.Sprint(i)))
		}
	}

	useAuthor(pool, "old")
	file := filepath.Join(shard, prefix+fmt.Sprintf(authorFileFormat, 0, 0, 1))
	if err := os.Chtimes(file, time.Time{}, time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	for _, key := range neighbors {
		useAuthor(pool, key)
	}

	got := [3]bool{useAuthor(pool, neighbors[0]), useAuthor(pool, neighbors[1]), useAuthor(pool, "old")}
	if want := [3]bool{true, true, false}; got != want {
		t.Errorf("found authors of two new keys and an old one: got %v, want %v", got, want)
	}
}

func TestAuthorsDirOffersNothingInACopy(t *testing.T) {
	dir, copied := t.TempDir(), t.TempDir()
	newAuthorPool(dir).keep("k", crdt.Author{Made: 1})
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if got := newAuthorPool(copied).take("k", anyAuthor); got.Made > 0 {
		t.Errorf("got %v, want none", got)
	}
}
