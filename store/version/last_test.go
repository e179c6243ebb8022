package version

import (
	"testing"

	"pgregory.net/rapid"

	"cartwheel/store"
)

// In any merge order, readers of a last-write-wins bucket see the same single version, and a
// non-empty set always shows one. Another store made keys unreadable with a merge that kept the
// clock and dropped the value.
func TestLastWriteIsTheSameInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var copies []Set
		for i := range rapid.IntRange(1, 4).Draw(t, "nodes") {
			v := Version{
				Dot: Dot{Actor{Node: uint64(i + 1), Epoch: 1}, 1}, Value: []byte{byte(i)},
				WriteID: store.WriteID{byte(i)},
				Stamp:   int64(rapid.IntRange(0, 2).Draw(t, "stamp")),
			}
			copies = append(copies, Set{}.Put(nil, v))
		}

		forth, back := Set{}, Set{}
		for i := range copies {
			forth = Merge(forth, copies[i])
			back = Merge(back, copies[len(copies)-1-i])
		}

		a, b := forth.LastWritten(), back.LastWritten()
		if len(a) != 1 || len(b) != 1 || a[0].WriteID != b[0].WriteID {
			t.Fatalf("got %v and %v, want the same single write", a, b)
		}

		for _, v := range forth.Versions {
			if v.WriteID == a[0].WriteID {
				for _, w := range forth.Versions {
					if w.Stamp > v.Stamp {
						t.Fatalf("%v was shown, %v is later", v, w)
					}
				}
			}
		}
	})
	if got := (Set{}).LastWritten(); got != nil {
		t.Errorf("LastWritten of an empty set = %v, want nil", got)
	}
}
