package published

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/target"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// A Finding is a published result that a test reproduces.
type Finding struct {
	target.Publication
	Store  string // the store's name
	Target string // the store's name or file, as for --target
}

// Name returns STORE/ID.
func (f Finding) Name() string { return f.Store + "/" + f.ID }

// Select returns the findings that the arguments name: STORE for all findings of a store, or
// STORE/ID. STORE is a built-in name or a file. Without arguments it returns the findings of all
// built-in stores.
func Select(words []string) (selected []Finding, err error) {
	if len(words) == 0 {
		stores, err := target.Builtin()
		for _, s := range stores {
			selected = append(selected, findingsOfStore(s, s.Name)...)
		}
		return selected, err
	}

	for _, word := range words {
		matches, err := findByName(word)
		if err != nil {
			return nil, err
		}
		for _, f := range matches {
			if !slices.Contains(selected, f) {
				selected = append(selected, f)
			}
		}
	}
	return selected, nil
}

func findByName(word string) ([]Finding, error) {
	name, id := word, ""
	if dir := path.Dir(word); !isFile(word) && (isFile(dir) || target.IsBuiltin(dir)) {
		name, id = strings.TrimSuffix(word, "/"+path.Base(word)), path.Base(word)
	}
	if _, version := target.Split(name); version != "" {
		return nil, fmt.Errorf("%s: leave out the version; each finding names its own", word)
	}

	s, err := launch.NamedStore(name)
	if err != nil {
		return nil, err
	}

	all := findingsOfStore(s, name)
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no findings: no entry of \"published\" has an id", name)
	}
	if id == "" {
		return all, nil
	}

	var ids []string
	for _, f := range all {
		if ids = append(ids, f.ID); f.ID == id {
			return []Finding{f}, nil
		}
	}
	return nil, fmt.Errorf("%s has no finding %q, only %s", name, id, strings.Join(ids, ", "))
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

func findingsOfStore(s target.Store, name string) (all []Finding) {
	for _, p := range s.Published {
		if p.ID != "" {
			all = append(all, Finding{p, s.Name, name})
		}
	}
	return all
}

// HasControl reports whether a version or setting is known in which the test passes.
func (f Finding) HasControl() bool { return f.Fixed+f.Passes != "" }

// Flags returns the flags of "cartwheel test" for the finding, or for its control, without
// --schedule.
func (f Finding) Flags(control bool) string {
	version, more := f.Version, ""
	if control {
		version, more = cmp.Or(f.Fixed, version), f.Passes
	}
	name := strings.TrimSuffix(f.Target+":"+version, ":")
	return strings.TrimSpace("--target " + plaintext.ShellWord(name) + " " + f.Test + " " + more)
}

// Job returns the job of the finding, or of its control. It writes the finding's schedule, if
// there is one, into dir.
func (f Finding) Job(ctx context.Context, control bool, dir string) (j launch.Job, err error) {
	args, err := bridge.Split(f.Flags(control))
	if err == nil {
		j, err = runflags.Parse(args)
		j.Results = "" // the default of the flag would be relative to the folder of a suite
	}
	if j.Name = f.Store + "-" + f.ID; control {
		j.Name += "-control"
	}

	if err == nil && f.Schedule != "" {
		j.Schedule = filepath.Join(dir, f.Store+"-"+f.ID+".json")
		if err = os.MkdirAll(dir, 0o755); err == nil {
			err = os.WriteFile(j.Schedule, []byte(f.Schedule), 0o644)
		}
	}

	if err == nil {
		err = launch.Check(ctx, j)
	}
	if err != nil {
		return j, fmt.Errorf("%s: %w", f.Name(), err)
	}
	return j, nil
}

// IsShownBy reports whether a run is invalid with the finding's anomaly.
func (f Finding) IsShownBy(res harness.Result) bool {
	_, err := failure.ChooseSymptom(res, f.Anomaly)
	return res.Verdict == harness.Invalid && err == nil
}
