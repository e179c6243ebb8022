package coordinator

import (
	"testing"

	"cartwheel/store/version"
)

// setFromLetters builds a version set from letters: "x" holds the write x, "xy" two siblings.
func setFromLetters(events string) (s version.Set) {
	for _, e := range events {
		actor := version.Actor{Node: uint64(e), Epoch: 1}
		s = s.Put(nil, version.Version{
			Dot:   version.Dot{Actor: actor, Counter: 1},
			Value: []byte(string(e)),
		})
	}
	return s
}

func TestStaleOwnersAreFound(t *testing.T) {
	newer := setFromLetters("x").Put(setFromLetters("x").Vector,
		version.Version{Dot: version.Dot{Actor: version.Actor{Node: 9, Epoch: 1}, Counter: 1}})
	for _, c := range []struct {
		name    string
		answers []replicaResponse
		behind  string
	}{
		{"nothing anywhere", []replicaResponse{
			{replicaRequest: replicaRequest{"a", "a"}, set: version.Set{}},
			{replicaRequest: replicaRequest{"b", "b"}, set: version.Set{}},
		}, ""},
		{"one has nothing", []replicaResponse{
			{replicaRequest: replicaRequest{"a", "a"}, set: setFromLetters("x")},
			{replicaRequest: replicaRequest{"b", "b"}, set: version.Set{}},
		}, "b"},
		{"each has something", []replicaResponse{
			{replicaRequest: replicaRequest{"a", "a"}, set: setFromLetters("x")},
			{replicaRequest: replicaRequest{"b", "b"}, set: setFromLetters("y")},
		}, "a b"},
		{"one has it superseded", []replicaResponse{
			{replicaRequest: replicaRequest{"a", "a"}, set: setFromLetters("x")},
			{replicaRequest: replicaRequest{"b", "b"}, set: newer},
		}, "a"},
		{"fallbacks are not repaired", []replicaResponse{
			{replicaRequest: replicaRequest{"a", "a"}, set: setFromLetters("x")},
			{replicaRequest: replicaRequest{"d", "b"}, set: version.Set{}},
		}, ""},
		{"fallbacks are believed", []replicaResponse{
			{replicaRequest: replicaRequest{"a", "a"}, set: version.Set{}},
			{replicaRequest: replicaRequest{"d", "b"}, set: setFromLetters("x")},
		}, "a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := mergeStates(c.answers)
			if got := names(staleOwners(place, c.answers, all)); got != c.behind {
				t.Errorf("behind: got %q, want %q", got, c.behind)
			}
		})
	}
}
