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
	"cartwheel/harness/hunt"
)

// huntOnKubernetes has pods play the parts, and merges them here.
func (a *app) huntOnKubernetes(ctx context.Context, h hunting) error {
	plan := h.plan()
	if err := plan.Validate(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	client, err := kube.Connect(h.kube)
	if err == nil {
		_, err = client.Way()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	a.announce(h.search, h.first, h.seeds)
	a.say("  bringing this program to the cluster of the context %s", client.Context)
	image, err := client.ProgramImage(ctx, "")
	if err != nil {
		return err
	}
	h.folder = cmp.Or(h.folder, filepath.Join(h.results, plan.Name(image.Name)))
	// Two people with the same hunt must not collect each other's pods.
	host, hostErr := os.Hostname()
	home, err := filepath.Abs(h.folder)
	if err := errors.Join(hostErr, err, os.MkdirAll(h.folder, 0o755)); err != nil {
		return fmt.Errorf("prepare %s: %w", h.folder, err)
	}
	cores := max(h.workers, 1)
	play := func(ctx context.Context, numbers []int, keep func([]byte) error) error {
		return job.Run(ctx, client, job.Options{
			Name: "cartwheel-" + plan.Name(image.Name+host+home), Image: image,
			Count: len(numbers), AtOnce: h.pods, Cores: cores, Keep: keep, Say: a.say,
			Args: append([]string{
				"hunt", "--pod-of=" + hunt.Ranges(numbers), "--folder=" + job.Scratch,
				fmt.Sprint("--workers=", cores), fmt.Sprint("--limit=", h.limit),
			}, plan.Args()...),
		})
	}
	if err := a.huntEnded(ctx, hunt.Gather(ctx, h.folder, plan, play, a.say)); err != nil {
		return err
	}
	return a.merge(h.folder, h.unknownOK)
}

// huntInPod plays the part that the pod's index chooses among those of its Job, and prints it.
func (a *app) huntInPod(ctx context.Context, h hunting) error {
	a.err = a.out // in a log, lines of two streams may overtake each other
	numbers, err := hunt.ParseRanges(h.podOf)
	if err != nil {
		return fmt.Errorf("%w: --pod-of: %w", errUsage, err)
	}
	text, _ := a.lookup(job.IndexVariable)
	index, err := strconv.Atoi(text)
	if err != nil || index < 0 || index >= len(numbers) {
		return fmt.Errorf("%w: %s=%q: want 0 to %d", errUsage, job.IndexVariable, text,
			len(numbers)-1)
	}
	h.part = numbers[index]
	p, err := h.prepare()
	if err == nil {
		err = a.playPart(ctx, h, &p)
	}
	if err == nil {
		_, err = a.out.Write(p.Encode())
	}
	return err
}
