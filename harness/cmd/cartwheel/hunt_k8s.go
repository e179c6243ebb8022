package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"cartwheel/harness/cluster/k8s/job"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/search/hunt/result"
)

// huntOnKubernetes has pods run the parts, and merges them here.
func (a *app) huntOnKubernetes(ctx context.Context, h huntOptions) error {
	plan := h.Plan()
	if err := plan.Validate(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}

	client, err := kube.Connect(h.kube)
	if err == nil {
		_, err = client.ImageLoadCommand()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}

	h.PrintPlan(h.First, h.Seeds)
	a.progressf("  bringing this program to the cluster of the context %s", client.Context)
	image, err := client.ProgramImage(ctx, "")
	if err != nil {
		return err
	}
	h.Folder = cmp.Or(h.Folder, filepath.Join(h.Results, plan.Name(image.Name)))

	// The Job's name includes the host and folder, so that two people who run the same hunt do not
	// collect each other's pods.
	host, hostErr := os.Hostname()
	home, err := filepath.Abs(h.Folder)
	if err := errors.Join(hostErr, err, os.MkdirAll(h.Folder, 0o755)); err != nil {
		return fmt.Errorf("prepare %s: %w", h.Folder, err)
	}

	cores := max(h.Workers, 1)
	run := func(ctx context.Context, numbers []int, keep func([]byte) error) error {
		return job.Run(ctx, client, job.Options{
			Name:        "cartwheel-" + plan.Name(image.Name+host+home),
			Image:       image,
			Count:       len(numbers),
			Parallelism: h.pods,
			Cores:       cores,
			Keep:        keep,
			Printf:      a.progressf,
			Args: append([]string{
				"hunt", "--pod-of=" + result.FormatRanges(numbers), "--folder=" + job.Scratch,
				fmt.Sprint("--workers=", cores), fmt.Sprint("--limit=", h.SeedTimeLimit),
				"--called-as=" + h.Job.Program,
			}, plan.Args()...),
		})
	}

	if err := a.explainHuntError(ctx, result.RunMissingParts(ctx, h.Folder, plan, run, a.progressf)); err != nil {
		return err
	}
	return a.mergeHuntParts(h.Folder, h.UnknownOK)
}

// huntInPod runs the part that this pod's Job index selects, and prints the encoded result.
func (a *app) huntInPod(ctx context.Context, h huntOptions) error {
	a.err = a.out // a pod's log may reorder lines of different streams
	numbers, err := result.ParseRanges(h.jobParts)
	if err != nil {
		return fmt.Errorf("%w: --pod-of: %w", errUsage, err)
	}

	text, _ := a.lookupEnv(job.IndexVariable)
	index, err := strconv.Atoi(text)
	if err != nil || index < 0 || index >= len(numbers) {
		return fmt.Errorf("%w: %s=%q: want 0 to %d", errUsage, job.IndexVariable, text, len(numbers)-1)
	}

	h.Part = numbers[index]
	h.Job.Program = h.calledAs // the path inside the image is useless in printed commands
	p, err := h.RunPart(ctx)
	if err == nil {
		_, err = a.out.Write(p.Encode())
	}
	return err
}
