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
	// reorderDelay is the delay of a reordered packet. A round trip on a bridge takes under a
	// millisecond, so later packets are sure to overtake it.
	reorderDelay = 20 * time.Millisecond
	// maxQueueDelay is the maximum queueing delay of a rate-limited link. Further packets are
	// dropped, as by a router whose buffer is full.
	maxQueueDelay = 2 * time.Second
)

// A packetAction says what happens to a packet. The zero value lets it pass at once.
type packetAction struct {
	lost       bool // the link's queue is full
	delay      time.Duration
	duplicates int
	flipBit    int // if corrupted, the payload bit to flip, modulo the payload's length
	corrupted  bool
}

// A linkFault is a fault on one link.
type linkFault struct {
	Fault
	rand       *rand.Rand
	nextSendAt time.Duration // when a rate-limited link can send the next packet
	hits       uint64
}

func newLinkFault(f Fault, from netip.Addr) *linkFault {
	h := fnv.New64a()
	fmt.Fprintf(h, "%s %s", f.Name, from) // a hash never fails
	return &linkFault{Fault: f, rand: rand.New(rand.NewPCG(h.Sum64(), 0))}
}

// applyTo applies the fault to a packet's fate. It draws every random number regardless of earlier
// outcomes, so that the effects are independent. now is monotonic, and size is in bytes.
func (l *linkFault) applyTo(a *packetAction, now time.Duration, size int) {
	s, before := l.Shape, *a
	if s.Rate > 0 {
		start := max(now, l.nextSendAt)
		if start-now > maxQueueDelay {
			a.lost = true
		} else {
			l.nextSendAt = start + time.Duration(float64(size)/float64(s.Rate)*float64(time.Second))
			a.delay += l.nextSendAt - now
		}
	}

	a.delay += s.Delay
	if s.Jitter > 0 {
		a.delay += time.Duration(l.rand.Int64N(int64(s.Jitter)))
	}
	if l.rand.Float64() < s.Reorder {
		a.delay += reorderDelay
	}
	if l.rand.Float64() < s.Duplicate {
		a.duplicates++
	}

	if bit := l.rand.IntN(1 << 20); l.rand.Float64() < s.Corrupt {
		a.corrupted, a.flipBit = true, bit
	}
	if *a != before {
		l.hits++
	}
}

// faultTable holds the active faults. It is safe for concurrent use.
type faultTable struct {
	mu    sync.Mutex
	links map[netip.Addr][]*linkFault
}

// set replaces the active faults, unless links is nil. A fault that stays active keeps its count.
func (t *faultTable) set(links map[string][]Fault) error {
	if links == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()

	next := map[netip.Addr][]*linkFault{}
	for text, faults := range links {
		from, err := netip.ParseAddr(text)
		if err != nil {
			return fmt.Errorf("link from %q: %w", text, err)
		}
		for _, f := range faults {
			l := newLinkFault(f, from)
			for _, old := range t.links[from] {
				if old.Name == f.Name {
					l.hits = old.hits
				}
			}
			next[from] = append(next[from], l)
		}
	}

	t.links = next
	return nil
}

func (t *faultTable) hitCounts() map[string]map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	hit := map[string]map[string]uint64{}
	for from, ds := range t.links {
		byFault := map[string]uint64{}
		for _, f := range ds {
			byFault[f.Name] = f.hits
		}
		hit[from.String()] = byFault
	}
	return hit
}

// actionFor applies all active faults of a link to one packet.
func (t *faultTable) actionFor(from netip.Addr, now time.Duration, size int) (a packetAction) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.links[from] {
		l.applyTo(&a, now, size)
	}
	return a
}

// ipv6HeaderBytes is the size of the fixed IPv6 header, in bytes.
const ipv6HeaderBytes = 40

// flipPayloadBit returns a copy of an IP packet with one bit flipped after the IP header. It does
// not update checksums, because the receiver must detect the corruption.
func flipPayloadBit(packet []byte, bit int) []byte {
	if len(packet) == 0 {
		return packet
	}

	head := int(packet[0]&0xf) * 4
	if packet[0]>>4 == 6 {
		head = ipv6HeaderBytes
	}
	if len(packet) <= head {
		return packet
	}

	bit %= (len(packet) - head) * 8
	spoilt := append([]byte(nil), packet...)
	spoilt[head+bit/8] ^= 1 << (bit % 8)
	return spoilt
}

// packetAddresses reads the source and destination of an IPv4 or IPv6 packet.
func packetAddresses(packet []byte) (from, to netip.Addr, ok bool) {
	switch {
	case len(packet) >= 20 && packet[0]>>4 == 4:
		return netip.AddrFrom4([4]byte(packet[12:])), netip.AddrFrom4([4]byte(packet[16:])), true
	case len(packet) >= ipv6HeaderBytes && packet[0]>>4 == 6:
		return netip.AddrFrom16([16]byte(packet[8:])), netip.AddrFrom16([16]byte(packet[24:])), true
	}
	return from, to, false
}
