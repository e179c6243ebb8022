package transport

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/rpc"
)

func TestSlowAndFailedCallsAreLoggedWithinALimit(t *testing.T) {
	var log strings.Builder
	var now time.Duration
	s := &Server{Services: Services{
		Now: func() time.Duration { return now }, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}.withDefaults()}
	s.logSlowOrFailedCall("get", "fast", time.Millisecond, nil)
	s.logSlowOrFailedCall("get", "mistaken", 0, rpc.Encode(store.ErrInvalid, ""))
	s.logSlowOrFailedCall("get", "drained", 0, rpc.Encode(store.ErrDraining, ""))
	if log.Len() > 0 {
		t.Errorf("logged %s, want nothing", log.String())
	}

	for range logLinesPerSecondMax + 3 {
		s.logSlowOrFailedCall("get", "slow", s.SlowAfter, nil)
	}

	now += time.Second
	s.logSlowOrFailedCall("put", "failed", 0, status.Error(codes.Unavailable, "no quorum"))
	for text, want := range map[string]int{"call was slow": logLinesPerSecondMax, "call failed": 1, "not_logged=3": 1} {
		if got := strings.Count(log.String(), text); got != want {
			t.Errorf("%d lines with %q, want %d", got, text, want)
		}
	}
}
