package endtoend

import (
	"os"
	"testing"

	"cartwheel/internal/testmark"
)

// huntGateway has one run with faults. Its store is the example of the recipe.
const huntGateway = "hunt --target examples/gateway/cartwheel.yaml --workload register --rate 25 --concurrency 4 " +
	"--value-size 16B --seeds 1 --workers 1 --shrink 0 --fail-fast --availability none "

func newGatewayProject(t *testing.T, env ...string) project {
	t.Helper()
	testmark.Slow(t)

	p := newProject(t, nil)
	if err := os.CopyFS(p.dir+"/examples", os.DirFS("../../../docs/examples")); err != nil {
		t.Fatal(err)
	}
	p.env = append(env, "PYTHON_IMAGE="+standIn)
	return p
}

func TestGatewayStorePassesAHunt(t *testing.T) {
	newGatewayProject(t).expect(valid, huntGateway+"--nemesis partition=isolate,kill=all,power=all",
		"role storage serves other nodes, and holds data: storage1, storage2, storage3")
}

func TestGatewayStoreWithoutSyncsFailsAHunt(t *testing.T) {
	newGatewayProject(t, "SYNC=no").expect(invalid, huntGateway+"--nemesis power=all", "INVALID: not-linearizable under power")
}
