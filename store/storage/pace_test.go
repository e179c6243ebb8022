package storage

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

func TestPausesShrinkWithCompactionBacklog(t *testing.T) {
	got := ""
	for waiting := range 10 {
		got += fmt.Sprint(pauseForBacklog(waiting), " ")
	}
	if want := "1ms 1ms 1ms 1ms 1ms 750µs 500µs 250µs 0s 0s "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTablesAreWrittenWithPausesUnlessWritesWait(t *testing.T) {
	for _, c := range []struct {
		name   string
		urgent int32
		want   bool
	}{{"as usual", 0, true}, {"writes are held up", 1, false}} {
		t.Run(c.name, func(t *testing.T) {
			var pauses atomic.Int32
			kv := openTestPebble(t, PebbleOptions{Pause: func(time.Duration) { pauses.Add(1) }})
			for i := range 20 { // many times keysPerPause
				b := &Batch{}
				for j := range 1000 {
					b.Set(fmt.Appendf(nil, "k%d-%d", j, i), make([]byte, 100))
				}
				if err := kv.Apply(b, false); err != nil {
					t.Fatal(err)
				}
			}

			kv.pacer.urgent.Add(c.urgent)
			if err := kv.db.Flush(); err != nil {
				t.Fatal(err)
			}
			if n := pauses.Load(); n > 0 != c.want {
				t.Errorf("%d pauses, want some: %t", n, c.want)
			}

			for i := range 20 {
				if _, ok, err := kv.Get(fmt.Appendf(nil, "k7-%d", i)); !ok || err != nil {
					t.Errorf("a key of the table: %t, %v; want true", ok, err)
				}
			}
		})
	}
}
