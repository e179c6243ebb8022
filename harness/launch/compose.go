package launch

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/internal/runname"
	"cartwheel/internal/secret"
)

// composeFiles returns the paths of the job's compose files.
func (j Job) composeFiles() (files []string) {
	for _, name := range j.Compose {
		if !filepath.IsAbs(name) {
			name = filepath.Join(j.Dir, name)
		}
		files = append(files, name)
	}
	return files
}

func usesCompose(s target.Store) bool { return s.Pods != nil && s.Pods.Composed }

// withComposeNodes returns the store with the nodes of its compose files or the job's, if there are
// any. Those of a target file are read again, because flags may resolve what was wrong with them.
func (j Job) withComposeNodes(s target.Store) (_ target.Store, err error) {
	starts := len(j.Compose) > 0 || usesCompose(s) && !j.hasExternalNodes()
	chooses := len(j.Services)+len(j.Without) > 0 || j.Data != ""
	singleNode := s.Nodes == 1 && !usesCompose(s)
	switch _, version := target.Split(j.Target); {
	case !starts && chooses:
		return s, errors.New("--service, --without and --data are for nodes that the run starts from " +
			"a compose file (--compose)")
	case !starts && j.Port != 0 && len(j.Attach) == 0 && j.SSH == "":
		return s, fmt.Errorf("port %d: it is for running containers (--attach), and for --ssh and "+
			"--compose", j.Port)
	case !starts:
		return s, nil
	case j.hasExternalNodes() || j.Target == harness.ReferenceStoreName && j.Client == "":
		return s, errors.New("--compose starts a third-party store: it cannot be combined with " +
			"--attach, --ssh, --nodes-at or --target cartwheel")
	case j.Image+j.UpgradeFrom+version != "":
		return s, errors.New("the compose file decides on images: leave out --image, --upgrade-from " +
			"and the version of --target")
	case j.Store == nil || chooses || j.Port != 0 || len(j.Compose) > 0 || s.Pods.TrialStart != nil:
		s, err = s.WithCompose(target.Compose{
			Files: j.composeFiles(), Services: j.Services, Without: j.Without, Port: j.Port,
			Data: j.Data,
		})
	}

	switch {
	case err != nil || s.Pods.TrialStart != nil: // the number of nodes is not known yet
	case j.Nodes != 0 && j.Nodes != s.Nodes:
		err = fmt.Errorf("the compose file has %d nodes: leave out --nodes", s.Nodes)
	case singleNode && s.Nodes > 1 && j.Model == "":
		err = fmt.Errorf("%s is described as one node: name the consistency model of these %d "+
			"with --promises", s.Name, s.Nodes)
	}
	return s, err
}

// needsComposeTrialStart reports whether the store's nodes are not known until its compose file has
// been started.
func (j Job) needsComposeTrialStart(s target.Store) bool {
	return !j.hasExternalNodes() && usesCompose(s) && s.Pods.TrialStart != nil
}

// resolveAfterTrialStart is [Job.resolve], after a trial start of a compose file that needs one.
func (j Job) resolveAfterTrialStart(ctx context.Context) (preparedJob, error) {
	p, err := j.resolve(ctx)
	if err != nil || !j.needsComposeTrialStart(p.store) {
		return p, err
	}

	remedy := "--service, --port and --data together skip this"
	if len(p.store.Roles) > 0 {
		remedy = `to skip this, give each role its "port" and its "data", or "data: none"`
	}
	p.Notef("starting the services once, to see which of them listen and where they write (%s)", remedy)
	if _, err := p.ensureToolsImage(ctx); err != nil {
		return p, err
	}

	err = p.store.Pods.TrialStart(ctx, p.Session, func(o *docker.Options) {
		o.Run, o.Logger, o.Project.Note = runname.Unique(), j.Logger, p.printMaskedNote
	})
	if err != nil {
		return p, secret.Error(err, p.Env.Secrets.Mask)
	}

	silent := j
	silent.Note = nil // its notes have been printed
	if p, err = silent.resolve(ctx); err == nil {
		p.Env.Note = j.Note
	}
	return p, err
}

func (p preparedJob) printMaskedNote(text string) { p.Notef("%s", p.Env.Secrets.Mask(text)) }

// runOnComposeProject executes the run on the copy of a compose project. Its volumes are empty, so
// it may lack the schema of a built-in store. The commands of a user's target file are only
// printed.
func (p preparedJob) runOnComposeProject(ctx context.Context, c harness.Cluster) (harness.Result, error) {
	if p.job.Store == nil && !p.job.isFileTarget() {
		p.CreateSchema = func(ctx context.Context) error {
			script := []string{"sh", "-c", strings.Join(p.store.Prepare, "\n")}
			output, status, err := p.job.shell(c).Exec(ctx, c.Nodes()[0], script)
			if err == nil && status != 0 {
				err = fmt.Errorf("exit status %d: %s", status, strings.TrimSpace(output))
			}
			return secret.Error(err, p.Env.Secrets.Mask)
		}
	}

	res, err := p.runOnCluster(ctx, c, p.store.Prepare)
	if _, ok := errors.AsType[*engine.NotReady](err); ok && ctx.Err() == nil {
		err = fmt.Errorf("%w\nIf that is not a node, or not its port for clients, use --service or "+
			"--port. If it is a node that serves no clients, state roles in a target file", err)
	}
	return res, err
}
