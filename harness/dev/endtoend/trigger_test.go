package endtoend

import (
	"testing"

	"cartwheel/internal/testmark"
)

func TestAKillWaitsForALineOfTheLog(t *testing.T) {
	testmark.Slow(t)
	p := newProject(t, map[string]string{
		"store.yaml": `name: kv
image: ` + standIn + `
command: [sh, -c, "while sleep 1; do echo sending hints; done & exec store"]
nodes: 1
port: 8000
client: ./client.py
promises: linearizable
events: {handoff: ^sending hints$}
`,
		"faults.json": `[{"id": "f1", "kind": "kill", "name": "one", "nodes": ["n1"],
"start": "1s", "stop": "2s", "on": {"event": "handoff", "within": 60000000000}}]`,
	})
	p.expect(valid, "test --target store.yaml --nemesis kill --schedule faults.json --time 3s --rate 20")
	p.shell(0, "cat results/latest/verdict.json", `"triggered_by": "n1"`)
}
