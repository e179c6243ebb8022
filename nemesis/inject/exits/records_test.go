package exits

import (
	"encoding/binary"
	"regexp"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// acctV3 is the struct of acct(5).
type acctV3 struct {
	Flag, Version                         byte
	Terminal                              uint16
	Status, UID, GID, PID, Parent, Begins uint32
	Age                                   float32
	Usage                                 [8]uint16
	Name                                  [16]byte
}

func TestDecodeRecordsFindsIDsNamesAndFailures(t *testing.T) {
	type ending struct {
		status  uint32
		ticks   float32
		failure string
	}
	endings := []ending{{0, 0, ""}, {1 << 8, 49, ""}, {1 << 8, 50, "status 1"}, {15, 0, ""}, {0x8b, 0, "SIGSEGV"}}

	rapid.Check(t, func(t *rapid.T) {
		var data []byte
		var want []record
		for range rapid.IntRange(0, 4).Draw(t, "records") {
			end := rapid.SampledFrom(endings).Draw(t, "ending")
			r := record{
				pid: rapid.IntRange(1, 1<<22).Draw(t, "pid"), parent: rapid.IntRange(0, 1<<22).Draw(t, "parent"),
				name: rapid.StringMatching(`[!-~]{1,16}`).Draw(t, "name"), failure: end.failure,
			}

			a := acctV3{Version: 3, Status: end.status, PID: uint32(r.pid), Parent: uint32(r.parent), Age: end.ticks}
			copy(a.Name[:], r.name)
			data, _ = binary.Append(data, binary.NativeEndian, a) // it has a fixed size
			want = append(want, r)
		}

		if got, err := decodeRecords(data); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want)
		}
	})
}

func FuzzDecodeRecords(f *testing.F) {
	for _, a := range []acctV3{{Version: 2}, {Version: 3}, {Version: 3, Name: [16]byte{'a', '\n', 0xff}}} {
		data, _ := binary.Append(nil, binary.NativeEndian, a)
		f.Add(data)
	}

	word := regexp.MustCompile(`^[!-~]{1,16}$`)
	f.Fuzz(func(t *testing.T, data []byte) {
		records, _ := decodeRecords(data)
		for _, r := range records {
			if !word.MatchString(r.name) || !r.descendsFromInit(records, []int{r.parent}) {
				t.Errorf("got %+v, want a printable name and a parent", r)
			}
		}
	})
}

func TestDescendsFromInitFollowsParentsThatHaveExited(t *testing.T) {
	exited := []record{{pid: 3, parent: 2}, {pid: 4, parent: 3}, {pid: 7}, {pid: 8, parent: 9}, {pid: 9, parent: 8}}
	for parent, want := range map[int]bool{0: false, 1: true, 2: true, 4: true, 6: false, 7: false, 8: false} {
		if got := (record{pid: 10, parent: parent}).descendsFromInit(exited, []int{2}); got != want {
			t.Errorf("a child of %d: got %t, want %t", parent, got, want)
		}
	}
}
