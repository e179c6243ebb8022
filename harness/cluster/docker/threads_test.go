package docker

import (
	"strings"
	"testing"
)

func TestAGoProgramThatHandlesSIGQUITStillDumpsItsThreads(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	var dump strings.Builder
	do(t, start(t, o).threads(t.Context(), "n1", &dump))
	if !strings.Contains(dump.String(), "\nmain.main()") {
		t.Errorf("got the dump:\n%s", &dump)
	}
}
