package endtoend

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"cartwheel/internal/testmark"
)

// A referenceCase is a run of the reference store as a third-party store.
type referenceCase struct {
	name   string
	mutant string   // a bug of the catalogue, which the run must find; empty: it must be valid
	flags  string   // of "cartwheel test"
	says   []string // phrases of the output, such as the kind of anomaly
}

// oneReference lets one case run at a time. Each has five nodes, and all use the same image tag.
var oneReference sync.Mutex

var buildReferenceClient = sync.OnceValues(func() ([]byte, error) {
	return goBuild(prefix+"/bin/", "cartwheel/harness/lab/bench/client").CombinedOutput()
})

// testReference runs each case as a subtest. The nodes get the further arguments.
func testReference(t *testing.T, cases []referenceCase, arguments ...string) {
	testmark.Slow(t)
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			p := newProject(t, nil)
			oneReference.Lock()
			t.Cleanup(oneReference.Unlock)
			command := strings.Join(append([]string{"\ncommand:"}, arguments...), "\n  - ")
			p.write("reference.yaml",
				strings.Replace(referenceTarget(t, c.mutant), "\ncommand:", command, 1))
			want := valid
			if c.mutant != "" {
				want = invalid
			}
			t.Log(p.expect(want, "test --target ./reference.yaml --seed 1 --verbose "+c.flags, c.says...))
		})
	}
}

// referenceTarget builds the store's image and its client, and returns their target file.
func referenceTarget(t *testing.T, mutant string) string {
	if out, err := buildReferenceClient(); err != nil {
		t.Fatalf("build the client: %v\n%s", err, out)
	}
	tag := fmt.Sprint("endtoend-", os.Getpid())
	t.Cleanup(func() {
		_ = exec.Command("docker", "rmi", "cartwheel-store:"+tag, "cartwheel-host:"+tag).Run()
	})
	images := exec.Command(prefix+"/bin/cartwheel", "images", "--tag", tag, "--mutant", mutant)
	if out, err := images.CombinedOutput(); err != nil {
		t.Fatalf("build the image of %s: %v\n%s", cmp.Or(mutant, "the store"), err, out)
	}
	file, err := os.ReadFile("../../lab/bench/reference.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for field, value := range map[string]string{
		"image": "cartwheel-store:" + tag, "client": prefix + "/bin/client",
		"binary": prefix + "/bin/client",
	} {
		line := regexp.MustCompile("(?m)^" + field + ": .*")
		file = line.ReplaceAllLiteral(file, []byte(field+": "+value))
	}
	return string(file)
}
