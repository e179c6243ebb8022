package coordinator

import (
	"fmt"
	"testing"
	"time"

	"cartwheel/store"
)

func TestFastestOwnerBecomesTheRoutingHint(t *testing.T) {
	replies := []store.Reply{
		{Node: "a", RTT: 3}, {Node: "b", RTT: 1, State: store.ReplicaFailed}, {
			Node: "c", RTT: 2,
			State: store.ReplicaStale,
		}, {Node: "d", For: "b", RTT: 1},
	}
	if got := fastestOwner(place, replies); got != "c" {
		t.Errorf("got %q, want c", got)
	}
	if got := fastestOwner(place, nil); got != "" {
		t.Errorf("got %q, want nobody", got)
	}
}

func TestRepliesAreReportedInPreferenceOrder(t *testing.T) {
	r := requestReport{place: place, sent: 4, now: func() time.Duration { return 0 }}
	r.addResponse(replicaResponse{replicaRequest: replicaRequest{"d", "b"}}, store.ReplicaOK)
	r.addResponse(replicaResponse{replicaRequest: replicaRequest{"c", "c"}, err: store.ErrDown}, store.ReplicaOK)
	r.addResponse(replicaResponse{replicaRequest: replicaRequest{"a", "a"}, err: store.ErrCorrupt}, store.ReplicaOK)
	r.addSkipped("b")
	got := ""
	for _, reply := range r.snapshot().Replies {
		got += fmt.Sprintf("%s/%s:%s ", reply.Node, reply.For, reply.State)
	}

	if want := "a/:failed b/:skipped c/:skipped d/b:ok "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if r.sent != 3 {
		t.Errorf("sent is %d, want 3: one was refused before it left", r.sent)
	}
}
