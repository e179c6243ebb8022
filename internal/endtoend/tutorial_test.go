package endtoend

import (
	"os"
	"strings"
	"testing"
)

// A store that reads one replica converges all the same, so only the quorum model finds it.
func TestQuorumModelTellsTheTutorialStoreFromOneThatReadsLocally(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: the defect matrix has this case")
	}
	const quorumRead = "sorted(quorum(key, NOTHING))"
	for name, c := range map[string]struct {
		read, says string
		code       int
	}{
		"correct": {quorumRead, "satisfied quorum consistency", valid},
		"local":   {"read_or_fall_back(key)", "reads were stale", invalid},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, nil)
			p.env = append(p.env, "PYTHON_IMAGE="+standIn)
			if err := os.CopyFS(p.dir, os.DirFS("../../docs/examples/dynamo")); err != nil {
				t.Fatal(err)
			}
			source, err := os.ReadFile(p.dir + "/store.py")
			if err != nil {
				t.Fatal(err)
			}
			p.write("store.py", "def read_or_fall_back(key):\n"+
				"    try: return "+quorumRead+"\n"+
				"    except OSError: return [merge(key, NOTHING)] * 2\n"+
				strings.Replace(string(source), quorumRead, c.read, 1))
			p.expect(valid, "test --compose compose.yaml --client ./client.py --promises eventual "+
				"--nemesis partition=isolate --seed 1 --rate 20 --time 20s --timeout 3s --settle 10s",
				"use --promises quorum")
			p.expect(c.code, "check --promises quorum results/latest", c.says)
		})
	}
}
