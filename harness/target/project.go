//go:build !nodrivers

package target

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"cartwheel/harness/cluster/docker"
	"cartwheel/internal/cluster/compose"
	"cartwheel/internal/engine"
)

// WithCompose returns the store with the nodes of a compose file, in place of its own. Like
// [Store.Attached] it keeps the client, and has the settings for a stock configuration.
func (s Store) WithCompose(c Compose) (Store, error) {
	s.Admin.Membership = Admin{}.Membership // the file does not say how a node joins
	c.Port = cmp.Or(c.Port, s.Port)
	return s.Attached().composed(c, &file{Damage: damage(s.Damage)})
}

// composed returns the store with the nodes of a compose file, and a target file's additions.
func (s Store) composed(c Compose, f *file) (Store, error) {
	if c.Data != "" && (!path.IsAbs(c.Data) || path.Clean(c.Data) == "/") {
		return s, fmt.Errorf("data %q: want the absolute path of a directory in the container", c.Data)
	}
	loaded, err := compose.Load(context.Background(), compose.Options(c))
	if err != nil {
		return s, err
	}
	s.Name, s.Nodes, s.Variation.Sizes = cmp.Or(s.Name, loaded.Name), loaded.Nodes, nil
	s.secrets.values = slices.Concat(s.secrets.values, loaded.Secrets)
	var project *docker.Project
	s.Pods = &Pods{
		Composed: true, Exclusive: loaded.Fixed,
		Image: func(ctx context.Context, _ docker.Build) (string, error) {
			images, err := loaded.Images(ctx)
			if err != nil {
				return "", err
			}
			if project, err = loaded.Project(images); err != nil {
				return "", engine.Invalidf("%w", err)
			}
			return project.Services[0].Config.Image, nil
		},
		Options: func(r Run) docker.Options {
			o := f.options(r)
			if o.Project = project; project != nil {
				o.Port, o.Data = project.Services[0].Port, project.Services[0].Data
			}
			return o
		},
	}
	return s, nil
}
