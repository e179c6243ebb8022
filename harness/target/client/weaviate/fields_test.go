package weaviate

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestRequestsOfFields(t *testing.T) {
	const level, row = "?consistency_level=QUORUM", `{"properties":{"a":"1","c":"2","key":"6b"}}`
	read := harness.Fields{Names: []string{"a", "b"}}
	for _, c := range []struct {
		f                    string
		fields               harness.Fields
		request, has, answer string
		want                 map[string]string
	}{
		{
			harness.PutFields,
			harness.Fields{Values: properties{"a": new("1")}, Create: true},
			"POST /v1/batch/objects" + level, `{"a":"1","key":"6b"}`,
			`[{"result":{"status":"SUCCESS"}}]`, nil,
		},
		{
			harness.PutFields,
			harness.Fields{Values: properties{"c": nil}},
			"PATCH " + objectPath("k") + level, `"properties":{"c":null}`, "", nil,
		},
		{harness.GetFields, read, "GET " + objectPath("k") + level, "", row, map[string]string{"a": "1"}},
		{harness.GetLocal, read, "GET " + objectPath("k") + "?node_name=n2", "", row, map[string]string{"a": "1"}},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got := r.Method + " " + r.URL.String()
			if !strings.Contains(got, "/schema/") && (got != c.request || !strings.Contains(string(body), c.has)) {
				t.Errorf("got %s with %s, want %s with %s", got, body, c.request, c.has)
			}
			_, _ = io.WriteString(w, c.answer)
		}))
		client := Open(Options{Address: node.Listener.Addr().String(), Name: "n2", Listed: true})
		got, err := client.(harness.Doer).Do(t.Context(), harness.Op{F: c.f, Key: "k", Fields: &c.fields})
		if err != nil || !maps.Equal(got.Fields, c.want) {
			t.Errorf("%s: got %v, %v; want %v", c.request, got.Fields, err, c.want)
		}
		node.Close()
	}
}
