package client

import (
	"os/exec"
	"strings"
	"testing"
)

// A program that uses the client links gRPC and small packages of ours, and no part of a node. If
// this test fails, what the client needs belongs into package rpc or admin.
func TestClientLinksNoServerPackages(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}", ".").Output()
	if err != nil {
		t.Fatal(err)
	}

	modules := []string{
		"cartwheel/", "google.golang.org/", "golang.org/x/net/", "golang.org/x/sync/",
		"golang.org/x/sys/", "golang.org/x/text/",
	}

	heavy := []string{
		"cartwheel/store/storage", "cartwheel/store/coordinator", "cartwheel/store/transfer",
		"cartwheel/store/transport", "cartwheel/store/metrics", "cartwheel/store/node",
	}

	within := func(path string, dirs []string) bool {
		for _, d := range dirs {
			if strings.HasPrefix(path+"/", strings.TrimSuffix(d, "/")+"/") {
				return true
			}
		}
		return false
	}

	paths := strings.Fields(string(out))
	if !within("google.golang.org/grpc", paths) {
		t.Fatalf("no gRPC among the dependencies: %q", paths)
	}

	for _, path := range paths {
		if path != "cartwheel/store/transport/callstream" && (!within(path, modules) || within(path, heavy)) {
			t.Errorf("the client needs %s", path)
		}
	}
}
