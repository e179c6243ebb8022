package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/internal/ctxtime"
)

// Options describe a Job. All are required.
type Options struct {
	Name        string
	Image       kube.Image // from [kube.Client.ProgramImage]
	Args        []string   // cartwheel's arguments, the same for all pods
	Count       int        // indexes
	Parallelism int        // maximum number of concurrent pods
	Cores       int        // CPU request of each pod
	// Keep receives the last line of each pod that has succeeded; the pod is then deleted. An
	// index may be delivered twice, or never. An error ends the Job.
	Keep   func(line []byte) error
	Printf func(format string, args ...any) // prints a line of progress
}

const (
	pollEvery       = time.Second
	pollDelayPerPod = 10 * time.Millisecond // added per pod, so large Jobs are polled less often
	outageTimeout   = 5 * time.Minute       // how long requests may fail
)

// errOutage marks request errors that may be temporary.
var errOutage = errors.New("no answer from Kubernetes")

// Run creates the Job, or takes over a Job of that name that a killed process has left. It deletes
// the Job when the Job completes or fails, or when ctx ends.
func Run(ctx context.Context, c *kube.Client, o Options) error {
	run, end, err := kube.Begin(ctx, o.Name)
	if err != nil {
		return err
	}
	defer end()

	// Ignore cancellation here, so that we always know whether the Job was created.
	switch err := c.Create(context.WithoutCancel(ctx), kube.Jobs, o.manifest(run), nil); {
	case apierrors.IsAlreadyExists(err):
		o.Printf("  taking over job/%s in the namespace %s", o.Name, c.Namespace)
		if err := c.Patch(ctx, kube.Jobs, o.Name, kube.Object{"metadata": run.Meta("")}); err != nil {
			o.Printf("  the Job still names its first owner, so 'cartwheel clean' may remove it: %v", err)
		}
	case err != nil:
		return err
	default:
		o.Printf("  created job/%s in the namespace %s", o.Name, c.Namespace)
	}

	w := jobWatcher{Options: o, client: c, selector: run.Selector(), reported: map[string]bool{}}
	if err = w.watch(ctx); errors.Is(err, errOutage) {
		return fmt.Errorf("job/%s is left running: %w", o.Name, err)
	}
	return errors.Join(err, c.Remove(ctx, run))
}

// A jobWatcher watches one Job.
type jobWatcher struct {
	Options
	client   *kube.Client
	selector string
	reported map[string]bool // reasons that were already reported
}

func (w *jobWatcher) watch(ctx context.Context) error {
	answered, busy := time.Now(), time.Now()
	for {
		ended, pods, err := w.poll(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, errOutage) && time.Since(answered) < outageTimeout:
			w.reportOnce("outage", fmt.Sprintf("%v; trying again for %v", err, outageTimeout))
		case err != nil || ended:
			return err
		default:
			if answered = time.Now(); pods > 0 {
				busy = answered
			} else if time.Since(busy) > time.Minute { // a quota or a policy may refuse them
				w.reportOnce("no pods", "there are no pods: see kubectl describe job/"+w.Name)
			}
		}
		ctxtime.Sleep(ctx, pollEvery+time.Duration(pods)*pollDelayPerPod)
	}
}

// poll collects the pods that have finished, and counts all pods. It reads the Job's status first:
// if the Job has ended by then, the pod list is final.
func (w *jobWatcher) poll(ctx context.Context) (ended bool, count int, err error) {
	var job struct {
		Status struct{ Conditions []metav1.Condition }
	}
	if err := w.client.Get(ctx, kube.Jobs, w.Name, &job); err != nil {
		return false, 0, asOutage(err)
	}

	var pods []corev1.Pod
	if err := w.client.List(ctx, kube.Pods, w.selector, &pods); err != nil {
		return false, 0, asOutage(err)
	}

	for _, p := range pods {
		if err := w.collectResultAndDeletePod(ctx, p); err != nil {
			return false, len(pods), err
		}
	}

	return slices.ContainsFunc(job.Status.Conditions, func(c metav1.Condition) bool {
		return c.Status == metav1.ConditionTrue && (c.Type == "Complete" || c.Type == "Failed")
	}), len(pods), nil
}

// asOutage marks a request's error as an outage, unless a retry cannot help.
func asOutage(err error) error {
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errOutage, err)
}

// reportOnce prints only the first problem for each reason, since many pods may have the same one.
func (w *jobWatcher) reportOnce(reason, text string) {
	if !w.reported[reason] {
		w.reported[reason] = true
		w.Printf("  %s", text)
	}
}
