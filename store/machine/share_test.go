package machine

import (
	"context"
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
)

func TestNodesDivideTheProcessorsWithinTheirQuota(t *testing.T) {
	for _, c := range []struct{ processors, quota, nodes, want int }{
		{2, 2, 3, 1}, {8, 8, 3, 3}, {64, 4, 2, 4}, {1, 1, 1000, 1},
	} {
		if got := processorsPerNode(c.processors, c.quota, c.nodes); got != c.want {
			t.Errorf("%+v: got %d, want %d", c, got, c.want)
		}
	}
}

func TestOnlyAddressesOfThisMachineCount(t *testing.T) {
	if n := countLocalAddresses(t.Context(), []string{
		"127.0.0.1:1", "127.0.0.2:1", "[::1]:2", "203.0.113.7:1", "[2001:db8::1]:1", "",
	}); n != 3 {
		t.Errorf("got %d, want 3", n)
	}
}

func TestShareFollowsTheMembers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))

	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := NewShare()
		s.SetMembers(nil) // must not block before Keep runs
		crowd := make([]string, runtime.NumCPU()+1)
		for i := range crowd {
			crowd[i] = "127.0.0.1:7070"
		}
		s.SetMembers(crowd)
		go s.Keep(ctx, slog.New(slog.DiscardHandler))
		if synctest.Wait(); runtime.GOMAXPROCS(0) != 1 {
			t.Errorf("in a crowd it uses %d processors", runtime.GOMAXPROCS(0))
		}
		s.SetMembers(crowd[:1])
		if synctest.Wait(); runtime.GOMAXPROCS(0) != all {
			t.Errorf("alone it uses %d processors of %d", runtime.GOMAXPROCS(0), all)
		}
	})
}
