package version

import (
	"errors"
	"slices"
	"testing"

	"cartwheel/store"
)

// expiringSet returns a set with "milk", which expires at 10, and the sibling "bread", which does
// not.
func expiringSet() Set {
	dot := func(node uint64) Dot { return Dot{Actor{node, 1}, 1} }
	return Merge(
		Set{}.Put(nil, Version{Dot: dot(1), Value: []byte("milk"), Stamp: 5, Expires: 10}),
		Set{}.Put(nil, Version{Dot: dot(2), Value: []byte("bread"), Stamp: 7}),
	)
}

func TestVersionBecomesATombstoneWhenItExpires(t *testing.T) {
	s := expiringSet()
	for now, want := range map[int64][]string{9: {"milk", "bread"}, 10: {"†", "bread"}} {
		var got []string
		for _, v := range s.At(now).Siblings() {
			if v.Tombstone {
				got = append(got, "†")
				continue
			}
			got = append(got, string(v.Value))
		}
		if !slices.Equal(got, want) {
			t.Errorf("at %d: got %q, want %q", now, got, want)
		}
	}

	if string(s.Versions[0].Value) != "milk" {
		t.Error("the set itself has changed")
	}

	alone := Set{Vector: s.Vector, Versions: s.Versions[:1]}
	if s.Dead(99) || alone.Dead(9) || !alone.Dead(10) || (Set{}).Dead(99) {
		t.Error("dead is what has had no value since then")
	}
}

// Sets without an expiring version keep the old format, so that earlier releases can read them.
func TestOnlyExpiringVersionsNeedTheNewFormat(t *testing.T) {
	s := expiringSet()
	b := s.Encode()
	got, err := DecodeSet(b)
	if b[0] != expiringFormat || err != nil || !got.Equal(s) || got.Versions[0].Expires != 10 {
		t.Errorf("format %d: got %v, %v; want format %d and %v", b[0], got, err, expiringFormat, s)
	}

	plain := expiringSet()
	plain.Versions[0].Expires = 0
	if b := plain.Encode(); b[0] != setFormat {
		t.Errorf("a set that never expires has format %d", b[0])
	}
	if plain.Equal(s) || plain.Fingerprint("k") == s.Fingerprint("k") {
		t.Error("replicas would not notice that one of them lacks the time")
	}

	for from, to := range map[byte]Set{setFormat: s, expiringFormat: plain} {
		b := to.Encode()
		b[0] = from
		if _, err := DecodeSet(appendChecksum(b[:len(b)-4], 0)); !errors.Is(err, store.ErrCorrupt) {
			t.Errorf("a set in the other's format %d: %v", from, err)
		}
	}
}
