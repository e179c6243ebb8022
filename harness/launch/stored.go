package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/harness/target/client/login"
	"cartwheel/workloads/custom"
)

// isFileTarget reports whether the target is a file, as opposed to a built-in store.
func (j Job) isFileTarget() bool {
	name, _ := target.Split(j.Target)
	return j.Target != "" && !target.IsBuiltin(name)
}

// storeLocation returns where the store is, with the folder that a replay needs to find its files.
func (j Job) storeLocation() harness.Where {
	w := j.Where
	local := j.NodesAt != "" && j.Ready+j.Quiescent+j.ReplicaRepair != "" || j.SSHConfig != "" || len(j.Compose) > 0 ||
		slices.ContainsFunc(j.Settings, func(setting string) bool {
			name, path, _ := strings.Cut(setting, "=")
			return login.IsFileSetting(name) && !filepath.IsAbs(path)
		})

	if engine.ProgramNemesis(j.Nemesis, "") != nil {
		w.Dir = cmp.Or(j.Dir, workingDir())
	}

	switch {
	case j.hasDefaultTarget():
		w.Target = ""
	case j.Client != "" || j.hasWorkloadProgram() || local ||
		j.isFileTarget() && !filepath.IsAbs(j.WithRelativePaths(workingDir()).Target):
		w.Dir = cmp.Or(j.Dir, workingDir())
	}
	return w
}

// workingDir returns the working directory, or "" if it no longer exists.
func workingDir() string {
	dir, err := os.Getwd()
	if err != nil {
		return ""
	}
	return dir
}

// LoadStoredTest returns the test of a stored run, without the options that applied only to that
// execution. It says through env.Note whose files the test gets.
func LoadStoredTest(dir string, p harness.Plan, env Env) (engine.Test, error) {
	t, err := engine.LoadTest(dir)
	if errors.Is(err, os.ErrNotExist) {
		t, err = testFromPlan(p)
	}
	if err != nil {
		return t, err
	}

	if t.Scripted {
		return t, engine.Invalidf("the run is a scenario, which only its spec can repeat: %s", p.Repeat)
	}

	t.Overlay, t.Mutant, t.Capture, t.Schedule = "", "", "", ""
	j := Job{t, env}
	// Use the current code, unless an upgrade names both versions.
	if j.placeholderStore().Info().FromSource && !j.hasExternalNodes() && j.UpgradeFrom == "" {
		j.Image = ""
	}

	if j.hasDefaultTarget() && p.ThirdParty() { // the run does not name its store
		j.Target = p.Target
		switch {
		case p.Repeat == "":
			return t, engine.Invalidf("a program made %s and its nodes, so only that program can repeat the run",
				p.Target)
		case j.isFileTarget():
			return t, engine.Invalidf("the run does not say where %s was; try its original command: %s",
				p.Target, p.Repeat)
		}
	}

	j.Dir = ""
	if j, err = j.locateTargetAndPrograms(t.Dir); err == nil {
		j.noteIfFromOtherDir(p)
	}
	return j.Test, err
}

// CanSimulate reports whether a simulation can repeat a stored run: its store, and all its faults.
func CanSimulate(p harness.Plan) bool {
	return placeholderStoreForPlan(p).Info().CanSimulate &&
		!engine.Test{Nemesis: p.Nemesis}.MayHaveEffect(harness.NeedsRealNodes) &&
		!slices.ContainsFunc(p.Schedule, func(f harness.Fault) bool { return f.Does(harness.NeedsRealNodes) })
}

// testFromPlan reconstructs the test from the plan, for runs without test.json: those of releases
// a5945cc and 83c09d4.
func testFromPlan(p harness.Plan) (t engine.Test, err error) {
	t = engine.Test{
		Name:        p.Suite,
		Where:       p.Terms.Where,
		Model:       p.Terms.Model,
		Nodes:       len(p.Nodes),
		Workload:    p.Workload,
		Concurrency: p.Concurrency,
		Rate:        p.Rate,
		Nemesis:     p.Nemesis,
		Seed:        p.Seed,
		Time:        p.Time,
		TimeLimits:  p.Terms.TimeLimits,
		Control:     p.Control,
	}
	if slices.Contains(Clusters(), p.Backend) { // other backends are external nodes
		t.Cluster = p.Backend
	}
	if !p.ThirdParty() {
		t.Settings, err = reference.SettingsFromPlan(p)
	}

	for _, name := range slices.Sorted(maps.Keys(p.Terms.Settings)) {
		t.Settings = append(t.Settings, name+"="+p.Terms.Settings[name])
	}
	return t, err
}

// locateTargetAndPrograms locates the target file and programs of a stored run: in the current
// directory, which may be another checkout, or else in dir, the run's original one.
func (j Job) locateTargetAndPrograms(dir string) (Job, error) {
	if dir == "" || dir == workingDir() {
		return j, j.checkFilesExist()
	}

	current, original := j, j
	current.Test, original.Dir = j.WithRelativePaths(dir), dir
	err := current.checkFilesExist()
	switch {
	case (err != nil || current.namesFileOnlyIn(dir)) && original.checkFilesExist() == nil:
		return original, nil
	case err != nil:
		return j, fmt.Errorf("%w; it is not in %s, the run's original folder, either: "+
			"run this command from the folder that has it", err, dir)
	}
	return current, nil
}

// namesFileOnlyIn reports whether a command or a setting names a file that is in dir, but not in
// the current directory, as in "python3 client.py".
func (j Job) namesFileOnlyIn(dir string) bool {
	names := []string{j.SSHConfig}
	for _, line := range []string{j.Client, j.Workload, j.Ready, j.Quiescent, j.ReplicaRepair} {
		words, _ := bridge.Split(line) // an error is reported where the line is used
		names = append(names, words...)
	}

	for _, setting := range j.Settings {
		if name, path, _ := strings.Cut(setting, "="); login.IsFileSetting(name) {
			names = append(names, path)
		}
	}

	return slices.ContainsFunc(names, func(name string) bool {
		_, storedDirErr := os.Stat(filepath.Join(dir, name))
		_, currentDirErr := os.Stat(name)
		return name != "" && storedDirErr == nil && currentDirErr != nil
	})
}

// noteIfFromOtherDir says whose files a stored run gets, if it was made in another directory.
func (j Job) noteIfFromOtherDir(p harness.Plan) {
	switch dir := p.Terms.Where.Dir; {
	case j.Note == nil || dir == "" || dir == workingDir():
	case j.Dir == "":
		j.Note(fmt.Sprintf("using the files of %s; the run was made in %s", workingDir(), dir))
	default:
		j.Note(fmt.Sprintf("using the files of %s, because the current folder lacks them", dir))
	}
}

// checkFilesExist returns nil if the file that describes the store and the user's programs are
// there.
func (j Job) checkFilesExist() error {
	if j.Dir != "" {
		if _, err := os.Stat(j.Dir); err != nil {
			return engine.Invalidf("%w", err)
		}
	}

	var errs []error
	if j.isFileTarget() {
		path := j.Target
		if !filepath.IsAbs(path) {
			path = filepath.Join(j.Dir, path)
		}
		path, _ = target.Split(path)
		_, err := os.Stat(path)
		errs = append(errs, err)
	}

	for _, path := range j.composeFiles() {
		_, err := os.Stat(path)
		errs = append(errs, err)
	}

	if scripts := engine.ProgramNemesis(j.Nemesis, j.Dir); scripts != nil {
		errs = append(errs, scripts.Find())
	}
	if j.Client != "" {
		words, err := bridge.Split(j.Client)
		errs = append(errs, err, bridge.Options{Command: words, Dir: j.Dir}.Check())
	}
	if j.hasWorkloadProgram() {
		errs = append(errs, custom.CheckExecutable(j.Workload, j.Dir))
	}

	if err := errors.Join(errs...); err != nil {
		return engine.Invalidf("%w", err)
	}
	return nil
}

// StoredWorkload returns the function that finds the workload with which a stored run is checked.
func StoredWorkload(ctx context.Context, path, workload string) func(harness.Plan) (harness.Workload, error) {
	return func(p harness.Plan) (harness.Workload, error) {
		if !p.ThirdParty() { // an excerpt has no plan of its own
			whole, err := runner.Stored(filepath.Dir(path))
			if err == nil && whole.Plan.ThirdParty() {
				p.Workload, p.Terms = whole.Plan.Workload, whole.Plan.Terms
			}
		}
		name, store := cmp.Or(workload, p.Workload), placeholderStoreForPlan(p)
		switch {
		case store.IsProgram(name):
			return storedProgramWorkload(ctx, path, workload, p)
		case name == "":
			return harness.Workload{}, engine.Invalidf("no plan is stored beside the history: name its workload")
		}
		return store.WorkloadForStoredRun(name, p)
	}
}

// HasWorkloadProgram reports whether the workload of a stored run is a program.
func HasWorkloadProgram(p harness.Plan) bool { return placeholderStoreForPlan(p).IsProgram(p.Workload) }
