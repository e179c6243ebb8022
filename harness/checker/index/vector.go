package index

// A Vector is a causally closed set of a key's writes, stored like a version vector. The writes
// are divided into chains, in which each write supersedes the previous one. A closed set contains
// a prefix of every chain, and v[c] is the length of that prefix in chain c. Entries beyond the
// end of the vector are zero.
type Vector []int32

// At returns the number of writes of a chain that the set contains.
func (v Vector) At(chain int32) int32 {
	if int(chain) < len(v) {
		return v[chain]
	}
	return 0
}

// Join returns the union of v and u. It may modify v, and the result never aliases u.
func (v Vector) Join(u Vector) Vector {
	if len(v) < len(u) {
		grown := make(Vector, len(u))
		copy(grown, v)
		v = grown
	}
	for c, n := range u {
		v[c] = max(v[c], n)
	}
	return v
}

// Union returns the union of v and u without modifying either. If one contains the other, it
// returns that one. Most responses repeat an earlier one, so most vectors are shared.
func (v Vector) Union(u Vector) Vector {
	switch {
	case v.Covers(u):
		return v
	case u.Covers(v):
		return u
	}
	joined := make(Vector, max(len(v), len(u)))
	copy(joined, v)
	return joined.Join(u)
}

// With returns a copy of v that includes the write at a position of a chain. The write's causal
// past must already be in v.
func (v Vector) With(chain, pos int32) Vector {
	grown := make(Vector, max(len(v), int(chain)+1))
	copy(grown, v)
	grown[chain] = max(grown[chain], pos)
	return grown
}

// Covers reports whether u is a subset of v.
func (v Vector) Covers(u Vector) bool {
	if len(u) == 0 || len(v) >= len(u) && &v[0] == &u[0] {
		return true
	}
	for c, n := range u {
		if v.At(int32(c)) < n {
			return false
		}
	}
	return true
}
