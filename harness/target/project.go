package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"cartwheel/harness/cluster/compose"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

// WithCompose returns the store with the nodes of a compose file, in place of its own. Like
// [Store.Attached] it keeps the client, and has the settings for a stock configuration. A store
// that has a compose file already keeps all that c does not replace.
func (s Store) WithCompose(c Compose) (Store, error) {
	if len(c.Files) > 0 {
		s = s.Attached()
	}

	damage := damageSpec{
		Files: s.Damage.Files, Nodes: s.Damage.Nodes, Survives: s.Damage.Survives, ManualRepair: s.Damage.ManualRepair,
	}
	f := *cmp.Or(s.composeTargetFile, &targetFile{Damage: damage, Compose: &composeSpec{}})
	c = f.composeProject(c)
	f.Compose, f.Port, f.Data = &composeSpec{c.Files, c.Services, c.Without}, c.Port, c.Data
	s.composeTargetFile, s.Diskless = &f, f.isDiskless()
	s.Admin.Membership = thirdparty.Admin{}.Membership // the file does not say how a node joins
	s.Pods = &Pods{Composed: true}                     // also after an error, which other options may avoid

	if len(c.Files) == 0 {
		return s, errors.New("no compose file is named")
	}
	if c.Port < 0 || c.Port > 65535 {
		return s, fmt.Errorf("port %d: want 1 to 65535", c.Port)
	}
	if c.Data != "" && !f.isDiskless() && (!path.IsAbs(c.Data) || path.Clean(c.Data) == "/") {
		return s, fmt.Errorf("data %q: want the absolute path of a directory in the container, or none", c.Data)
	}
	if len(c.Services) > 0 {
		s.Roles = nil // flags override the target file
	}

	loaded, err := compose.Load(context.Background(), compose.Options{
		Files: c.Files, Services: c.Services, Without: c.Without, Port: c.Port, Data: c.Data,
		UsualPort: s.Port, Roles: s.Roles,
	})
	if err != nil {
		return s, err
	}

	s.Name, s.Nodes, s.Variation.Sizes = cmp.Or(s.Name, loaded.Name), loaded.Nodes, nil
	s.Layout = loaded.Layout
	s.secrets.values = slices.Concat(s.secrets.values, loaded.Secrets)
	options := func(r engine.Session, project *docker.Project) docker.Options {
		o := f.containerOptions(r)
		if project != nil {
			own, first := *project, project.Services[0]
			own.Startup = r.Terms.TimeLimits.Startup
			o.Project, o.Image, o.Port, o.Data = &own, first.Config.Image, first.Port, first.Data
		}
		return o
	}

	var project *docker.Project
	s.Pods = &Pods{
		Composed:  true,
		Exclusive: loaded.Fixed,
		Image: func(ctx context.Context, _ docker.Build) (string, error) {
			images, err := loaded.PrepareImages(ctx)
			if err != nil {
				return "", err
			}
			if project, err = loaded.PrivateCopy(images); err != nil {
				return "", engine.Invalidf("%w", err)
			}
			return project.Services[0].Config.Image, nil
		},
		Options: func(r engine.Session) docker.Options { return options(r, project) },
	}

	if !loaded.NeedsTrialStart() {
		return s, nil
	}

	s.Pods.TrialStart = func(ctx context.Context, r engine.Session, complete func(*docker.Options)) error {
		images, err := loaded.PrepareImages(ctx)
		if err != nil {
			return err
		}
		started := false
		err = loaded.RunTrialStart(images, func(p *docker.Project) (map[string]docker.Observation, error) {
			o := options(r, p)
			o.Nodes, started = loaded.Nodes, true
			complete(&o)
			return docker.Observe(ctx, o)
		})
		if err != nil && !started {
			return engine.Invalidf("%w", err)
		}
		return err
	}
	return s, nil
}
