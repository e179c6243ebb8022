package shaper

import (
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartwheel/harness"
)

var peer = netip.MustParseAddr("10.213.0.11")

func TestLinkUnderNoFaultLetsEverythingPass(t *testing.T) {
	f := &faultTable{}
	if err := f.set(map[string][]Fault{"10.213.0.12": {{"f1", harness.Shape{
		Delay:     1,
		Duplicate: 1,
	}}}}); err != nil {
		t.Fatal(err)
	}
	if got := f.actionFor(peer, 0, 100); got != (packetAction{}) {
		t.Errorf("got %+v, want nothing done", got)
	}
	if err := f.set(map[string][]Fault{"n2": nil}); err == nil {
		t.Error("an invalid sender address was accepted")
	}
}

// Effects with probability 0 never happen, and those with 1 always do. The delays of all faults
// add up, and each fault counts the packets that it affected.
func TestPacketActionsMatchShapes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sure := rapid.SampledFrom([]float64{0, 1})
		var faults []Fault
		var want packetAction
		var least time.Duration
		jitter := false
		hit := map[string]bool{}
		for _, name := range []string{"f1", "f2"} {
			s := harness.Shape{
				Delay:     time.Duration(rapid.IntRange(0, 1000).Draw(t, "delay")),
				Jitter:    time.Duration(rapid.SampledFrom([]int{0, 500}).Draw(t, "jitter")),
				Duplicate: sure.Draw(t, "duplicate"), Reorder: sure.Draw(t, "reorder"),
				Corrupt: sure.Draw(t, "corrupt"),
				Loss:    sure.Draw(t, "loss"), // the shaper must ignore it
			}
			faults = append(faults, Fault{name, s})
			least += s.Delay
			if s.Reorder == 1 {
				least += reorderDelay
			}
			jitter = jitter || s.Jitter > 0
			want.duplicates += int(s.Duplicate)
			want.corrupted = want.corrupted || s.Corrupt == 1
			hit[name] = s.Delay > 0 || s.Duplicate+s.Reorder+s.Corrupt > 0 || s.Jitter > 0
		}

		s := &faultTable{}
		if err := s.set(map[string][]Fault{peer.String(): faults}); err != nil {
			t.Fatal(err)
		}

		got := s.actionFor(peer, 0, 100)
		most := least
		if jitter {
			most += 2 * 500
		}
		if got.delay < least || got.delay > most || got.duplicates != want.duplicates ||
			got.corrupted != want.corrupted || got.lost {
			t.Fatalf("under %+v: got %+v; want a delay of %v to %v, duplicates %v, corrupted %v, and no loss",
				faults, got, least, most, want.duplicates, want.corrupted)
		}

		for _, f := range faults {
			if n := s.hitCounts()[peer.String()][f.Name]; f.Shape.Jitter == 0 && (n == 1) != hit[f.Name] {
				t.Fatalf("under %+v: %s counts %d; want one hit: %t", faults, f.Name, n, hit[f.Name])
			}
		}
	})
}

func TestRateLimitedLinkQueuesUntilFull(t *testing.T) {
	f := &faultTable{}
	if err := f.set(map[string][]Fault{peer.String(): {{"f1", harness.Shape{Rate: 1000}}}}); err != nil {
		t.Fatal(err)
	}

	for i := range 21 { // simultaneous packets that take 0.1 s each
		got := f.actionFor(peer, time.Minute, 100)
		if want := time.Duration(i+1) * 100 * time.Millisecond; got.lost || got.delay != want {
			t.Fatalf("packet %d: got %+v, want it %s later", i, got, want)
		}
	}

	if got := f.actionFor(peer, time.Minute, 100); !got.lost {
		t.Errorf("two seconds are queued: got %+v, want it lost", got)
	}
	if got := f.actionFor(peer, 2*time.Minute, 100); got.lost || got.delay != 100*time.Millisecond {
		t.Errorf("a minute later: got %+v, want the link free again", got)
	}
	if got := f.hitCounts()[peer.String()]["f1"]; got != 23 {
		t.Errorf("got %d packets counted, want 23", got)
	}

	if err := f.set(map[string][]Fault{peer.String(): {{
		"f1",
		harness.Shape{Delay: 1},
	}}}); err != nil || f.hitCounts()[peer.String()]["f1"] != 23 {
		t.Errorf("a fault that stays lost its count: %v, %v; want 23", f.hitCounts(), err)
	}
}

func TestCorruptionFlipsOnePayloadBit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		head := rapid.IntRange(5, 15).Draw(t, "header words")
		packet := rapid.SliceOfN(rapid.Byte(), head*4+1, head*4+50).Draw(t, "packet")
		packet[0] = 0x40 | byte(head)
		got := flipPayloadBit(packet, rapid.IntRange(0, 1<<20).Draw(t, "bit"))
		bits := 0
		for i := range packet {
			diff := packet[i] ^ got[i]
			if diff != 0 && i < head*4 {
				t.Fatalf("byte %d of a header of %d bytes changed", i, head*4)
			}
			for ; diff != 0; diff &= diff - 1 {
				bits++
			}
		}
		if bits != 1 || len(got) != len(packet) {
			t.Fatalf("%d bits changed, want one", bits)
		}
	})
	for _, short := range [][]byte{nil, {0x45}, append([]byte{0x45}, make([]byte, 19)...)} {
		if got := flipPayloadBit(short, 7); len(got) != len(short) {
			t.Errorf("%v became %v, want the same length", short, got)
		}
	}
}

func TestSenderIsReadFromTheHeader(t *testing.T) {
	packet := append([]byte{0x45, 11: 0}, 10, 213, 0, 11, 10, 213, 0, 12)
	if from, to, ok := packetAddresses(packet); !ok || from != peer || to != peer.Next() {
		t.Errorf("got %v, %v, %v; want %v, %v, true", from, to, ok, peer, peer.Next())
	}

	six := []byte{0x60, 8: 0xfd, 23: 1, 24: 0xfd, 39: 2, 40: 0}
	if from, to, _ := packetAddresses(six); from.String() != "fd00::1" || to.String() != "fd00::2" {
		t.Errorf("IPv6: got %v, %v; want fd00::1, fd00::2", from, to)
	}
	if got := flipPayloadBit(six, 0); got[ipv6HeaderBytes] != 1 {
		t.Errorf("IPv6: the payload was not corrupted: %v", got)
	}

	for _, odd := range [][]byte{nil, packet[:19], append([]byte{0x60}, packet[1:]...)} {
		if got, _, ok := packetAddresses(odd); ok {
			t.Errorf("got %v of %v, want no address", got, odd)
		}
	}
}
