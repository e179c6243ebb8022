package riak_test

import (
	"io"
	"net/http"
	"slices"
	"testing"

	"cartwheel/harness"
)

func TestLocalCopiesAndOwners(t *testing.T) {
	answers := map[string]string{
		"/replica/owners/siblings/cartwheel/a%2B%2F": `["riak@10.0.0.1","riak@10.0.0.3"]`,
		"/replica/copy/siblings/cartwheel/none":      `[]`,
		"/replica/copy/siblings/cartwheel/a%2B%2F": `[{"value":"djE=","deleted":false},
			{"value":"","deleted":true}]`,
	}

	c := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answers[r.RequestURI] == "" {
			http.NotFound(w, r)
		}
		_, _ = io.WriteString(w, answers[r.RequestURI])
	}), "siblings").(harness.Doer)
	r, err := c.Do(t.Context(), harness.Op{F: harness.Owners, Key: "a+/"})
	if err != nil || !slices.Equal(r.Owners, []harness.NodeID{"10.0.0.1", "10.0.0.3"}) {
		t.Errorf("owners: %v, %v; want 10.0.0.1 and 10.0.0.3", r.Owners, err)
	}

	for key, want := range map[string][]string{"a+/": {"-", "v1"}, "none": nil} {
		r, err := c.Do(t.Context(), harness.Op{F: harness.GetLocal, Key: key})
		if err != nil || !slices.Equal(values(r), want) {
			t.Errorf("%s: got %v, %v; want %v", key, values(r), err, want)
		}
	}
	if _, err := c.Do(t.Context(), harness.Op{F: harness.GetLocal, Key: "unrouted"}); err == nil {
		t.Error("a node without the route was taken to have no copy")
	}
}
