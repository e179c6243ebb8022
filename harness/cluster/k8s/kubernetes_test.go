package k8s

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference"
	"cartwheel/harness/runner"
)

func TestOwnPodsConform(t *testing.T) {
	n := newNamespace(t)
	store := reference.ContainerOptions(engine.Session{})
	store.Nodes = 4
	clustertest.Run(t, func() harness.Cluster { return New(n.options(), store, n.image("")) })
}

func TestAttachedPodsConform(t *testing.T) {
	n := newNamespace(t)
	n.deploy("base")
	w, err := Find(t.Context(), n.Client, "cartwheel", 7070)
	n.must(err)
	clustertest.Run(t, func() harness.Cluster { return Attach(n.options(), w) })
	n.checkUntouched()
}

// latestResult reads the result of the latest run.
func (n *namespace) latestResult() harness.Result {
	res, err := runner.Stored(filepath.Join(n.results, "latest"))
	n.must(err)
	n.Logf("%s: %v; %+v", res.Verdict, res.Reasons, res.Stats)
	return res
}

// startTest starts "cartwheel test", and returns once it has printed the given words. wait blocks
// until it exits.
func (n *namespace) startTest(flags, words string) (p *os.Process, wait func()) {
	c := n.cartwheel("test --seed 7 " + flags)
	out, err := c.StderrPipe()
	n.must(errors.Join(err, c.Start()))
	var output strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(out, &output)); !strings.Contains(lines.Text(), words); {
		if !lines.Scan() {
			n.Fatalf("%v without %q:\n%s", c.Wait(), words, &output)
		}
	}

	var reading sync.WaitGroup
	reading.Go(func() {
		if _, err := io.Copy(&output, out); err != nil {
			n.Error(err)
		}
	})
	return c.Process, func() {
		reading.Wait()
		if err := c.Wait(); c.ProcessState.ExitCode() > 2 {
			n.Fatalf("got %v, want an exit code of at most 2:\n%s", err, &output)
		}
	}
}

func TestLostWritesAreFoundWithThePrintedRole(t *testing.T) {
	n := newNamespace(t)
	n.restrict("")
	_, wait := n.startTest("--cluster k8s --workload cart-lww --time 15s", "")
	if wait(); !n.latestResult().Found() {
		t.Error("nothing was found")
	}
	if left := n.kubectl("", "get", "pods,sts", "-o=name"); left != "" {
		t.Errorf("left behind: %s", left)
	}
}

func TestFaultsInAttachedPodsAreVerifiedWithThePrintedRole(t *testing.T) {
	n := newNamespace(t)
	attach := n.deploy("base")
	n.restrict(attach)
	_, wait := n.startTest(attach+" --target cartwheel --time 70s --schedule testdata/each.json", "")
	wait()
	// Whether all required events happen is a matter of chance.
	if res := n.latestResult(); res.Verdict != harness.Valid && !res.Thin || len(res.Faults) != 6 {
		t.Errorf("the run is %s, with %d faults", res.Verdict, len(res.Faults))
	}
	n.checkUntouched()
}

func TestCleanAfterAKilledRunLeavesNothing(t *testing.T) {
	n := newNamespace(t)
	flags := n.deploy("base") + " --target cartwheel --time 10m --schedule testdata/lasting.json"
	run, wait := n.startTest(flags, "f1 injected")
	if output, _ := n.cartwheel("test " + flags).CombinedOutput(); !strings.Contains(string(output),
		"attached already") {
		t.Errorf("a second run was not refused:\n%s", output)
	}
	if output := n.output(n.cartwheel("clean --k8s")); !strings.Contains(output, ": 0 objects") {
		t.Errorf("a live run was cleaned: %s", output)
	}

	n.must(run.Kill())
	wait()
	t.Log(n.output(n.cartwheel("clean")))
	n.checkUntouched()
}

func TestRollingUpdateUnderLoadLosesNothing(t *testing.T) {
	n := newNamespace(t)
	attach := n.deploy("base")

	// Pods that are not available yet would all be replaced at once.
	n.kubectl("", "wait", "sts/cartwheel", "--for=jsonpath={.status.availableReplicas}=5", "--timeout=3m")
	_, wait := n.startTest(attach+" --target cartwheel --workload cart-routed --nemesis none --time 4m --rate 30",
		"load began")
	n.kubectl("", "rollout", "restart", "statefulset/cartwheel")
	n.awaitRollout()
	updated := time.Now()
	wait()

	res := n.latestResult()
	for _, f := range res.Findings {
		// The update is not a recorded fault, so the availability checker would report it.
		if f.Verdict != harness.Valid && f.Checker != "availability" {
			t.Errorf("%s is %s: %s, want valid", f.Checker, f.Verdict, f.Summary)
		}
		warnings := strings.Join(f.Warnings, "\n")
		if f.Checker == "crashes" && !strings.Contains(warnings, "its pod was deleted") {
			t.Errorf("the deleted pods are not among the warnings:\n%s", warnings)
		}
	}

	t.Logf("the update ended %v into the run", updated.Sub(res.Started))
	if s := res.Stats; s.Fail+s.Info > s.OK/50 {
		t.Errorf("too many requests were not served: %+v", s)
	}
}

func TestNodesWithTLSServeOnlyClientsWithCertificates(t *testing.T) {
	n, dir := newNamespace(t), t.TempDir()
	n.output(exec.Command(root+"/bin/cartwheelctl", "certs", dir, "node=*.cartwheel-nodes,cartwheel-kv", "ops"))
	n.kubectl("", "create", "secret", "generic", "cartwheel-tls", "--from-file=ca.crt="+dir+"/ca.pem",
		"--from-file=tls.crt="+dir+"/node.pem", "--from-file=tls.key="+dir+"/node.key")
	n.deploy("tls")
	image := n.image("./store/cmd/cartwheelctl")
	n.kubectl("", "run", "ops", "--image", image.Name, "--image-pull-policy", string(image.Pull),
		"--command", "--", "bash", "-c", idleScript)
	n.kubectl("", "wait", "--for=condition=Ready", "pod/ops", "--timeout=3m")
	n.kubectl("", "cp", dir, "ops:/tls")
	const put = "/cartwheelctl --server cartwheel-1.cartwheel-nodes:7070 put key value"

	// Nodes find each other as soon as DNS knows them.
	n.kubectl("", "exec", "ops", "--", "timeout", "90", "bash", "-c", "until "+put+
		" --tls-ca /tls/ca.pem --tls-cert /tls/ops.pem --tls-key /tls/ops.key; do sleep 1; done; ! "+put)
}
