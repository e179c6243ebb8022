package k8s

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s/kube"
)

const root = "../../.."

// A namespace is a Kubernetes namespace that one test creates in the current context.
type namespace struct {
	*testing.T
	*kube.Client
	results string
	env     []string // environment of the cartwheel command
}

func newName() string { return fmt.Sprintf("cartwheel-test-%x", rand.Text()[:4]) }

func newNamespace(t *testing.T) *namespace {
	if os.Getenv("CARTWHEEL_KUBERNETES") == "" {
		t.Skip("needs Kubernetes: make test NAME=kubernetes")
	}

	n := &namespace{T: t, results: os.Getenv("RESULTS")}
	if n.results == "" {
		n.results = t.TempDir()
	}

	var err error
	n.Client, err = kube.Connect(kube.Options{
		Namespace: newName(),
		Registry:  os.Getenv("CARTWHEEL_K8S_REGISTRY"), Load: os.Getenv("CARTWHEEL_K8S_LOAD"),
	})
	n.must(err)
	n.kubectl("", "create", "namespace", n.Namespace)
	t.Cleanup(func() { n.kubectl("", "delete", "namespace", n.Namespace, "--wait=false") })

	n.waitUntil("pods can be made", func() bool { return n.kubectl("", "get", "sa", "-o=name") != "" })
	n.env = append(os.Environ(), "CARTWHEEL_K8S_NAMESPACE="+n.Namespace, "CARTWHEEL_RESULTS="+n.results)
	return n
}

func (n *namespace) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *namespace) waitUntil(what string, done func() bool) {
	n.Helper()
	ctx, cancel := context.WithTimeout(n.T.Context(), 3*time.Minute)
	defer cancel()
	if kube.Await(ctx, func() (bool, error) { return done(), nil }) != nil {
		n.Fatalf("timed out waiting until %s", what)
	}
}

// output runs a command that must succeed.
func (n *namespace) output(c *exec.Cmd) string {
	n.Helper()
	var complaint bytes.Buffer
	c.Stderr = &complaint
	out, err := c.Output()
	if err != nil {
		n.Fatalf("%v: %v\n%s%s", c, err, &complaint, out)
	}
	return string(out)
}

func (n *namespace) kubectl(stdin string, args ...string) string {
	n.Helper()
	c := exec.Command("kubectl", append([]string{"-n", n.Namespace}, args...)...)
	c.Stdin = strings.NewReader(stdin)
	return n.output(c)
}

// cartwheel returns a command that runs the binary from "make build".
func (n *namespace) cartwheel(line string) *exec.Cmd {
	c := exec.CommandContext(n.T.Context(), root+"/bin/cartwheel", strings.Fields(line)...)
	c.Env = n.env
	return c
}

// restrict lets cartwheel act as a user who has only the role that doctor prints.
func (n *namespace) restrict(flags string) {
	user := n.Namespace
	role := n.output(n.cartwheel("doctor --k8s " + flags))

	// Rename the roles, because a ClusterRole with the default name may already exist.
	role = strings.ReplaceAll(role, "{name: cartwheel", "{name: "+user)
	for made := range strings.FieldsSeq(n.kubectl(role, "create", "-f-", "-o=name")) {
		kind, _, _ := strings.Cut(made, ".")
		n.kubectl("", "create", kind+"binding", user, "--user", user, "--"+kind, filepath.Base(made))
		n.Cleanup(func() { n.kubectl("", "delete", made, kind+"binding/"+user) })
	}

	config, err := clientcmd.NewDefaultClientConfigLoadingRules().Load()
	n.must(err)
	config.AuthInfos[config.Contexts[config.CurrentContext].AuthInfo].Impersonate = user
	file := filepath.Join(n.TempDir(), "config")
	n.must(clientcmd.WriteToFile(*config, file))
	n.env = append(n.env, "KUBECONFIG="+file)
}

// image adds a program to the tools image, and loads the result into the cluster.
func (n *namespace) image(program string) kube.Image {
	ref, err := docker.ToolsImage(n.T.Context(), nil)
	n.must(err)
	return n.deliver(docker.ProgramImage(n.T.Context(), ref, docker.Build{Package: program}))
}

func (n *namespace) deliver(ref string, err error) kube.Image {
	n.must(err)
	image, err := n.Deliver(n.T.Context(), ref)
	n.must(err)
	return image
}

func (n *namespace) options() Options {
	run, end, err := kube.Begin(n.T.Context(), newName())
	n.must(err)
	n.Cleanup(end)
	image := n.image("./harness/cmd/cartwheel")
	return Options{n.Client, run, image, image, slog.New(slog.NewTextHandler(n.Output(), nil))}
}

// deploy applies manifests of docker/kubernetes, and returns the flags that attach to them.
func (n *namespace) deploy(variant string) string {
	if !strings.Contains(n.kubectl("", "get", "storageclass"), "(default)") {
		n.Skip("the manifests need a default storage class, and DNS")
	}
	image := n.deliver(docker.StoreImage(n.T.Context(), docker.Build{}))
	text := n.kubectl("", "kustomize", root+"/docker/kubernetes/"+variant)
	ours := strings.NewReplacer("cartwheel-store:dev", image.Name, "IfNotPresent", string(image.Pull))
	n.kubectl(ours.Replace(text), "apply", "-f-")
	n.awaitRollout()
	return "--attach k8s:" + n.Namespace + "/statefulset/cartwheel --port 7070"
}

func (n *namespace) awaitRollout() {
	n.kubectl("", "rollout", "status", "statefulset/cartwheel", "--timeout=6m")
}

// checkUntouched checks that the store is as it was deployed, and that the run has left nothing
// behind.
func (n *namespace) checkUntouched() {
	n.Helper()
	if left := n.kubectl("", "get", "pods,sts,nodes", "-l", kube.LabelRun, "-o=name"); left != "" {
		n.Errorf("left behind: %s", left)
	}
	if n.kubectl("", "get", "sts/cartwheel", "-o=jsonpath={.metadata.generation}") != "1" {
		n.Error("the StatefulSet was changed")
	}

	ctx, o := n.T.Context(), n.options()
	c := Attach(o, Workload{Pods: statefulSetPodNames("cartwheel", 1, 5), Container: "store"})
	defer func() { n.must(c.Stop(ctx)) }()

	n.must(c.createClientPod(ctx, "inspector"))
	_, err := o.awaitPodRunning(ctx, "inspector")
	n.must(err)
	n.must(c.forEachNode(ctx, "inspect", func(pod *node) error {
		if err := c.awaitProcess(ctx, pod); err != nil {
			return err
		}
		rules, err := pod.shell().Script(ctx, "iptables-nft-save; iptables-legacy-save; true")
		if state, _ := pod.processState(ctx); state != stateRunning || strings.Contains(rules, "CARTWHEEL") {
			n.Errorf("%s is %s, with the rules\n%s", pod.pod, state, rules)
		}
		return err
	}))
}
