package storage

import (
	"errors"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/merkle"
)

// fixedClocks is a ClusterClock with fixed times, in seconds since 1970.
type fixedClocks struct{ now, passed int64 }

func (c *fixedClocks) Now() time.Time    { return time.Unix(c.now, 0) }
func (c *fixedClocks) Latest() time.Time { return c.Now() }
func (c *fixedClocks) Passed() time.Time { return time.Unix(c.passed, 0) }

// putExpiring puts values that each expire before the next, until it has written most of them or a
// put fails.
func putExpiring(t *testing.T, c *fixedClocks, agree bool, sizeBytes, most int) (n int, err error) {
	r := openReplica(t, newDisk("a"))
	r.opts.Expiry = c
	for ; n < most; n++ {
		w := Write{Value: make([]byte, sizeBytes), TTL: time.Second, Buffered: true}
		if _, err := r.Put(t.Context(), 0, "beat", "", w); err != nil {
			return n, err
		}
		if c.now++; agree {
			c.passed = c.now
		}
	}
	return n, nil
}

func TestExpiredValuesDoNotCountTowardsTheSizeOfAKey(t *testing.T) {
	if n, err := putExpiring(t, &fixedClocks{}, true, 1<<20, 55); err != nil {
		t.Errorf("after %d puts: %v", n, err)
	}
}

func TestWithoutAMajorityExpiredValuesStayUpToALimit(t *testing.T) {
	n, err := putExpiring(t, &fixedClocks{}, false, 1, 2*versionsMax)
	if n != 1000 || !errors.Is(err, store.ErrSiblings) {
		t.Errorf("after %d puts: %v, want ErrSiblings after 1000", n, err)
	}
}

// The collector may be of an earlier release, which trusts its own clock.
func TestConfirmNeedsExpiryByOwnAndMajorityClocks(t *testing.T) {
	r := openReplica(t, newDisk("a"))
	s, err := r.Put(t.Context(), 0, "a", "", Write{TTL: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	leaves := []merkle.Leaf{{Key: "a", Sum: merkle.Sum(s.Fingerprint("a"))}}
	for c, want := range map[fixedClocks]bool{{10, 10}: true, {99, 9}: false, {9, 99}: false} {
		r.opts.Clock, r.opts.Expiry = &c, &c
		if equal, err := r.Confirm(t.Context(), 0, leaves); err != nil || equal[0] != want {
			t.Errorf("%+v: confirmed %v, %v, want %v", c, equal, err, want)
		}
	}
}
