package weaviate

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"cartwheel/harness"
)

func TestAnswersBecomeOutcomes(t *testing.T) {
	const get, put, del = harness.Get, harness.Put, harness.Delete
	const noClass, hangsUp = -1, -2 // in place of a status
	failed := func(phase string) string {
		return `[{"result":{"status":"FAILED","errors":{"error":[{"message":"` + phase +
			`: cannot reach enough replicas"}]}}}]`
	}

	for _, c := range []struct {
		name, f string
		status  int
		body    string
		ends    harness.Kind
		value   string
	}{
		{"found", get, 200, `{"properties":{"value":"v1"}}`, harness.OK, "v1"},
		{"empty", get, 200, `{"properties":{"value":""}}`, harness.OK, ""},
		{"lost its value", get, 200, `{"properties":{"key":"6b"}}`, harness.OK, "(no value)"},
		{"absent", get, 404, "", harness.OK, ""},
		{"no class", get, noClass, "", harness.Fail, ""},
		{"no quorum", get, 500, "", harness.Fail, ""},
		{"stored", put, 200, `[{"result":{"status":"SUCCESS"}}]`, harness.OK, ""},
		{"first phase", put, 200, failed("broadcast"), harness.Info, ""},
		{"second phase", put, 200, failed("commit"), harness.Info, ""},
		{"no status", put, 200, `[{}]`, harness.Info, ""},
		{"no result", put, 200, `[]`, harness.Info, ""},
		{"half an answer", put, 200, `[{"res`, harness.Info, ""},
		{"no answer", put, hangsUp, "", harness.Info, ""},
		{"redirected", put, 307, "", harness.Info, ""},
		{"no class", put, noClass, "", harness.Fail, ""},
		{"deleted", del, 204, "", harness.OK, ""},
		{"first phase", del, 500, failed("broadcast"), harness.Info, ""},
		{"absent", del, 404, "", harness.Info, ""},
	} {
		t.Run(c.f+" "+c.name, func(t *testing.T) {
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case c.status == noClass:
					http.NotFound(w, r)
				case r.URL.Path == "/v1/schema/Cartwheel":
				case r.URL.RawQuery != "consistency_level=ALL":
					t.Errorf("got a request for %s, want consistency_level=ALL", r.URL)
				case c.status == hangsUp:
					panic(http.ErrAbortHandler)
				default:
					w.Header().Set("Location", "/elsewhere")
					w.WriteHeader(c.status)
					_, _ = io.WriteString(w, c.body)
				}
			}))
			defer node.Close()

			op := harness.Perform(t.Context(), Open(Options{Address: node.Listener.Addr().String(), Level: "all"}),
				harness.Op{F: c.f, Key: "k"}, harness.ReadOptions{}, harness.WriteOptions{})
			value := ""
			for _, s := range op.Siblings {
				value += s.Value
			}
			if op.Kind != c.ends || value != c.value {
				t.Errorf("got %s (%s) with %q, want %s with %q", op.Kind, op.Error, value, c.ends, c.value)
			}
		})
	}
}
