package suite

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/target"
)

// byFile reports whether a file describes the store, and not this program.
func (k Knobs) byFile() bool {
	all, err := target.Builtin()
	name, _ := target.Split(k.Target)
	named := func(s target.Store) bool { return s.Name == name }
	return err == nil && k.Target != "" && !slices.ContainsFunc(all, named)
}

// where is what a plan says of the store, so that the run can be played again.
func (k Knobs) where() harness.Where {
	if k.ownStore() {
		return harness.Where{}
	}
	w := harness.Where{
		Target: k.Target, Client: k.Client, Attach: listed(k.Attach), NodesAt: k.NodesAt,
		Port: k.Port, Ready: k.Ready, Quiescent: k.Quiescent,
	}
	local := k.NodesAt != "" && k.Ready+k.Quiescent != ""
	if k.Client != "" || local || k.byFile() && !filepath.IsAbs(k.Target) {
		w.Dir = cmp.Or(k.Dir, here())
	}
	return w
}

// here is the folder in which the harness was called; empty if it is gone.
func here() string {
	dir, err := os.Getwd()
	if err != nil {
		return ""
	}
	return dir
}

// Made is what no plan can store of a run that a program has made of values: it has to bring them
// again. Runs that have a command line need neither.
type Made struct {
	Store *target.Store   // see [Knobs]
	There harness.Cluster // see [Knobs]
}

// at sets the knobs that say which store a stored plan was about, and where.
func (k Knobs) at(p harness.Plan, m Made) (Knobs, error) {
	w := p.Terms.Where
	k.Store, k.There, k.Target, k.Client = m.Store, m.There, w.Target, w.Client
	k.Attach, k.NodesAt, k.Port = strings.Join(w.Attach, ","), w.NodesAt, w.Port
	k.Ready, k.Quiescent, k.Pace = w.Ready, w.Quiescent, p.Terms.Pace
	if k.ownStore() && p.Terms.Promise != "" { // an earlier release stored it, or a program made it
		k.Target = p.Target
		switch {
		case p.Repeat == "":
			return k, fmt.Errorf("%w: a program made %s and its nodes: only that can play it again",
				ErrKnobs, p.Target)
		case k.byFile():
			return k, fmt.Errorf(
				"%w: the run does not say where %s was; its command may do it again: %s",
				ErrKnobs, p.Target, p.Repeat)
		}
	}
	return k.found(w.Dir)
}

// found looks for the file and the client of a stored run in the folder where that was called, and
// if they are not there any more, in the current one.
func (k Knobs) found(dir string) (Knobs, error) {
	if dir == "" || dir == here() {
		return k, k.findable()
	}
	there := k
	there.Dir = dir
	if there.findable() == nil {
		return there, nil
	}
	if err := k.findable(); err != nil {
		return k, fmt.Errorf("%w; %s, where the run was called, does not have it either: "+
			"call this from the folder that has it", err, dir)
	}
	return k, nil
}

// findable returns nil if the file that describes the store and the client's program are there.
func (k Knobs) findable() error {
	if k.Dir != "" {
		if _, err := os.Stat(k.Dir); err != nil {
			return fmt.Errorf("%w: %w", ErrKnobs, err)
		}
	}
	var errs []error
	if k.byFile() {
		path := k.Target
		if !filepath.IsAbs(path) {
			path = filepath.Join(k.Dir, path)
		}
		path, _ = target.Split(path)
		_, err := os.Stat(path)
		errs = append(errs, err)
	}
	if k.Client != "" {
		words, err := bridge.Split(k.Client)
		errs = append(errs, err, bridge.Options{Command: words, Dir: k.Dir}.Check())
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w: %w", ErrKnobs, err)
	}
	return nil
}

// ofOthers finds the knobs of a run of another store. What is as the store has it stays unsaid.
func (k Knobs) ofOthers(p harness.Plan) (Knobs, error) {
	store, err := k.store()
	if err != nil {
		return k, fmt.Errorf("%w: %w", ErrKnobs, err)
	}
	if p.Terms.Promise != usualPromise(store, p.Terms.Abilities) {
		k.Promises = string(p.Terms.Promise)
	}
	var set []string
	for _, name := range slices.Sorted(maps.Keys(p.Terms.Settings)) {
		value := p.Terms.Settings[name]
		usual := func(s target.Setting) bool { return s.Name == name && s.Values[0] == value }
		if slices.ContainsFunc(published(store.Settings), usual) {
			continue
		}
		set = append(set, name+"="+value)
	}
	k.Settings = strings.Join(set, ",")
	settings := target.Defaults(store.Settings)
	maps.Copy(settings, p.Terms.Settings)
	usual, err := paceOf(store, settings, target.Pace{})
	k.Pace = overrides(p.Terms.Pace, usual)
	return k, err
}
