package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference"
	"cartwheel/harness/report"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
)

// resolve validates a job and resolves its names. In the resulting test, secrets are replaced by
// references.
func (j Job) resolve(ctx context.Context) (p preparedJob, err error) {
	secrets, err := j.secrets()
	if err != nil {
		return p, err
	}
	defer func() { err = secret.Error(err, secrets.Mask) }()

	env := j.Env.Env
	env.Secrets, env.ProbeCache = secrets, j.probeCacheOfStore()
	j.Where = j.storeLocation()
	store, err := j.withSecretValues(secrets).resolveTarget()
	if err != nil {
		err = engine.Invalidf("%w", err)
	}

	ferr := addTargetFileSecrets(secrets, store)
	j, cerr := j.withSecretReferences(secrets, store.Settings)
	if err == nil {
		err = errors.Join(ferr, j.checkUpgrade(store))
	}
	if err := errors.Join(err, cerr); err != nil {
		return p, err
	}
	if store.Untried && j.Note != nil {
		j.Note(store.Name + " is experimental: it has never run against a real server, so a " +
			"failure may be in its recipe or its client")
	}

	engineStore, err := j.newEngineStore(store, env)
	if err != nil {
		return p, err
	}

	started, err := j.installWorkloadProgram(ctx, &engineStore, secrets)
	if err != nil {
		return p, err
	}
	if env.ExternalNodes, err = j.attachCluster(ctx, store); err != nil {
		return p, err
	}
	if j.needsComposeTrialStart(store) {
		j.Schedule = "" // it is read after the trial, which may rename the nodes
	}

	run, err := engine.PrepareRun(ctx, engineStore, j.Test, env)
	if env.ExternalNodes == nil {
		err = errors.Join(j.checkStartable(store), err)
	}
	if err != nil {
		return p, err
	}

	started(run)
	run.Options.Script, run.Options.Title, run.Options.Expected = j.Script, j.Title, j.Expected
	run.Options.Repeat = cmp.Or(j.Repeat, Job{run.Test, j.Env}.CommandLine())
	if run.Options.Repeat != "" {
		run.Options.RepeatIn = j.RepeatIn
	}

	p = preparedJob{Run: run, job: j, store: store}
	if terms := &run.Options.Workload.Terms; terms.Settings != nil {
		terms.Settings, run.WriteExtraFiles = p.redactedSettings(terms.Settings), p.writeStorePage
	}
	return p, nil
}

// probeCacheOfStore returns the part of [engine.Env.ProbeCache] that is about the job's store, or
// nil.
func (j Job) probeCacheOfStore() *sync.Map {
	if j.ProbeCache == nil {
		return nil
	}
	key := fmt.Sprintf("%#v", []any{j.Where, j.Settings, j.Model, j.Image, j.UpgradeFrom})
	cache, _ := j.ProbeCache.LoadOrStore(key, new(sync.Map))
	return cache.(*sync.Map)
}

// writeStorePage writes the page about the store, if anything is known of it.
func (p preparedJob) writeStorePage(dir string, res harness.Result) error {
	s, name := p.store, p.Test.Target
	if s.Doc == "" && len(s.Settings) == 0 && len(s.Published) == 0 {
		return nil
	}
	if name != "" {
		name = plaintext.ShellWord(name)
	}
	s.Settings = settingsWithoutSecrets(s.Settings)
	return report.WriteStorePage(dir, s, name, res.Plan.Terms)
}

func (j Job) hasExternalNodes() bool {
	return len(j.Attach) > 0 || j.NodesAt != "" || j.SSH != "" || j.ExternalNodes != nil
}

// usesReferenceStore reports whether the job's flags choose the reference store.
func (j Job) usesReferenceStore() bool {
	return j.Store == nil && j.Client == "" &&
		(j.Target == harness.ReferenceStoreName || j.Target == "" && !j.hasExternalNodes() && len(j.Compose) == 0)
}

// hasDefaultTarget reports whether the job needs no --target: it starts the reference store.
func (j Job) hasDefaultTarget() bool { return j.usesReferenceStore() && !j.hasExternalNodes() }

// placeholderStore returns a store of the job's kind, without reading a target file. It has the
// policies and defaults of that kind, but cannot run.
func (j Job) placeholderStore() engine.Store { return newPlaceholderStore(!j.usesReferenceStore()) }

// placeholderStoreForPlan is [Job.placeholderStore] for a stored run.
func placeholderStoreForPlan(p harness.Plan) engine.Store { return newPlaceholderStore(p.ThirdParty()) }

func newPlaceholderStore(thirdParty bool) engine.Store {
	if thirdParty {
		return thirdparty.Store{}
	}
	return reference.Store{}
}

// resolveTarget finds the store that a job names.
func (j Job) resolveTarget() (s target.Store, err error) {
	switch {
	case j.Store != nil:
		s = *j.Store
	case j.Target == "" && !j.usesReferenceStore():
		if j.Client == "" {
			return s, errors.New("no client for these nodes: name a program (--client ./client.py) " +
				"or a store that is known (--target etcd)")
		}
		s.Name, s.NodesMin = "the store", 1
		if len(j.Attach) == 1 {
			s.Name = j.Attach[0]
		} else if len(j.Compose) > 0 {
			s.Name = "" // that of the project
		}
	default:
		name := cmp.Or(j.Target, harness.ReferenceStoreName)
		if j.isFileTarget() && j.Dir != "" && !filepath.IsAbs(name) {
			name = filepath.Join(j.Dir, name)
		}
		if s, err = NamedStore(name); err != nil && !usesCompose(s) { // see [Job.withComposeNodes]
			return s, err
		}
	}

	// A user's file keeps its usual settings under --nodes-at and --compose, as in all releases.
	builtin := j.Target != "" && !j.isFileTarget()
	if len(j.Attach) > 0 || j.SSH != "" || builtin && (j.NodesAt != "" || len(j.Compose) > 0) {
		s = s.Attached()
	} else if _, version := target.Split(j.Target); version == "" && j.Image == "" && !j.hasExternalNodes() {
		s = s.InOwnImage()
	}
	if s, err = j.withComposeNodes(s); err != nil {
		return s, err
	}

	if j.Client != "" {
		words, err := bridge.Split(j.Client)
		if err != nil {
			return s, fmt.Errorf("client: %w", err)
		}
		s.Protocol, s.AnySetting = thirdparty.NewProgramProtocol(words, j.Dir), true
	}
	if j.simulatesTargetFile(s) {
		s.Protocol = &simulatedTarget{seed: j.Seed, opened: map[harness.NodeID]int{}}
		s.Crashes.Events = nil // a simulation does not follow logs
	}
	if s, err = s.WithRepair(j.ReplicaRepair); err != nil {
		return s, err
	}
	return s.WithCommands(j.Ready, j.Quiescent)
}

// newEngineStore returns the engine.Store for a target description: the reference store's
// implementation or the third-party one.
func (j Job) newEngineStore(s target.Store, env engine.Env) (engine.Store, error) {
	if j.usesReferenceStore() {
		return reference.Store{}, nil
	}
	if slices.Contains(j.ReferenceFlags, "--repair") {
		return nil, engine.Invalidf("--repair sets the read repair of cartwheel's own store: "+
			"say how %s repairs with --replica-repair", s.Name)
	}
	if len(j.ReferenceFlags) > 0 {
		return nil, engine.Invalidf("%s: %s has no such setting%s",
			strings.Join(slices.Sorted(slices.Values(j.ReferenceFlags)), ", "), s.Name,
			thirdparty.KnownSettingsHint(s.Settings))
	}

	s.Secrets, s.ProbeCache, s.Dir = env.Secrets, env.ProbeCache, j.Dir
	return s.Store, nil
}
