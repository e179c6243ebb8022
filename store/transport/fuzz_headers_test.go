package transport

import (
	"testing"

	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/rpc"
)

// FuzzHeaders checks that a header is accepted only in the form in which nodes write it.
func FuzzHeaders(f *testing.F) {
	f.Add("1-2", "n1-7", "Bearer secret")
	f.Add("2-1", " ", "Basic x")
	f.Fuzz(func(t *testing.T, protocol, request, token string) {
		if p, err := parseProtocol(protocol); err == nil && (p.String() != protocol || p.Min < 1 || p.Max < p.Min) {
			t.Errorf("%q became %v, want a valid range with the same text", protocol, p)
		}
		ctx := metadata.NewIncomingContext(t.Context(),
			metadata.Pairs(rpc.HeaderRequest, request, rpc.HeaderToken, token))
		if id := incomingRequestID(ctx); id != "" && (id != request || len(id) > store.RequestIDSizeMax) {
			t.Errorf("the request %q became %q, want it unchanged within the size limit, or dropped", request, id)
		}
		if got := tokenFromContext(ctx); got != "" && rpc.Bearer+got != token {
			t.Errorf("the token of %q became %q", token, got)
		}
	})
}
