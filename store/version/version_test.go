package version

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartwheel/store"

	"github.com/cockroachdb/datadriven"
	"pgregory.net/rapid"
)

// A replicaModel models a few replicas of one key that follow the rules of package storage: a node
// issues each dot once, and starts a new actor after it has dropped the record.
type replicaModel struct {
	sets    []Set
	epochs  []uint64 // each node's epoch for its record; 0: it has no record
	counter []uint64 // node-wide
	writes  int
	seen    []Vector              // contexts that clients hold
	acked   map[store.WriteID]Dot // every write ever made
	covered map[store.WriteID]bool
}

func newReplicaModel(nodes int) *replicaModel {
	return &replicaModel{
		sets: make([]Set, nodes), epochs: make([]uint64, nodes), counter: make([]uint64, nodes),
		seen: []Vector{nil}, acked: map[store.WriteID]Dot{}, covered: map[store.WriteID]bool{},
	}
}

func writeID(n int) store.WriteID {
	var id store.WriteID
	copy(id[:], fmt.Sprintf("w%d", n))
	return id
}

// put makes node n write with a context, and notes which writes the context supersedes.
func (m *replicaModel) put(n int, past Vector) {
	m.counter[n]++
	if m.epochs[n] == 0 {
		m.epochs[n] = m.counter[n]
	}

	m.writes++
	id := writeID(m.writes)
	d := Dot{Actor{uint64(n), m.epochs[n]}, m.counter[n]}
	for old, dot := range m.acked {
		if past.Covers(dot) {
			m.covered[old] = true
		}
	}

	m.acked[id] = d
	m.sets[n] = m.sets[n].Put(past, Version{Dot: d, Value: []byte(id.String()), WriteID: id})
}

// randomStep draws one step: a put with a context some client holds, a read, a merge, or the
// loss of a record that another node has in full (a delivered hint).
func (m *replicaModel) randomStep(t *rapid.T) {
	a := rapid.IntRange(0, len(m.sets)-1).Draw(t, "a")
	b := rapid.IntRange(0, len(m.sets)-1).Draw(t, "b")
	switch rapid.SampledFrom([]string{"put", "read", "merge", "hand over"}).Draw(t, "step") {
	case "put":
		m.put(a, rapid.SampledFrom(m.seen).Draw(t, "context"))
	case "read":
		m.seen = append(m.seen, m.sets[a].Vector)
	case "merge":
		m.sets[a] = Merge(m.sets[a], m.sets[b])
		m.counter[a]++ // numbers are node-wide: other keys use them up
	case "hand over":
		if a != b {
			m.sets[b] = Merge(m.sets[b], m.sets[a])
			m.sets[a], m.epochs[a] = Set{}, 0
		}
	}
}

func drawReplicaModel(t *rapid.T) *replicaModel {
	m := newReplicaModel(rapid.IntRange(1, 4).Draw(t, "nodes"))
	for range rapid.IntRange(0, 25).Draw(t, "steps") {
		m.randomStep(t)
	}
	return m
}

func TestMergeIsAJoin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := drawReplicaModel(t)
		pick := func(name string) Set { return rapid.SampledFrom(m.sets).Draw(t, name) }
		a, b, c := pick("x"), pick("y"), pick("z")
		if x, y := Merge(a, b), Merge(b, a); !x.Equal(y) {
			t.Fatalf("not commutative:\n%v\n%v", x, y)
		}
		if x, y := Merge(Merge(a, b), c), Merge(a, Merge(b, c)); !x.Equal(y) {
			t.Fatalf("not associative:\n%v\n%v", x, y)
		}
		if x := Merge(a, a); !x.Equal(a) {
			t.Fatalf("not idempotent: %v, want %v", x, a)
		}

		for _, v := range a.Versions {
			kept := slices.ContainsFunc(Merge(a, b).Versions, func(o Version) bool { return o.Dot == v.Dot })
			if !kept && !b.Vector.Covers(v.Dot) {
				t.Fatalf("%v was dropped, though %v had not heard of it", v.Dot, b.Vector)
			}
		}
	})
}

// After all replicas are merged, exactly those writes remain that no later write's context
// covered.
func TestNoWriteIsLostAndNoneComesBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := drawReplicaModel(t)
		var all Set
		for _, s := range m.sets {
			all = Merge(all, s)
		}
		for id := range m.acked {
			if got, want := all.HasWrite(id), !m.covered[id]; got != want {
				t.Fatalf("write %s: present %v, want %v, in %v", id, got, want, all)
			}
		}
	})
}

func TestEncodingIsCanonicalAndExact(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.SampledFrom(drawReplicaModel(t).sets).Draw(t, "set")
		if len(s.Versions) > 0 && rapid.Bool().Draw(t, "tombstone") {
			s.Versions = slices.Clone(s.Versions)
			s.Versions[0] = Version{Dot: s.Versions[0].Dot, Tombstone: true, Stamp: -1}
		}
		got, err := DecodeSet(s.Encode())
		if err != nil || !got.Equal(s) {
			t.Fatalf("decode(encode(%v)) = %v, %v; want it unchanged", s, got, err)
		}
		if !bytes.Equal(got.Encode(), s.Encode()) || got.Fingerprint("k") != s.Fingerprint("k") {
			t.Fatalf("equal sets have unequal bytes: %x, %x", got.Encode(), s.Encode())
		}
	})
}

// Changing the key, or one byte of any field, changes the fingerprint.
func TestFingerprintsTellCopiesApart(t *testing.T) {
	dot := Dot{Actor{7, 1}, 3}
	base := Set{}.Put(nil, Version{Dot: dot, Value: []byte("v")})
	of := func(v Version) Set { return Set{}.Put(nil, v) }
	seen := map[Fingerprint]string{base.Fingerprint("k"): "base"}
	for name, c := range map[string]struct {
		key store.Key
		set Set
	}{
		"key":             {"l", base},
		"value":           {"k", of(Version{Dot: dot, Value: []byte("w")})},
		"longer value":    {"k", of(Version{Dot: dot, Value: []byte("v\x00")})},
		"empty value":     {"k", of(Version{Dot: dot, Value: []byte{}})},
		"tombstone":       {"k", of(Version{Dot: dot, Tombstone: true})},
		"dot":             {"k", of(Version{Dot: Dot{dot.Actor, 4}, Value: []byte("v")})},
		"epoch":           {"k", of(Version{Dot: Dot{Actor{7, 2}, 3}, Value: []byte("v")})},
		"write id":        {"k", of(Version{Dot: dot, Value: []byte("v"), WriteID: store.WriteID{1}})},
		"stamp":           {"k", of(Version{Dot: dot, Value: []byte("v"), Stamp: 1})},
		"sibling":         {"k", base.Put(nil, Version{Dot: Dot{dot.Actor, 4}, Value: []byte("v")})},
		"known, not held": {"k", Set{Vector: base.Vector}},
	} {
		f := c.set.Fingerprint(c.key)
		if other, ok := seen[f]; ok {
			t.Errorf("%s and %s have one fingerprint", name, other)
		}
		seen[f] = name
	}
}

func TestDamagedBytesNeverDecode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := drawReplicaModel(t)
		s := rapid.SampledFrom(m.sets).Draw(t, "set").Put(nil, Version{
			Dot:   Dot{Actor{9, 1}, 99},
			Value: []byte("v"),
		})
		b := s.Encode()
		i := rapid.IntRange(0, len(b)-1).Draw(t, "byte")
		b[i] ^= byte(rapid.IntRange(1, 255).Draw(t, "flip"))
		if got, err := DecodeSet(b); !errors.Is(err, store.ErrCorrupt) {
			t.Fatalf("byte %d flipped: got %v, %v, want ErrCorrupt", i, got, err)
		}
		if _, err := DecodeSet(b[:i]); i > 0 && !errors.Is(err, store.ErrCorrupt) {
			t.Fatalf("cut to %d bytes: got %v, want ErrCorrupt", i, err)
		}
	})
}

func TestTokenHoldsForItsKeyOnly(t *testing.T) {
	v := Vector{{Actor{1, 1}, 7}, {Actor{2, 3}, 4}}
	c := Token{Vector: v, Hint: "n3"}.Encode("cart")
	got, err := DecodeToken("cart", c)
	if err != nil || !got.Vector.Equal(v) || got.Hint != "n3" {
		t.Fatalf("got %v, %v, want the token back", got, err)
	}
	if _, err := DecodeToken("card", c); !errors.Is(err, store.ErrBadContext) {
		t.Errorf("another key: got %v, want ErrBadContext", err)
	}

	for i := range c {
		bad := slices.Clone(c)
		bad[i] ^= 1
		if _, err := DecodeToken("cart", bad); !errors.Is(err, store.ErrBadContext) ||
			strings.Contains(err.Error(), store.ErrCorrupt.Error()) {
			t.Errorf("bit of byte %d flipped: got %v, want ErrBadContext", i, err)
		}
	}

	if got, err := DecodeToken("cart", nil); err != nil || got.Vector != nil {
		t.Errorf("no token: got %v, %v, want the empty token", got, err)
	}
}

func TestRetriedWritesAreShownOnce(t *testing.T) {
	id := writeID(1)
	a := Set{}.Put(nil, Version{Dot: Dot{Actor{1, 1}, 1}, Value: []byte("milk"), WriteID: id})
	b := Set{}.Put(nil, Version{Dot: Dot{Actor{2, 1}, 1}, Value: []byte("milk"), WriteID: id})
	both := Merge(a, b)
	if got := both.Siblings(); len(both.Versions) != 2 || len(got) != 1 {
		t.Errorf("got %d versions shown as %d siblings, want 2 shown as 1", len(both.Versions), len(got))
	}
	if after := both.Put(both.Vector, Version{Dot: Dot{Actor{1, 1}, 2}}); len(after.Versions) != 1 {
		t.Errorf("got %v, want the context to supersede both copies", after)
	}
}

func FuzzDecodeSet(f *testing.F) {
	f.Add(Set{}.Put(nil, Version{Dot: Dot{Actor{1, 1}, 1}, Value: []byte("v")}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeSet(b)
		if err == nil && len(b) > 0 && !bytes.Equal(s.Encode(), b) {
			t.Errorf("accepted %x, which no Encode wrote: it writes %x", b, s.Encode())
		}
		// The checksum would reject nearly every input, so also try the input with a valid
		// checksum.
		if s, err := DecodeSet(appendChecksum(append([]byte{setFormat}, b...), 0)); err == nil {
			if again, err := DecodeSet(s.Encode()); err != nil || !again.Equal(s) {
				t.Errorf("decoded %v, which does not survive its own encoding: %v, %v", s, again, err)
			}
		}
	})
}

func FuzzDecodeToken(f *testing.F) {
	f.Add("k", []byte(Token{Vector: Vector{{Actor{1, 1}, 1}}, Hint: "n1"}.Encode("k")))
	f.Fuzz(func(t *testing.T, key string, b []byte) {
		if tok, err := DecodeToken(store.Key(key), b); err == nil && len(b) > 0 &&
			!bytes.Equal(tok.Encode(store.Key(key)), b) {
			t.Errorf("accepted %x, which no Encode wrote", b)
		}
	})
}

// Script: nodes a, b, c hold one key. Commands:
//
//	put NODE VALUE [ctx=NAME]   write there, with the context of an earlier read
//	read NODE as=NAME           note what a client saw
//	merge NODE... into=NODE     exchange states
func TestScriptHistories(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, file string) {
		sets, contexts, counter := map[string]Set{}, map[string]Vector{}, map[string]uint64{}
		datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
			var out strings.Builder
			for line := range strings.SplitSeq(strings.TrimSpace(d.Input), "\n") {
				f := strings.Fields(line)
				node := f[1]
				switch f[0] {
				case "put":
					counter[node]++
					var past Vector
					if len(f) > 3 {
						past = contexts[strings.TrimPrefix(f[3], "ctx=")]
					}
					dot := Dot{Actor{uint64(node[0]), 1}, counter[node]}
					sets[node] = sets[node].Put(past, Version{Dot: dot, Value: []byte(f[2])})
				case "read":
					contexts[strings.TrimPrefix(f[2], "as=")] = sets[node].Vector
				case "merge":
					to := strings.TrimPrefix(f[len(f)-1], "into=")
					for _, n := range f[1 : len(f)-1] {
						sets[to] = Merge(sets[to], sets[n])
					}
					node = to
				}
				fmt.Fprintf(&out, "%-28s %s: %s\n", line, node, formatSet(sets[node]))
			}
			return out.String()
		})
	})
}

// formatSet renders a set as values with their dots, and the vector as counters by node.
func formatSet(s Set) string {
	var values, vector []string
	for _, v := range s.Versions {
		values = append(values, fmt.Sprintf("%s@%c%d", v.Value, rune(v.Dot.Node), v.Dot.Counter))
	}
	for _, d := range s.Vector {
		vector = append(vector, fmt.Sprintf("%c%d", rune(d.Node), d.Counter))
	}
	return fmt.Sprintf("{%s} knows [%s]", strings.Join(values, " "), strings.Join(vector, " "))
}
