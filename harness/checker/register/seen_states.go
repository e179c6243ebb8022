package register

import "math/bits"

// seenStates is a hash set of the states that a search has expanded. A state subsumes those that
// differ from it only by having used more optional operations.
type seenStates struct {
	width, exactWords int // words per state, and how many of them must match exactly
	count             int
	chunks            [][]uint64
	next              []int32 // hash chain: 1-based index of the next state, or 0 at the end
	buckets           []int32
}

const statesInChunk = 1 << 10

func (m *seenStates) bytes() int64 {
	return int64(len(m.chunks))*int64(m.width)*statesInChunk*8 + 4*int64(cap(m.next)+cap(m.buckets))
}

func (m *seenStates) at(i int32) searchState {
	from := int(i) % statesInChunk * m.width
	return m.chunks[i/statesInChunk][from : from+m.width]
}

func (m *seenStates) bucket(s searchState) int {
	h := uint64(0)
	for _, w := range s[:m.exactWords] {
		hi, lo := bits.Mul64(h^w^0x9e3779b97f4a7c15, 0xd6e8feb86659fd93)
		h = hi ^ lo
	}
	return int(h & uint64(len(m.buckets)-1))
}

// add inserts a state. It returns false if an existing state subsumes it.
func (m *seenStates) add(s searchState) bool {
	if m.count >= len(m.buckets) {
		m.grow()
	}

	b := m.bucket(s)
	for i := m.buckets[b]; i != 0; i = m.next[i-1] {
		if m.subsumes(m.at(i-1), s) {
			return false
		}
	}
	if m.count%statesInChunk == 0 {
		m.chunks = append(m.chunks, make([]uint64, m.width*statesInChunk))
	}

	copy(m.at(int32(m.count)), s)
	m.next = append(m.next, m.buckets[b])
	m.count++
	m.buckets[b] = int32(m.count)
	return true
}

func (m *seenStates) subsumes(old, s searchState) bool {
	for i, w := range old {
		if i < m.exactWords && w != s[i] || w&^s[i] != 0 {
			return false
		}
	}
	return true
}

func (m *seenStates) grow() {
	m.buckets = make([]int32, max(256, 4*len(m.buckets)))
	for i := range m.count {
		b := m.bucket(m.at(int32(i)))
		m.next[i], m.buckets[b] = m.buckets[b], int32(i+1)
	}
}
