package swift

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"cartwheel/harness"
)

func TestAnswersBecomeOutcomes(t *testing.T) {
	const noContainer = -1 // in place of a status
	for _, c := range []struct {
		name, f string
		status  int
		ends    harness.Kind
		shows   int
	}{
		{"found", harness.Get, 200, harness.OK, 1},
		{"absent", harness.Get, 404, harness.OK, 0},
		{"no container", harness.Get, noContainer, harness.Fail, 0},
		{"no route", harness.GetLocal, 412, harness.Fail, 0},
		{"stored", harness.Put, 201, harness.OK, 0},
		{"dropped", harness.Put, 202, harness.OK, 0},
		{"no quorum", harness.Put, 503, harness.Info, 0},
		{"no container", harness.Put, noContainer, harness.Fail, 0},
		{"deleted", harness.Delete, 204, harness.OK, 0},
		{"absent", harness.Delete, 404, harness.Info, 0},
		{"a newer object", harness.Delete, 409, harness.Info, 0},
	} {
		t.Run(c.f+" "+c.name, func(t *testing.T) {
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case c.status == noContainer:
					http.NotFound(w, r)
				case r.Method != http.MethodHead:
					w.WriteHeader(c.status)
					_, _ = io.WriteString(w, `"v1"`)
				}
			}))
			defer node.Close()
			op := harness.Op{F: c.f, Key: "k", ReadOnly: c.f == harness.GetLocal}
			op = harness.Perform(t.Context(), Open(Options{Address: node.Listener.Addr().String()}), op,
				harness.ReadOptions{}, harness.WriteOptions{})
			if op.Kind != c.ends || len(op.Siblings) != c.shows {
				t.Errorf("got %s (%s) with %v, want %s with %d siblings",
					op.Kind, op.Error, op.Siblings, c.ends, c.shows)
			}
		})
	}
}
