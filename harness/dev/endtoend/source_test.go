package endtoend

import (
	"os"
	"path/filepath"
	"testing"

	"cartwheel/internal/testmark"
)

const testPowerLoss = "test --workload set --nemesis power=all --rate 40 --time 8s --settle 10s --seed 1 "

// sourceProject has the source, the binary, the Dockerfile and the compose file of a small store.
func sourceProject(t *testing.T) project {
	t.Helper()
	const source = "../../cluster/compose/testdata/store"
	p := newProject(t, map[string]string{"go.mod": "module store\n\ngo 1.24\n"})
	if err := os.CopyFS(p.dir, os.DirFS(source)); err != nil {
		t.Fatal(err)
	}
	if out, err := goBuild(filepath.Join(p.dir, "store"), source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return p
}

func TestComposeStoreThatSyncsSurvivesPowerLoss(t *testing.T) {
	const own = "not for the test\n"
	p := sourceProject(t)
	p.write("data/b/log", own)
	p.expect(valid, testPowerLoss+"--compose compose.yaml --client ./client.py")
	if got, err := os.ReadFile(filepath.Join(p.dir, "data/b/log")); string(got) != own {
		t.Errorf("the run has changed a bind mount: %q, %v", got, err)
	}
}

func TestComposeStoreThatDoesNotSyncIsFoundAfterInit(t *testing.T) {
	p := sourceProject(t)
	p.env = append(p.env, "SYNC=no")
	p.expect(0, "init")
	p.shell(0, stateEventualConsistency)
	p.expect(invalid, testPowerLoss+"--target cartwheel.yaml --verbose", "lost-write")
}

func TestStoreIsBuiltFromSource(t *testing.T) {
	testmark.Slow(t)
	for field, path := range map[string]string{"build": ".", "binary": "./store", "module": "."} {
		t.Run(field, func(t *testing.T) {
			p := sourceProject(t)
			p.write("source.yaml", field+": "+path+`
name: store
client: ./client.py
command: [store]
environment: {PORT: 8001, NODES: '{{list "ADDRESS:8001"}}'}
port: 8001
data: /data
`)
			p.expect(valid, testPowerLoss+"--target source.yaml")
		})
	}
}
