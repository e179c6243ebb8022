package endtoend

import (
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

func TestHuntEndsAtANodeThatCannotRestart(t *testing.T) {
	testmark.Slow(t)
	p := newProject(t, map[string]string{"compose.yaml": `services:
  kv:
    image: ${STAND_IN}
    ports: ["8000"]
    volumes: [/data]
    command:
      - python3
      - -c
      - |
        import os, runpy, sys
        if os.path.exists("/data/lock"): sys.exit("unclean shutdown")
        os.mkdir("/data/lock")
        runpy.run_path("/bin/store", run_name="__main__")
`})
	out := p.expect(invalid, "hunt --compose compose.yaml --client ./client.py --workload unique "+
		"--promises linearizable --nemesis power=all --rate 40 --startup 30s --workers 1 "+
		"--fail-fast --shrink 0",
		"unexplained-exit (exited with status 1)")
	if strings.Contains(out, "seed 1,") || strings.Contains(out, "shrinking") {
		t.Errorf("the hunt went on:\n%s", out)
	}
}

func TestRestartPolicyOfATargetFileCoversTheFirstStart(t *testing.T) {
	const file = `name: hasty
image: ${STAND_IN}
nodes: 1
port: 8000
client: ./client.py
command: [sh, -c, '[ -f /data/tried ] && exec store; true >/data/tried; python3 -c "raise OSError(111)"']
`
	p := newProject(t, map[string]string{"once.yaml": file, "again.yaml": file + "restart: on-failure\n"})

	p.expect(unknown, testStandIn+" --target once.yaml", "the store ended with status 1")
	p.expect(valid, testStandIn+" --target again.yaml")
}
