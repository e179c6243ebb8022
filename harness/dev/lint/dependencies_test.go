package lint

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A module that imports package cartwheel links the runner, the faults, the checkers and the
// report, but no store.
func TestCoreLinksNoStore(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-test", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	deps := strings.Fields(string(out))
	for _, core := range []string{"harness/runner", "nemesis", "harness/checker", "harness/report"} {
		if !slices.Contains(deps, "cartwheel/"+core) {
			t.Errorf("%s is not covered by this test", core)
		}
	}
	stores := regexp.MustCompile(`^cartwheel/(store|harness/(target|suite|reference))\b|` +
		`pebble|k8s\.io|docker|grpc|gocql|redigo|nats-io|tarantool|aws`)
	ofAnyStore := []string{"cartwheel/harness/target/thirdparty", "cartwheel/harness/target/client/login"}
	for _, p := range deps {
		if stores.MatchString(p) && !slices.Contains(ofAnyStore, p) {
			t.Errorf("package cartwheel depends on %s", p)
		}
	}
}

func TestSuitesOfTheReferenceStoreLinkNoDrivers(t *testing.T) {
	out, err := exec.Command("go", "list", "-tags=nodrivers", "-deps", "./workloads/spec").Output()
	if err != nil {
		t.Fatal(err)
	}
	drivers := regexp.MustCompile(`gocql|redigo|nats-io|tarantool|aws|pgx|mysql`)
	if p := drivers.Find(out); p != nil {
		t.Errorf("the tag nodrivers leaves a dependency on %s", p)
	}
}

// The Kubernetes client is slow to compile. Only the packages that "make test" skips may depend on
// it, in their code or their tests.
func TestOnlyTheCommandCompilesKubernetes(t *testing.T) {
	out, err := exec.Command("go", "list", "-test", "-f", "{{.ImportPath}} {{.Deps}}",
		"./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		p, deps, _ := strings.Cut(strings.TrimPrefix(line, "cartwheel/"), " ")
		if strings.Contains(deps, "k8s.io/") && !strings.HasPrefix(p, "harness/cluster/k8s") &&
			!strings.HasPrefix(p, "harness/launch/kubernetes") && !strings.HasPrefix(p, "harness/cmd/cartwheel") {
			t.Errorf("%s depends on k8s.io", p)
		}
		if strings.Contains(deps, "k8s.io/client-go/kubernetes") {
			t.Errorf("%s depends on the generated clientset: use package kube", p)
		}
	}
}
