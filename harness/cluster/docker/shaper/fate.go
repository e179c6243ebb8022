package shaper

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

const (
	// overtaken is the delay of a reordered packet. A round trip on a bridge takes under a
	// millisecond, so later packets are sure to overtake it.
	overtaken = 20 * time.Millisecond
	// backlog is the maximum queueing delay of a rate-limited link. Further packets are dropped,
	// as by a router whose buffer is full.
	backlog = 2 * time.Second
)

// A fate says what happens to a packet. The zero value lets it pass at once.
type fate struct {
	lost   bool // the link's queue is full
	after  time.Duration
	copies int // number of duplicates
	flip   int // if spoilt, the payload bit to flip, modulo the payload's length
	spoilt bool
}

// A disturbance is a fault on one link.
type disturbance struct {
	Fault
	rand *rand.Rand
	free time.Duration // when a rate-limited link can send the next packet
	hit  uint64
}

func newDisturbance(f Fault, from netip.Addr) *disturbance {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s %s", f.Name, from) // a hash never fails
	return &disturbance{Fault: f, rand: rand.New(rand.NewPCG(h.Sum64(), 0))}
}

// decide applies the fault to a packet's fate. It draws every random number regardless of earlier
// outcomes, so that the effects are independent. now is monotonic, and size is in bytes.
func (d *disturbance) decide(f *fate, now time.Duration, size int) {
	s, before := d.Shape, *f
	if s.Rate > 0 {
		start := max(now, d.free)
		if start-now > backlog {
			f.lost = true
		} else {
			d.free = start + time.Duration(float64(size)/float64(s.Rate)*float64(time.Second))
			f.after += d.free - now
		}
	}
	f.after += s.Delay
	if s.Jitter > 0 {
		f.after += time.Duration(d.rand.Int64N(int64(s.Jitter)))
	}
	if d.rand.Float64() < s.Reorder {
		f.after += overtaken
	}
	if d.rand.Float64() < s.Duplicate {
		f.copies++
	}
	if bit := d.rand.IntN(1 << 20); d.rand.Float64() < s.Corrupt {
		f.spoilt, f.flip = true, bit
	}
	if *f != before {
		d.hit++
	}
}

// state holds the active faults. It is safe for concurrent use.
type state struct {
	mu    sync.Mutex
	links map[netip.Addr][]*disturbance
}

// set replaces the active faults, unless links is nil. A fault that stays active keeps its count.
func (s *state) set(links map[string][]Fault) error {
	if links == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[netip.Addr][]*disturbance{}
	for text, faults := range links {
		from, err := netip.ParseAddr(text)
		if err != nil {
			return fmt.Errorf("link from %q: %w", text, err)
		}
		for _, f := range faults {
			d := newDisturbance(f, from)
			for _, old := range s.links[from] {
				if old.Name == f.Name {
					d.hit = old.hit
				}
			}
			next[from] = append(next[from], d)
		}
	}
	s.links = next
	return nil
}

func (s *state) hit() map[string]map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	hit := map[string]map[string]uint64{}
	for from, ds := range s.links {
		of := map[string]uint64{}
		for _, d := range ds {
			of[d.Name] = d.hit
		}
		hit[from.String()] = of
	}
	return hit
}

// decide applies all active faults of a link to one packet.
func (s *state) decide(from netip.Addr, now time.Duration, size int) (f fate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.links[from] {
		d.decide(&f, now, size)
	}
	return f
}

// ipv6Header is the size of the fixed IPv6 header, in bytes.
const ipv6Header = 40

// spoil returns a copy of an IP packet with one bit flipped after the IP header. It does not update
// checksums, because the receiver must detect the corruption.
func spoil(packet []byte, bit int) []byte {
	if len(packet) == 0 {
		return packet
	}
	head := int(packet[0]&0xf) * 4
	if packet[0]>>4 == 6 {
		head = ipv6Header
	}
	if len(packet) <= head {
		return packet
	}
	bit %= (len(packet) - head) * 8
	spoilt := append([]byte(nil), packet...)
	spoilt[head+bit/8] ^= 1 << (bit % 8)
	return spoilt
}

// endpoints reads the source and destination of an IPv4 or IPv6 packet.
func endpoints(packet []byte) (from, to netip.Addr, ok bool) {
	switch {
	case len(packet) >= 20 && packet[0]>>4 == 4:
		return netip.AddrFrom4([4]byte(packet[12:])), netip.AddrFrom4([4]byte(packet[16:])), true
	case len(packet) >= ipv6Header && packet[0]>>4 == 6:
		return netip.AddrFrom16([16]byte(packet[8:])), netip.AddrFrom16([16]byte(packet[24:])), true
	}
	return from, to, false
}
