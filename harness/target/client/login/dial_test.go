package login

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestDoesNotWaitBehindAnAbandonedDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		base := Login{}.Transport()
		base.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			dials.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}

		client := NoRedirectClient(Login{}.HTTP(base, Scheme{}))
		client.Timeout = time.Second
		defer client.CloseIdleConnections()

		for range 3 {
			if _, err := client.Get("http://127.0.0.1/"); err == nil {
				t.Fatal("got an answer, want a timeout")
			}
		}
		if got := dials.Load(); got != 3 {
			t.Errorf("got %d dials, want one for each of 3 requests", got)
		}
	})
}
