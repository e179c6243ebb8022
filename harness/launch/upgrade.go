package launch

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
)

// upgradesFromImage reports whether the old version is named by an image, such as "shop:1".
func (j Job) upgradesFromImage() bool { return strings.ContainsAny(j.UpgradeFrom, ":/") }

// checkUpgrade returns nil unless the job asks for an upgrade that cannot be done.
func (j Job) checkUpgrade(s target.Store) error {
	switch {
	case j.UpgradeFrom == "":
		return nil
	case j.hasExternalNodes() || cmp.Or(j.Cluster, "docker") != "docker" || s.Pods == nil:
		return engine.Invalidf("--upgrade-from needs nodes that the run starts with --cluster docker")
	case !j.placeholderStore().Info().FromSource && s.Pods.Options(engine.Session{}).Data == "":
		return engine.Invalidf("--upgrade-from: an upgrade keeps only a node's data directory: "+
			"name that of %s in the field data of its target file", s.Name)
	case j.upgradesFromImage() || j.placeholderStore().Info().FromSource:
		return nil
	}
	_, err := j.preUpgradeStore()
	return err
}

// preUpgradeStore returns the job's store in the version from which it is upgraded.
func (j Job) preUpgradeStore() (target.Store, error) {
	name, _ := target.Split(j.Target)
	j.Target = name + ":" + j.UpgradeFrom
	if _, version := target.Split(j.Target); version == "" || j.Store != nil {
		return target.Store{}, engine.Invalidf("--upgrade-from %q: name a version of the target, "+
			"such as 3.4, or an image, such as my-store:1.0", j.UpgradeFrom)
	}
	s, err := j.resolveTarget()
	if err != nil {
		return s, engine.Invalidf("--upgrade-from: %w", err)
	}
	return s, nil
}

// configureOldVersionStart makes the nodes start on the old version. The image that pods had
// becomes the upgrade target.
func (p preparedJob) configureOldVersionStart(ctx context.Context, pods *docker.Options) error {
	from := p.Test.UpgradeFrom
	if from == "" {
		return nil
	}

	p.Notef("building the image of %s, on which the nodes start", from)
	image, version, err := p.preUpgradeImage(ctx)
	if err != nil {
		return fmt.Errorf("--upgrade-from %s: %w", from, err)
	}

	switch same, err := docker.SameImage(ctx, image, pods.Image); {
	case err != nil:
		return err
	case same:
		return engine.Invalidf("--upgrade-from %s: that is the version under test; name the new one "+
			"with --target NAME:VERSION or --image", from)
	}

	pods.Image, pods.Upgrade = image, pods.Image
	terms := &p.Options.Workload.Terms
	terms.Version = strings.TrimSpace(terms.Version + " (upgraded from " + cmp.Or(version, from) + ")")
	return nil
}

// preUpgradeImage returns the image of the old version, and that version if it is known.
func (p preparedJob) preUpgradeImage(ctx context.Context) (image, version string, err error) {
	from := p.Test.UpgradeFrom
	switch {
	case p.job.upgradesFromImage():
		return from, "", docker.Pull(ctx, from)
	case p.job.placeholderStore().Info().FromSource:
		image, err = target.RevisionImage(ctx, from)
		return image, "", err
	}

	s, err := p.job.preUpgradeStore()
	if err == nil {
		image, err = s.Pods.Image(ctx, docker.Build{Logger: p.job.Logger})
	}
	if err == nil {
		version, err = s.Pods.Version(ctx, image)
	}
	return image, version, err
}
