package sim

import (
	"slices"
	"testing"

	"cartwheel/harness/reference/sim/disk"
	"cartwheel/store"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

func TestHintIsNoCopyOnceItsTargetHasIt(t *testing.T) {
	stored := func(key store.Key, target store.NodeID, counter uint64) storage.Hint {
		dot := version.Dot{Counter: counter}
		return storage.Hint{Key: key, Target: target, Set: version.Set{
			Vector: version.Vector{dot}, Versions: []version.Version{{Dot: dot}},
		}}
	}
	held := []storage.Hint{
		stored("delivered", "n1", 1), stored("superseded", "n1", 1), stored("newer", "n1", 2),
		stored("absent", "n1", 1), stored("for another", "n3", 1), stored("record", "", 1),
	}
	onTarget := []storage.Hint{
		stored("delivered", "", 1), stored("superseded", "", 2), stored("newer", "", 1),
		stored("for another", "", 1), stored("record", "", 1),
	}

	var r diskRecorder
	r.noteDeliveredHints("n2", "n1", held, onTarget)

	var got []string
	for _, position := range r.describeDisk("n2", disk.Contents{Copies: held}).Versions {
		got = append(got, r.record.Versions[position].Key)
	}
	if want := []string{"newer", "absent", "for another", "record"}; !slices.Equal(got, want) {
		t.Errorf("got copies of %q, want %q", got, want)
	}
}
