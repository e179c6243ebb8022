package coordinator

import (
	"testing"

	"cartwheel/store/version"
)

// knownEvents builds a version set from letters: "x" holds the write x, "xy" two siblings.
func knownEvents(events string) (s version.Set) {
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
	newer := knownEvents("x").Put(knownEvents("x").Vector,
		version.Version{Dot: version.Dot{Actor: version.Actor{Node: 9, Epoch: 1}, Counter: 1}})
	for _, c := range []struct {
		name    string
		answers []answer
		behind  string
	}{
		{"nothing anywhere", []answer{
			{ask: ask{"a", "a"}, set: version.Set{}},
			{ask: ask{"b", "b"}, set: version.Set{}},
		}, ""},
		{"one has nothing", []answer{
			{ask: ask{"a", "a"}, set: knownEvents("x")},
			{ask: ask{"b", "b"}, set: version.Set{}},
		}, "b"},
		{"each has something", []answer{
			{ask: ask{"a", "a"}, set: knownEvents("x")},
			{ask: ask{"b", "b"}, set: knownEvents("y")},
		}, "a b"},
		{"one has it superseded", []answer{
			{ask: ask{"a", "a"}, set: knownEvents("x")},
			{ask: ask{"b", "b"}, set: newer},
		}, "a"},
		{"fallbacks are not repaired", []answer{
			{ask: ask{"a", "a"}, set: knownEvents("x")},
			{ask: ask{"d", "b"}, set: version.Set{}},
		}, ""},
		{"fallbacks are believed", []answer{
			{ask: ask{"a", "a"}, set: version.Set{}},
			{ask: ask{"d", "b"}, set: knownEvents("x")},
		}, "a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := join(c.answers)
			if got := names(behind(place, c.answers, all)); got != c.behind {
				t.Errorf("behind: got %q, want %q", got, c.behind)
			}
		})
	}
}
