package disk

import (
	"slices"
	"testing"
	"testing/synctest"
)

// survivors returns what a disk's second crash leaves of one synced and three unsynced writes.
func survivors(t *testing.T, seed uint64) (keys []string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := New(Options{Seed: seed})
		d.Mount()
		d.Crash()
		kv := open(t, d.Mount())
		for _, key := range []string{"a", "b", "c", "d"} {
			if err := set(kv, key, "1", key == "a"); err != nil {
				t.Fatal(err)
			}
		}
		d.Crash()
		closeKV(t, kv)
		again := open(t, d.Mount())
		defer closeKV(t, again)
		keys = contents(t, again)
	})
	return keys
}

func TestLaterCrashesKeepAPrefixOfTheLog(t *testing.T) {
	all, seen := []string{"a=1", "b=1", "c=1", "d=1"}, map[int]bool{}
	for seed := range uint64(40) {
		got := survivors(t, seed)
		if len(got) == 0 || !slices.Equal(got, all[:len(got)]) {
			t.Errorf("seed %d left %v, want the synced write and a prefix of the others", seed, got)
		}
		if again := survivors(t, seed); !slices.Equal(got, again) {
			t.Errorf("seed %d left %v, and then %v; want the same", seed, got, again)
		}
		seen[len(got)] = true
	}

	if len(seen) != len(all) {
		t.Errorf("the numbers of surviving writes were %v, want 1 to 4", seen)
	}
}

func TestTornChangeIsNeverComplete(t *testing.T) {
	for _, c := range []struct {
		synced, written string
		want            []string
	}{
		{"ab", "abcde", []string{"ab", "abc", "abcd"}},
		{"ab....", "abcde.", []string{"ab....", "abc...", "abcd.."}},
		{"ab.", "abcde", []string{"ab.", "abc", "abcd"}},
		{"ab", "ab", []string{"ab"}},
	} {
		for name := range uint64(6) {
			want := c.want[name%uint64(len(c.want))]
			if got := string(tornContents([]byte(c.synced), []byte(c.written), name)); got != want {
				t.Errorf("%q to %q, hash %d: got %q, want %q", c.synced, c.written, name, got, want)
			}
		}
	}
}
