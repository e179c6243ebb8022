package reach

import (
	"os"
	"testing"
	"testing/fstest"

	"golang.org/x/tools/cover"
)

func TestRestExplainsBlocksOnlyTestsReach(t *testing.T) {
	source := &fstest.MapFile{Data: []byte(`package p
func a() { work() }
func b() error { return err }
func validate() { work() }
func c() { work() }
func d() { work() }
`)}

	root := t.TempDir()
	if err := os.CopyFS(root, fstest.MapFS{"store/a.go": source, "store/cmd/a.go": source}); err != nil {
		t.Fatal(err)
	}

	profile := func(file string, counts ...int) *cover.Profile {
		p := &cover.Profile{FileName: modulePrefix + file}
		for i, n := range counts {
			p.Blocks = append(p.Blocks, cover.ProfileBlock{StartLine: i + 2, EndLine: i + 2, NumStmt: 1, Count: n})
		}
		return p
	}

	var m Map
	m.Add(1, "", []*cover.Profile{profile("store/a.go", 1, 0, 0, 0, 1)})
	summary, list, err := m.Rest(root, []*cover.Profile{
		profile("store/a.go", 1, 1, 1, 1, 0), profile("store/cmd/a.go", 1),
	})
	const head = "unit tests reach 5 statements, and the hunt 1 of them: 20 %, or 25 % without"
	if err != nil || summary[:len(head)] != head ||
		string(list) != `store/a.go:3-3: returns an error that no run has caused there
store/a.go:4-4: parses or validates options, which are always valid in a hunt
store/a.go:5-5: needs a case that no run has generated
store/cmd/a.go:2-2: `+reasonNotLinkedInSim+"\n" {
		t.Errorf(
			"got error %v, summary\n%s\nand list\n%s\nwant a summary that begins with %q, and four explained blocks",
			err, summary, list, head)
	}
}
