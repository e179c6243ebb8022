package launch

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
	"cartwheel/nemesis/schedule"
)

// KubernetesCluster names the cluster whose nodes are pods of Kubernetes.
const KubernetesCluster = "k8s"

// podsFaultLimit allows for Kubernetes, which waits up to five minutes before it restarts a
// container.
const podsFaultLimit = 6 * time.Minute

// Kubernetes provides the nodes of a run, and has a pod next to them call [Run] with [Env.Pods]. It
// is a value, so that other programs need not link a Kubernetes client.
type Kubernetes func(context.Context, Order) (harness.Result, error)

// An Order is a run for [Kubernetes]. Its test has the values of its secrets.
type Order struct {
	Job   Job
	Store docker.Options // how to start the store; for running pods only its Port, or 0
	Files []string       // words of the settings that may name files which the run reads
}

// ErrNoKubernetes is the error of a run that cannot be handed to Kubernetes.
var ErrNoKubernetes = errors.New(
	"only \"cartwheel test\", \"replay\" and suites with the build tag k8s can run on Kubernetes")

func (j Job) attachesToPods() bool {
	return len(j.Attach) > 0 && strings.HasPrefix(j.Attach[0], KubernetesCluster+":")
}

// needsKubernetesDispatch reports whether the run must still be dispatched to Kubernetes.
func (j Job) needsKubernetesDispatch() bool {
	return j.Pods == nil && (j.Cluster == KubernetesCluster || j.attachesToPods())
}

// dispatchToKubernetes hands a run to [Env.Kubernetes].
func (j Job) dispatchToKubernetes(ctx context.Context) (harness.Result, error) {
	o, err := j.kubernetesOrder(ctx)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	if j.Kubernetes == nil {
		return engine.NotStartedResult(engine.Invalidf("%w", ErrNoKubernetes))
	}
	res, err := j.Kubernetes(ctx, o)
	if err != nil && res.Verdict == "" {
		return engine.NotStartedResult(err)
	}
	return res, err
}

// kubernetesOrder validates the job as far as possible outside the cluster, and returns its Order.
func (j Job) kubernetesOrder(ctx context.Context) (_ Order, err error) {
	secrets, err := j.secrets()
	if err == nil {
		_, err = j.withSecretReferences(secrets, nil) // only validates: the pod conceals secrets itself
	}
	if err != nil {
		return Order{}, err
	}
	defer func() { err = secret.Error(err, secrets.Mask) }()

	j = j.withSecretValues(secrets)
	if len(j.Settings) > 0 {
		j.Settings = strings.Split(secrets.ExpandReferences(strings.Join(j.Settings, ",")), ",")
	}

	o := Order{Job: j, Files: []string{j.Schedule}}
	refuse := func(why string) (Order, error) { return o, engine.Invalidf("%s", why) }
	switch {
	case j.Capture != "" || j.Image != "" || j.Keep:
		return refuse("--capture, --image and --keep are not for Kubernetes")
	case j.UpgradeFrom != "" || engine.ProgramNemesis(j.Nemesis, "") != nil:
		return refuse("--upgrade-from and fault scripts are not for Kubernetes")
	case j.hasDefaultTarget():
		j.Note = nil // the pod reports the notes
		p, err := j.resolveAfterTrialStart(ctx)
		if err == nil {
			o.Store = p.store.Pods.Options(p.Session)
			o.Store.Nodes = p.Test.Nodes
		}
		return o, err
	case !j.attachesToPods() || j.Store != nil || j.ExternalNodes != nil:
		return refuse("--cluster k8s starts only cartwheel's own store: " +
			"deploy another one, and use --attach k8s:NAMESPACE/statefulset/NAME")
	case j.Overlay != "" || j.NodesAt != "" || Simulated(j.Cluster):
		return refuse("running pods take no --mutant, --overlay, --nodes-at or --cluster")
	}

	store, err := j.resolveTarget()
	if err != nil {
		return refuse(err.Error())
	}
	if _, err := j.newEngineStore(store, engine.Env{}); err != nil {
		return o, err
	}
	if j.Ready+j.Quiescent != "" {
		return refuse("--ready and --quiescent are not for Kubernetes")
	}
	o.Store.Port = cmp.Or(j.Port, store.Port)

	// An absolute path in a client's command, such as an interpreter, refers to the pod's image
	// and is not uploaded.
	words, _ := bridge.Split(j.Client) // j.resolveTarget has reported errors
	if j.hasWorkloadProgram() {
		more, _ := bridge.Split(j.Workload) // the pod reports errors
		words = append(words, more...)
	}

	words = slices.DeleteFunc(words, filepath.IsAbs)
	if file, _ := target.Split(j.Target); j.isFileTarget() {
		words = append(words, file)
	}

	for _, word := range words {
		if !filepath.IsAbs(word) {
			word = filepath.Join(j.Dir, word)
		}
		o.Files = append(o.Files, word)
	}

	_, err = engine.ComposeNemeses(j.WithDefaults(engine.StoreInfo{}).Nemesis, "", schedule.Timing{})
	return o, err
}
