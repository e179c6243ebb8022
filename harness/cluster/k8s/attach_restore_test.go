package k8s

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"cartwheel/harness/cluster/k8s/kube"
)

func TestAwaitRunning(t *testing.T) {
	const up = `{"running":{}}`
	for _, tt := range []struct {
		name, container, state, want string
	}{
		{"restarted", "new", up, ""},
		{"stale status of the killed container", "old", up, "has not been restarted"},
		{"crash loop", "new", `{"waiting":{"reason":"CrashLoopBackOff"}}`, "CrashLoopBackOff"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()

			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if requests.Add(1) > 1 && tt.want != "" {
					giveUp()
				}
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprintf(w, `{"metadata":{"uid":"u"},"status":{"phase":"Running","podIP":"192.0.2.1",
					"containerStatuses":[{"name":"db","containerID":"cri://%s","state":%s}]}}`, tt.container, tt.state)
			}))
			defer server.Close()

			config := filepath.Join(t.TempDir(), "config")
			if err := os.WriteFile(config, fmt.Appendf(nil, `clusters: [{name: c, cluster: {server: %q}}]
contexts: [{name: c, context: {cluster: c}}]
current-context: c`, server.URL), 0o600); err != nil {
				t.Fatal(err)
			}

			t.Setenv("KUBECONFIG", config)
			client, err := kube.Connect(kube.Options{Namespace: "shop"})
			if err != nil {
				t.Fatal(err)
			}

			c := Attach(Options{Client: client}, Workload{Pods: []string{"db-0"}, Container: "db"})
			n := c.node("n1")
			n.exitHidden, n.process.container = true, "old"
			err = c.awaitRunning(ctx, n)
			got := fmt.Sprint(err)
			if (err == nil) != (tt.want == "") || err != nil &&
				!(strings.Contains(got, tt.want) && strings.Contains(got, "kubectl -n shop delete pod db-0")) {
				t.Errorf("got %v, want %q with the command that repairs it", err, tt.want)
			}
		})
	}
}
