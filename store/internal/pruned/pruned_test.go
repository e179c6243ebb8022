package pruned

import (
	"testing"

	"cartwheel/store/version"
)

func dot(node, epoch uint64) version.Dot {
	return version.Dot{Node: node, Epoch: epoch, Counter: epoch}
}

func TestOnlyTheLatestEntriesOfANodeAreRemembered(t *testing.T) {
	entries := version.Vector{dot(2, 5)}
	for epoch := range uint64(100) {
		entries = Join(entries, version.Vector{dot(1, 2*epoch+2)})
	}
	if len(entries) != PerNodeMax+1 || entries[0] != dot(1, 202-2*PerNodeMax) {
		t.Errorf("got %v, want the last %d entries of node 1, and that of node 2", entries, PerNodeMax)
	}

	for d, want := range map[version.Dot]bool{
		dot(1, 2): true, dot(1, 200): true, dot(2, 5): true,
		dot(1, 199): false, dot(1, 202): false, dot(2, 1): false, dot(3, 1): false,
	} {
		if got := Covers(entries, d); got != want {
			t.Errorf("covers %v: got %t, want %t", d, got, want)
		}
	}
}
