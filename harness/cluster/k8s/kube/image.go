package kube

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"

	"cartwheel/harness/cluster/docker"
)

// Program is the path of the cartwheel binary in an image of [Client.ProgramImage].
const Program = "/cartwheel"

// ErrNoImageLoader means that no method of loading images into the cluster is configured.
var ErrNoImageLoader = errors.New(
	"how do images get to this cluster? Name a registry (--k8s-registry) or a command (--k8s-load)")

// An Image is a container image that is available to the cluster's pods.
type Image struct {
	Name string
	Pull corev1.PullPolicy
	Arch string // its architecture, as in the label kubernetes.io/arch
}

// ProgramImage adds the cartwheel binary to the image base, or to an empty image, and loads the
// result into the cluster. It needs a Docker Engine. An empty image has no /tmp, so mount one.
func (c *Client) ProgramImage(ctx context.Context, base string) (Image, error) {
	if _, err := c.ImageLoadCommand(); err != nil {
		return Image{}, err
	}
	ref, err := docker.ProgramImage(ctx, base, docker.Build{Package: "./harness/cmd/cartwheel"})
	if err != nil {
		return Image{}, err
	}
	return c.Deliver(ctx, ref)
}

// ImageLoadCommand returns the shell command that loads the local image $1 into the cluster under
// the name $2.
func (c *Client) ImageLoadCommand() (string, error) {
	switch {
	case c.opts.Registry != "":
		// The docker command knows the user's credentials; the engine does not.
		return `docker tag "$1" "$2" && docker push "$2"`, nil
	case c.opts.Load != "":
		return `docker save "$1" | (` + c.opts.Load + `)`, nil
	case strings.HasPrefix(c.Context, "kind-"):
		// https://kind.sigs.k8s.io/docs/user/quick-start/#loading-an-image-into-your-cluster
		return `kind load docker-image "$1" --name "${3#kind-}"`, nil
	}
	return "", ErrNoImageLoader
}

// Deliver loads an image from the Docker Engine into the cluster. The tag must depend on the
// image's content, because machines cache images by name.
func (c *Client) Deliver(ctx context.Context, ref string) (Image, error) {
	way, err := c.ImageLoadCommand()
	if err != nil {
		return Image{}, err
	}

	image := Image{Name: ref, Pull: corev1.PullNever}
	if image.Arch, err = docker.Arch(ctx); err != nil {
		return Image{}, err
	}
	if c.opts.Registry != "" {
		image.Name = strings.TrimSuffix(c.opts.Registry, "/") + "/" + ref
		image.Pull = corev1.PullIfNotPresent
	} else if c.isImageOnAllMachines(ctx, ref) {
		return image, nil
	}

	bring := exec.CommandContext(ctx, "sh", "-c", way, "sh", ref, image.Name, c.Context)
	if output, err := bring.CombinedOutput(); err != nil {
		return Image{}, fmt.Errorf("load %s into the cluster: %w\n%s", ref, err, output)
	}
	return image, nil
}

// isImageOnAllMachines reports whether all machines are known to have an image.
func (c *Client) isImageOnAllMachines(ctx context.Context, ref string) bool {
	isImage := func(name string) bool {
		full, err := reference.ParseNormalizedNamed(name)
		return err == nil && reference.FamiliarString(full) == ref
	}
	lacksImage := func(n corev1.Node) bool {
		return !slices.ContainsFunc(n.Status.Images, func(i corev1.ContainerImage) bool {
			return slices.ContainsFunc(i.Names, isImage)
		})
	}
	var nodes []corev1.Node
	return c.List(ctx, Nodes, "", &nodes) == nil && !slices.ContainsFunc(nodes, lacksImage)
}
