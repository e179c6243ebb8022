package admission

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
)

const mebibyte = 1 << 20

// A fakeHeap is the heap of a Memory with a limit of 600 MiB.
type fakeHeap struct {
	live, garbage int64 // MiB
	collections   int
}

func (h *fakeHeap) memory() *Memory {
	began := time.Now()
	m := NewMemory(600*mebibyte, func() time.Duration { return time.Since(began) })
	m.heapBytes = func() int64 { return (h.live + h.garbage) * mebibyte }
	m.collect = func() { h.garbage, h.collections = 0, h.collections+1 }
	return m
}

func TestMemoryRefusesNewWorkFirst(t *testing.T) {
	for name, c := range map[string]struct {
		heap           fakeHeap
		size           int
		admits, checks bool
	}{
		"room":                     {fakeHeap{live: 296}, mebibyte, true, true},
		"more than half":           {fakeHeap{live: 297}, mebibyte, false, true},
		"more than two thirds":     {fakeHeap{live: 397}, mebibyte, false, false},
		"only garbage":             {fakeHeap{live: 10, garbage: 500}, mebibyte, true, true},
		"small data":               {fakeHeap{live: 700}, LargeBytes - 1, true, true},
		"a huge record while idle": {fakeHeap{live: 150}, 128 * mebibyte, true, true},
	} {
		_, admitErr := c.heap.memory().Admit(c.size)
		checkErr := c.heap.memory().Check(c.size)
		if errors.Is(admitErr, store.ErrOverloaded) == c.admits ||
			errors.Is(checkErr, store.ErrOverloaded) == c.checks {
			t.Errorf("%s: got %v and %v, want success %t and %t", name, admitErr, checkErr, c.admits, c.checks)
		}
	}
}

func TestMemoryKeepsRoomUntilRelease(t *testing.T) {
	m := (&fakeHeap{live: 296}).memory()
	if err := m.Check(mebibyte); err != nil { // keeps nothing
		t.Fatal(err)
	}
	release, err := m.Admit(mebibyte)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Admit(mebibyte); !errors.Is(err, store.ErrOverloaded) {
		t.Errorf("before the release: got %v, want ErrOverloaded", err)
	}
	release()
	if _, err := m.Admit(mebibyte); err != nil {
		t.Errorf("after the release: %v", err)
	}
}

func TestMemoryPausesAfterAFutileCollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heap := &fakeHeap{live: 500}
		m := heap.memory()
		for range 10 {
			_ = m.Check(mebibyte)
		}
		heap.live, heap.garbage = 0, 500
		time.Sleep(futileCollectionPause)
		if err := m.Check(mebibyte); err != nil || heap.collections != 2 {
			t.Errorf("got %v after %d collections, want room after 2", err, heap.collections)
		}
	})
}

func TestMemoryRemembersTheLastSizeOfLargeKeys(t *testing.T) {
	m := NewMemory(mebibyte, func() time.Duration { return 0 })
	m.NoteSize("large", mebibyte)
	m.NoteSize("small", 10)
	if large, small := m.LastSize("large"), m.LastSize("small"); large != mebibyte || small != 0 {
		t.Errorf("got %d and %d, want %d and 0", large, small, mebibyte)
	}
	if m.NoteSize("large", 10); m.LastSize("large") != 10 {
		t.Errorf("after the key shrank: got %d, want 10", m.LastSize("large"))
	}
}

func TestUploadsEvictTheOldest(t *testing.T) {
	m := (&fakeHeap{}).memory() // 150 MiB for uploads
	ended, stalled, slow, fast := m.BeginUpload(), m.BeginUpload(), m.BeginUpload(), m.BeginUpload()
	wantEvicted := func(when string, want [4]bool) {
		t.Helper()
		var got [4]bool
		for i, u := range []*Upload{ended, stalled, slow, fast} {
			select {
			case <-u.Evicted():
				got[i] = true
			default:
			}
		}
		if got != want {
			t.Errorf("%s: got the evictions %v, want %v", when, got, want)
		}
	}

	ended.Received(100 * mebibyte)
	ended.End()
	stalled.Received(100 * mebibyte)
	slow.Received(50 * mebibyte)
	wantEvicted("at the limit", [4]bool{})

	fast.Received(1)
	stalled.Received(200 * mebibyte) // it has yet to notice
	wantEvicted("beyond the limit", [4]bool{false, true, false, false})

	fast.Received(200 * mebibyte)
	wantEvicted("with one huge message", [4]bool{false, true, true, false})
}
