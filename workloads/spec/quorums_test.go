package spec

import (
	"fmt"
	"strings"
	"testing"

	"cartwheel/harness/suite"
)

func TestQuorumsAreAppliedOrExplained(t *testing.T) {
	for _, c := range []struct{ n, r, w, workload, want string }{
		{"3", "1", "1", "cart", "replicas=3 R=1 W=1 on 5 nodes"},
		{"5", "", "", "register", "replicas=5 R=3 W=3 on 7 nodes"},
		{"", "1", "", "register", "needs R + W > N"},
		{"", "1", "", "cart-lww", "needs the default N, R and W"},
		{"", "4", "", "cart", `R="4": must be a number from 1 to 3`},
		{"three", "", "", "cart", `N="three": must be a number from 2 to 7`},
	} {
		q, err := readQuorums(func(name string) (string, bool) {
			return map[string]string{"N": c.n, "R": c.r, "W": c.w}[name], true
		})
		k, needs := q.applyTo(suite.Config{Workload: c.workload})

		got := fmt.Sprintf("%s R=%d W=%d on %d nodes; needs %s; %v", k.Settings, k.R, k.W, k.Nodes, needs, err)
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
