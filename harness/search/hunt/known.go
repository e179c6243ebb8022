package hunt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis"
)

// readKnownFailures reads the list of known failures, and moves the exceptions of "--nemesis
// all,-power" to its faults.
func (h *Hunt) readKnownFailures() (err error) {
	if h.known, err = failure.ReadKnown(h.KnownFile); err != nil {
		return engine.Invalidf("%w", err)
	}

	file := cmp.Or(h.KnownFile, failure.KnownFile)
	for fault := range h.known.Faults {
		if err := checkFaultName(fault); err != nil {
			return engine.Invalidf("%s: %w", file, err)
		}
	}

	for _, name := range h.known.Names() {
		if why := whyInvalidFailureName(name); why != "" {
			h.Progressf("%s: %q will never match: %s", file, name, why)
		}
	}
	if n := len(h.known.Failures); n > 0 {
		h.Progressf("%s lists %s", file, story.Count(n, "known failure", "known failures"))
	}

	rest, ok := strings.CutPrefix(h.Job.Nemesis, engine.AllNemeses+",-")
	if !ok {
		return nil
	}

	faults := map[string]string{}
	for fault := range strings.SplitSeq(rest, ",-") {
		if err := checkFaultName(fault); err != nil {
			return engine.Invalidf("--nemesis %s: %w", h.Job.Nemesis, err)
		}
		faults[fault] = "--nemesis excludes it"
	}

	maps.Copy(faults, h.known.Faults)
	h.Job.Nemesis, h.known.Faults = engine.AllNemeses, faults
	if h.Job.NodesAt != "" && h.Job.SSH == "" {
		h.Progressf("nodes of --nodes-at get no faults other than scripts, so there is none to leave out")
		h.Job.Nemesis = engine.NoNemesis
	}
	return nil
}

// whyInvalidFailureName says why no failure can have a name, or returns "". Users' checkers name
// their own anomalies, so those are not checked.
func whyInvalidFailureName(name string) string {
	for _, kind := range failure.Parse(name).Kinds {
		if kind != "upgrade" && checkFaultName(kind) != nil {
			return fmt.Sprintf("there is no kind of fault %q", kind)
		}
	}
	return ""
}

// addKnownOfTarget adds the list of the target file. It leaves out no fault that the user names.
func (h *Hunt) addKnownOfTarget() error {
	all := h.offer.Known
	for fault := range all.Faults {
		if err := checkFaultName(fault); err != nil {
			return engine.Invalidf("%s: known: %w", h.offer.Store, err)
		}
		for listed, names := range engine.ParseNemesisList(h.Job.Nemesis) {
			named, _ := splitFaultChoices([]launch.FaultChoice{{Kind: listed, Names: names}}, fault)
			if len(named) > 0 {
				delete(all.Faults, fault)
			}
		}
	}

	all.Include(h.known)
	h.known = all
	return nil
}

// checkFaultName returns an error unless the text is KIND, KIND=NAME or a script.
func checkFaultName(text string) error {
	kind, name, named := strings.Cut(text, "=")
	for _, k := range nemesis.Kinds() {
		for _, m := range k.Faults {
			if k.Name == kind && (!named || m.Name == name) {
				return nil
			}
		}
	}
	if nemesis.IsProgram(kind) {
		return nil
	}
	return fmt.Errorf("there is no fault %q: write a kind (%s), or one of its faults as in kill=all",
		text, strings.Join(engine.FaultKinds(), ", "))
}

// excludeFaults removes from the offer the faults that the store need not survive.
func (h *Hunt) excludeFaults() error {
	o := &h.offer
	for _, fault := range slices.Sorted(maps.Keys(h.known.Faults)) {
		if o.Faults[0].Kind == engine.AllNemeses {
			return engine.Invalidf("to leave out %s on Kubernetes, list the others in --nemesis", fault)
		}
		var out []launch.FaultChoice
		if out, o.Faults = splitFaultChoices(o.Faults, fault); len(out) == 0 {
			continue
		}
		if len(o.Faults) == 0 {
			return engine.Invalidf("no fault is left without %s (%s): name others in --nemesis, or "+
				"ignore the list with --known /dev/null", fault, h.known.Faults[fault])
		}
		o.Skipped = append(o.Skipped, fmt.Sprintf("nemesis %s: %s", fault, h.known.Faults[fault]))
		if i := slices.Index(o.Arguments, "--nemesis"); i >= 0 { // it is another hunt
			o.Arguments[i+1] += ",-" + fault
		}
	}
	return nil
}

// splitFaultChoices divides choices into the given faults, each KIND or KIND=NAME, and the others.
func splitFaultChoices(choices []launch.FaultChoice, faults ...string) (given, others []launch.FaultChoice) {
	for _, c := range choices {
		in := launch.FaultChoice{Kind: c.Kind, NeedsNames: true}
		out := in
		for _, name := range c.Names {
			if slices.Contains(faults, c.Kind+"="+name) ||
				slices.Contains(faults, failure.FaultKind(harness.Fault{Kind: c.Kind, Name: name})) {
				in.Names = append(in.Names, name)
			} else {
				out.Names = append(out.Names, name)
			}
		}

		switch {
		case slices.Contains(faults, c.Kind), in.Names != nil && out.Names == nil:
			given = append(given, c)
		case in.Names == nil:
			others = append(others, c)
		default:
			given, others = append(given, in), append(others, out)
		}
	}
	return given, others
}
