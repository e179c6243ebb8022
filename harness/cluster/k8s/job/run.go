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
)

// Options describe a Job. All are required.
type Options struct {
	Name   string
	Image  kube.Image // from [kube.Client.ProgramImage]
	Args   []string   // of cartwheel, the same for all pods
	Count  int        // indexes
	AtOnce int        // most pods at the same time
	Cores  int        // that each pod asks for
	// Keep gets the last line of a pod that has succeeded, which is then deleted. An index may come
	// twice, or never. An error ends the Job.
	Keep func(line []byte) error
	Say  func(format string, args ...any) // prints a line of progress
}

const (
	lookEvery   = time.Second
	restPerPod  = 10 * time.Millisecond // long lists are asked for less often
	outageLimit = 5 * time.Minute       // how long requests may fail
)

// errOutage marks errors of requests, which may pass.
var errOutage = errors.New("no answer from Kubernetes")

// Run creates the Job, or takes over the one of that name that a killed process has left. It
// removes the Job when that has ended, well or not, or when ctx ends.
func Run(ctx context.Context, c *kube.Client, o Options) error {
	run, end, err := kube.Begin(ctx, o.Name)
	if err != nil {
		return err
	}
	defer end()
	// An interrupt must not leave in doubt whether there is a Job.
	switch err := c.Create(context.WithoutCancel(ctx), kube.Jobs, o.manifest(run), nil); {
	case apierrors.IsAlreadyExists(err):
		o.Say("  taking over job/%s in the namespace %s", o.Name, c.Namespace)
	case err != nil:
		return err
	default:
		o.Say("  created job/%s in the namespace %s", o.Name, c.Namespace)
	}
	f := follower{Options: o, client: c, selector: run.Selector(), said: map[string]bool{}}
	if err = f.follow(ctx); errors.Is(err, errOutage) {
		return fmt.Errorf("job/%s is left running: %w", o.Name, err)
	}
	return errors.Join(err, c.Remove(ctx, run))
}

// A follower watches one Job.
type follower struct {
	Options
	client   *kube.Client
	selector string
	said     map[string]bool // troubles, by their reason
}

func (f *follower) follow(ctx context.Context) error {
	answered, busy := time.Now(), time.Now()
	for {
		ended, pods, err := f.look(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, errOutage) && time.Since(answered) < outageLimit:
			f.once("outage", fmt.Sprintf("%v; trying again for %v", err, outageLimit))
		case err != nil || ended:
			return err
		default:
			if answered = time.Now(); pods > 0 {
				busy = answered
			} else if time.Since(busy) > time.Minute { // a quota or a policy may refuse them
				f.once("no pods", "there are no pods: see kubectl describe job/"+f.Name)
			}
		}
		select {
		case <-time.After(lookEvery + time.Duration(pods)*restPerPod):
		case <-ctx.Done():
		}
	}
}

// look collects the pods that have ended, and counts all. It reads the Job first: if that has
// ended, no pod can succeed after the list.
func (f *follower) look(ctx context.Context) (ended bool, count int, err error) {
	var job struct {
		Status struct{ Conditions []metav1.Condition }
	}
	if err := f.client.Get(ctx, kube.Jobs, f.Name, &job); err != nil {
		return false, 0, passing(err)
	}
	var pods []corev1.Pod
	if err := f.client.List(ctx, kube.Pods, f.selector, &pods); err != nil {
		return false, 0, passing(err)
	}
	for _, p := range pods {
		if err := f.collect(ctx, p); err != nil {
			return false, len(pods), err
		}
	}
	return slices.ContainsFunc(job.Status.Conditions, func(c metav1.Condition) bool {
		return c.Status == metav1.ConditionTrue && (c.Type == "Complete" || c.Type == "Failed")
	}), len(pods), nil
}

// passing marks the error of a request as an outage, unless asking again cannot help.
func passing(err error) error {
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errOutage, err)
}

// once tells of the first trouble with a reason. A thousand pods may have the same.
func (f *follower) once(reason, text string) {
	if !f.said[reason] {
		f.said[reason] = true
		f.Say("  %s", text)
	}
}
