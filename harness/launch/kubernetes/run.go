package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/kubernetes/remote"
	"cartwheel/nemesis"
)

// Options say how runs use Kubernetes.
type Options struct {
	kube.Options
	ClientImage string   // image for client programs; default: Debian with bash
	Copy        []string // extra files and folders that client programs need
}

// Flags adds a flag for each option.
func (o *Options) Flags(f *pflag.FlagSet) {
	o.Options.Flags(f)
	f.StringVar(&o.ClientImage, "k8s-client-image", "",
		"Kubernetes: image with what --client needs, such as python:3 (default: Debian with bash)")
	f.StringSliceVar(&o.Copy, "k8s-copy", nil,
		"Kubernetes: files and folders that the client needs, beside those in its command")
}

// A clusterWithClientPod can start processes in its client pod.
type clusterWithClientPod interface {
	remote.Cluster
	AsClient(ctx context.Context, command ...string) (io.ReadWriteCloser, error)
}

var (
	_ remote.ReferenceCluster = (*k8s.ReferenceCluster)(nil)
	_ nemesis.Evictor         = (*k8s.Attached)(nil)
)

// Run is a [launch.Kubernetes].
func (o *Options) Run(ctx context.Context, order launch.Order) (res harness.Result, err error) {
	env := &order.Job.Env
	env.Logger = cmp.Or(env.Logger, slog.New(slog.DiscardHandler))
	if env.Note == nil {
		env.Note = func(string) {}
	}

	files, err := remote.ReadFiles(append(slices.DeleteFunc(order.Files, isNotRegularFile), o.Copy...))
	if err != nil {
		return res, fmt.Errorf("%w: %w", engine.ErrInvalid, err)
	}

	run, end, err := kube.Begin(ctx, "cartwheel-"+strings.ToLower(rand.Text()[:8]))
	if err != nil {
		return res, err
	}
	defer end()

	c, err := o.prepareCluster(ctx, run, order)
	if err != nil {
		return res, err
	}

	env.Note("starting pods with the label " + run.Selector())
	if err := c.Start(ctx); err != nil {
		return res, err
	}
	defer func() { err = errors.Join(c.Stop(ctx), err) }()

	pod, err := c.AsClient(ctx, kube.Program, "pod", "play")
	if err != nil {
		return res, err
	}
	return remote.Serve(ctx, pod, c, order.Job, files)
}

func isNotRegularFile(word string) bool {
	info, err := os.Stat(word)
	return err != nil || !info.Mode().IsRegular()
}

// Connect connects to the namespace that an --attach value names, and returns the StatefulSet's
// name. If attach is empty, it uses the namespace of the options.
func (o *Options) Connect(attach string) (c *kube.Client, set string, err error) {
	options := o.Options
	if attach != "" {
		options.Namespace, set, err = k8s.ParseReference(attach)
	}
	if err == nil {
		c, err = kube.Connect(options)
	}
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", engine.ErrInvalid, err)
	}
	return c, set, nil
}

// prepareCluster loads the images and returns a cluster that is not started. Quick checks come
// before the slow image builds.
func (o *Options) prepareCluster(
	ctx context.Context, run kube.Run, order launch.Order,
) (clusterWithClientPod, error) {
	env := order.Job.Env
	client, set, err := o.Connect(strings.Join(order.Job.Attach, ","))
	if err != nil {
		return nil, err
	}
	if err := k8s.CheckPodAdmission(ctx, client, set != ""); err != nil {
		return nil, fmt.Errorf("%w; see 'cartwheel doctor --k8s'", err)
	}

	var workload k8s.Workload
	if _, err = client.ImageLoadCommand(); err == nil && set != "" {
		workload, err = k8s.Find(ctx, client, set, order.Store.Port)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", engine.ErrInvalid, err)
	}

	env.Note(fmt.Sprintf("loading images into the context %q, for the namespace %q", client.Context, client.Namespace))
	tools, err := docker.ToolsImage(ctx, env.Logger)
	if err != nil {
		return nil, err
	}

	pods := k8s.Options{Client: client, Run: run, Logger: env.Logger}
	if pods.Tools, err = client.ProgramImage(ctx, tools); err != nil {
		return nil, err
	}
	if pods.Clients = pods.Tools; o.ClientImage != "" {
		if pods.Clients, err = client.ProgramImage(ctx, o.ClientImage); err != nil {
			return nil, err
		}
	}
	if set != "" {
		return k8s.Attach(pods, workload), nil
	}

	ref, err := docker.ProgramImage(ctx, tools, docker.Build{Overlay: order.Job.Overlay})
	if err != nil {
		return nil, err
	}
	image, err := client.Deliver(ctx, ref)
	return k8s.New(pods, order.Store, image), err
}
