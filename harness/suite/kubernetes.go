package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
	"cartwheel/nemesis/schedule"
)

// WorldKubernetes names the cluster whose nodes are pods of Kubernetes.
const WorldKubernetes = "k8s"

// podsFaultLimit allows for Kubernetes, which waits up to five minutes before it restarts a
// container.
const podsFaultLimit = 6 * time.Minute

// Kubernetes provides the nodes of a run, and has [RunInPod] play it beside them. A program plugs
// it in, so that other programs need not compile a client of Kubernetes.
type Kubernetes func(ctx context.Context, o Order, h Hooks) (harness.Result, error)

// An Order is a run for [Kubernetes].
type Order struct {
	Knobs Knobs
	Store docker.Options // how to start the store; with Knobs.Attach only its Port, or 0
	Files []string       // words of the knobs that may name files which the run reads
}

type kubernetesKey struct{}

// WithKubernetes returns a context in which runs can use Kubernetes.
func WithKubernetes(ctx context.Context, k Kubernetes) context.Context {
	return context.WithValue(ctx, kubernetesKey{}, k)
}

// RunInPod is [Run] on the nodes that [Kubernetes] has provided for the knobs.
func RunInPod(ctx context.Context, k Knobs, pods harness.Cluster, h Hooks) (harness.Result, error) {
	k.pods = pods
	return Run(ctx, k, h)
}

var errNoKubernetes = errors.New(
	"only \"cartwheel test\", \"replay\" and suites with the build tag k8s play on Kubernetes")

func (k Knobs) attachesToPods() bool { return strings.HasPrefix(k.Attach, WorldKubernetes+":") }

// onKubernetes reports whether the run has yet to be sent there.
func (k Knobs) onKubernetes() bool {
	return k.pods == nil && (k.Cluster == WorldKubernetes || k.attachesToPods())
}

// send hands a run to the context's [Kubernetes].
func send(ctx context.Context, k Knobs, h Hooks) (harness.Result, error) {
	o, err := k.order(ctx)
	if err != nil {
		return failed(err)
	}
	play, ok := ctx.Value(kubernetesKey{}).(Kubernetes)
	if !ok {
		return failed(fmt.Errorf("%w: %w", ErrKnobs, errNoKubernetes))
	}
	res, err := play(ctx, o, h)
	if err != nil && res.Verdict == "" {
		return failed(err)
	}
	return res, err
}

// order checks what can be checked outside of the cluster.
func (k Knobs) order(ctx context.Context) (_ Order, err error) {
	secrets, err := k.secrets()
	if err == nil {
		_, err = k.concealed(secrets, nil) // the pod has no variables, and conceals them again
	}
	if err != nil {
		return Order{}, err
	}
	defer func() { err = secret.Error(err, secrets.Mask) }()
	k = k.revealed(secrets)
	k.Settings = secrets.Reveal(k.Settings)
	o := Order{Knobs: k, Files: []string{k.Schedule}}
	refuse := func(why string) (Order, error) { return o, fmt.Errorf("%w: %s", ErrKnobs, why) }
	switch {
	case k.Capture != "" || k.Image != "" || k.Keep:
		return refuse("--capture, --image and --keep are not for Kubernetes")
	case k.ownStore():
		a, err := assemble(ctx, k, Hooks{})
		if err == nil {
			o.Store = a.subject.store.Pods.Options(a.subject.run)
			o.Store.Nodes = a.knobs.Nodes
		}
		return o, err
	case !k.attachesToPods() || k.Store != nil || k.There != nil:
		return refuse("--cluster k8s starts only cartwheel's own store: " +
			"deploy another one, and use --attach k8s:NAMESPACE/statefulset/NAME")
	case k.Overlay != "" || k.NodesAt != "" || Simulated(k.Cluster):
		return refuse("pods that run already take no --mutant, --overlay, --nodes-at or --cluster")
	}
	store, err := k.store()
	if err != nil {
		return refuse(err.Error())
	}
	o.Store.Port = cmp.Or(k.Port, store.Port)
	// An absolute path in a client's command is one of the image, such as an interpreter's.
	words, _ := bridge.Split(k.Client) // k.store has reported errors
	words = slices.DeleteFunc(words, filepath.IsAbs)
	if file, _ := target.Split(k.Target); k.byFile() {
		words = append(words, file)
	}
	for _, word := range words {
		if !filepath.IsAbs(word) {
			word = filepath.Join(k.Dir, word)
		}
		o.Files = append(o.Files, word)
	}
	_, err = paced(k.withDefaults().Nemesis, schedule.Timing{})
	return o, err
}
