package job

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/cluster/k8s/kube"
)

// inNamespace makes a namespace in the current context that admits only restricted pods. It returns
// a kubectl for it.
func inNamespace(t *testing.T) func(line string) string {
	if os.Getenv("CARTWHEEL_KUBERNETES") == "" {
		t.Skip("needs Kubernetes: make test NAME=kubernetes")
	}
	if _, err := kube.Connect(kube.Options{}); err != nil { // refuses production
		t.Fatal(err)
	}

	name := fmt.Sprintf("cartwheel-hunt-%x", rand.Text()[:4])
	t.Setenv("CARTWHEEL_K8S_NAMESPACE", name)
	kubectl := func(line string) string {
		t.Helper()
		c := exec.Command("kubectl", strings.Fields("-n "+name+" "+line)...)
		c.Stderr = t.Output()
		out, err := c.Output()
		if err != nil {
			t.Fatalf("%v: %v", c, err)
		}
		return string(out)
	}
	kubectl("create namespace " + name)
	t.Cleanup(func() { kubectl("delete --wait=false namespace " + name) })

	kubectl("label namespace " + name + " pod-security.kubernetes.io/enforce=restricted")
	return kubectl
}

func TestHuntResumesAfterCommandAndPodAreKilled(t *testing.T) {
	kubectl := inNamespace(t)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	hunt := func(args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, "../../../../bin/cartwheel", slices.Concat(
			strings.Fields("hunt --workload=cart-lww --nemesis=none --time=1s --rate=100 --seeds=3"), args)...)
	}
	finish := func(says string, args ...string) string {
		t.Helper()
		var said strings.Builder
		c := hunt(args...)
		c.Stderr = &said
		out, err := c.Output()
		t.Log(&said, string(out))
		if c.ProcessState.ExitCode() != 1 || !strings.Contains(said.String(), says) {
			t.Fatalf("got %v, want exit code 1 and %q", err, says)
		}
		found, _, _ := strings.Cut(string(out), "report: ")
		return found
	}
	want, dir := finish("shrinking", "--folder", t.TempDir()), t.TempDir()
	args := []string{"--on=k8s", "--parts=3", "--pods=1", "--folder", dir}

	killed := hunt(args...)
	killed.Stderr = t.Output()
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	err := kube.Await(ctx, func() (bool, error) { return kubectl("get pods -o=name") != "", nil })
	_, _ = killed.Process.Kill(), killed.Wait()
	if err != nil {
		t.Fatal(err)
	}
	kubectl("delete pods --all --wait=false")
	if got := finish("taking over job/", args...); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}

	if err := os.Truncate(filepath.Join(dir, "part-1.json"), 99); err != nil {
		t.Fatal(err)
	}
	if got := finish("parts left to run: 1 of 3", args...); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if left := kubectl("get jobs,pods -o=name"); left != "" {
		t.Errorf("left behind: %s", left)
	}
}
