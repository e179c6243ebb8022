package docker

import (
	"strings"
	"testing"
)

func TestGoProgramThatHandlesSIGQUITStillDumpsItsThreads(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	var dump strings.Builder
	mustSucceed(t, startCluster(t, o).dumpThreads(t.Context(), "n1", &dump))
	if !strings.Contains(dump.String(), "\nmain.main()") {
		t.Errorf("want main.main() in the dump, got:\n%s", &dump)
	}
}
