//go:build !nodrivers

package target

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"cartwheel/harness"
)

func TestNoClientFollowsARedirect(t *testing.T) {
	for _, name := range []string{"alternator", "etcd", "k2v", "riak", "swift", "weaviate"} {
		for _, status := range []int{301, 302, 303, 307, 308} {
			t.Run(fmt.Sprint(name, status), func(t *testing.T) {
				other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
					t.Error("another server got the request")
				}))
				defer other.Close()
				node := httptest.NewServer(http.RedirectHandler(other.URL, status))
				defer node.Close()
				for _, settings := range []map[string]string{
					{"user": "u", "password": "p"}, {"token": "t"},
				} {
					c, err := protocols()[name].Open(t.Context(), Hello{
						Address: node.Listener.Addr().String(), Workload: "register", Settings: settings,
					})
					if err != nil {
						t.Fatal(err)
					}
					_, get := c.Get(t.Context(), "k", harness.ReadOptions{})
					_, put := c.Put(t.Context(), "k", "v", nil, harness.WriteOptions{})
					if err := c.Close(); get == nil || put == nil || err != nil {
						t.Errorf("%v: get: %v, put: %v, close: %v", settings, get, put, err)
					}
				}
			})
		}
	}
}
