package reach

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/cover"
)

const counted = `mode: set
cartwheel/store/hint/a.go:1.2,3.4 3 %d
cartwheel/store/reap/b.go:5.2,6.4 1 %d
cartwheel/store/reap/b.go:8.2,9.4 4 0
`

const ignored = `cartwheel/harness/cmd/cartwheel/main.go:1.2,3.4 7 1
cartwheel/store/storepb/kv.pb.go:1.2,3.4 7 1
`

func TestMapRecordsFirstSeedPerBlock(t *testing.T) {
	var m Map
	for seed, counts := range [][]any{{1, 0}, {1, 0}, {1, 1}, {0, 0}} {
		p, err := cover.ParseProfilesFromReader(strings.NewReader(fmt.Sprintf(counted+ignored, counts...)))
		if err != nil {
			t.Fatal(err)
		}
		m.Add(uint64(seed), fmt.Sprint("run ", seed), p)
	}

	if got, want := m.Table(), `PACKAGE     STATEMENTS  REACHED
store/reap  5           20 %
store/hint  3           100 %
all         8           50 %
`; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}

	dir := filepath.Join(t.TempDir(), "hunt")
	if err := m.Write(dir); err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{
		"lines.txt":  "store/hint/a.go:1-3: seed 0\nstore/reap/b.go:5-6: seed 2\nstore/reap/b.go:8-9: never\n",
		"corpus.txt": "run 0 # new statements: 3\nrun 2 # new statements: 1\n",
		"cover.out":  fmt.Sprintf(counted, 1, 1),
	} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s is %q (%v), want %q", name, got, err, want)
		}
	}
}
