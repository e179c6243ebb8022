package docker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestResetClosesBothEndsOfItsLinkAndNoOtherConnection(t *testing.T) {
	needEngine(t)
	o := chatterOptions(t, runName(t))
	o.Nodes, o.Direct = 3, true
	c, ctx := startCluster(t, o), t.Context()
	if !slices.Contains(c.Shapes(), harness.ShapeReset) {
		t.Skip("the kernel cannot close sockets")
	}

	on := func(n harness.NodeID, script string) string {
		t.Helper()
		out, err := c.running.pod(n).Shell.Script(ctx, script, c.running.pod("n1").IP().String())
		if err != nil {
			t.Fatal(err)
		}
		return out
	}

	on("n1", `perl -MIO::Socket::INET -e '
		$l = IO::Socket::INET->new(LocalPort => 9000, Listen => 5) or die; exit if fork;
		push @all, $l->accept while 1' >/dev/null`)
	for _, n := range []harness.NodeID{"n2", "n3"} {
		on(n, `exec 3<>"/dev/tcp/$1/9000"; sleep infinity >/dev/null &`)
	}

	link := harness.Link{From: "n1", To: "n2"}
	if err := c.Shape(ctx, "f", []harness.Link{link}, harness.Shape{Reset: time.Hour}); err != nil {
		t.Fatal(err)
	}

	eventually(t, "only n1 and n3 are connected", func() (bool, string) {
		var open []int
		for _, n := range c.Nodes() {
			open = append(open, strings.Count(on(n, "ss -Hnt state established"), ":9000"))
		}
		return slices.Equal(open, []int{1, 0, 1}), fmt.Sprint(open)
	})

	if closed, err := c.Shaped(ctx, "f"); err != nil || closed[link] != 1 {
		t.Errorf("got %v, %v, want one closed socket", closed, err)
	}
}
