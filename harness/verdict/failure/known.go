package failure

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/history/legacy"
	"cartwheel/internal/yamlfile"
)

// KnownFile is the default list of known failures, in the working directory.
const KnownFile = "cartwheel-known.yaml"

// Known lists the failures that a store's maintainers have accepted, and the faults that the store
// need not survive.
type Known struct {
	Failures map[string]string // the reason of each entry, by its first name
	Also     map[string]string // for each further name of an entry, the entry's first name
	Faults   map[string]string // why the store need not survive a fault, by KIND or KIND=NAME
}

// ReadKnown reads a list of known failures from a file. If file is empty, ReadKnown reads
// [KnownFile], which need not exist.
func ReadKnown(file string) (k Known, err error) {
	name := cmp.Or(file, KnownFile)
	data, err := yamlfile.ReadFile(name)
	if file == "" && errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	if err == nil {
		k, err = parseKnown(data)
	}
	if err != nil {
		return k, fmt.Errorf("known failures in %s: %w", name, err)
	}
	return k, nil
}

// An Item is an entry of a list, as a user has written it.
type Item struct {
	Failure string `yaml:"failure"`
	Fault   string `yaml:"fault"`
	Reason  string `yaml:"reason"`
}

// A userKnownEntry is an entry of the user's own list, whose failure may have further names.
type userKnownEntry struct {
	Failure string   `yaml:"failure"`
	Fault   string   `yaml:"fault"`
	Reason  string   `yaml:"reason"`
	Also    []string `yaml:"also"`
}

func parseKnown(data []byte) (k Known, err error) {
	var entries []userKnownEntry
	doc, err := yamlfile.Parse(data)
	if err == nil {
		err = doc.Decode(&entries)
	}
	if err != nil {
		return k, err
	}

	for i, e := range entries {
		if err := k.add(e); err != nil {
			return k, fmt.Errorf("line %d: %w", doc.Items[i].Line, err)
		}
	}
	return k, nil
}

// Add checks an entry, and adds it.
func (k *Known) Add(e Item) error {
	return k.add(userKnownEntry{Failure: e.Failure, Fault: e.Fault, Reason: e.Reason})
}

func (k *Known) add(e userKnownEntry) error {
	reason := strings.Join(strings.Fields(e.Reason), " ")
	switch {
	case (e.Failure == "") == (e.Fault == ""):
		return errors.New(`an entry has either "failure" or "fault"`)
	case reason == "":
		return errors.New(`add a "reason", such as a link to the bug; quote one that begins with #`)
	case e.Fault != "" && len(e.Also) > 0:
		return errors.New(`"also" lists further names of a "failure"; give each fault its own entry`)
	case e.Fault != "":
		k.Include(Known{Faults: map[string]string{legacy.Nemesis(strings.TrimSpace(e.Fault)): reason}})
		return nil
	}

	first, err := normalizeName(e.Failure)
	if err != nil {
		return err
	}

	entry := Known{Failures: map[string]string{first: reason}, Also: map[string]string{}}
	for _, text := range e.Also {
		name, err := normalizeName(text)
		if err != nil {
			return err
		}
		entry.Also[name] = first
	}

	k.Include(entry)
	return nil
}

// normalizeName converts a failure's name that a user has written to the form that a hunt prints.
func normalizeName(text string) (string, error) {
	s := Parse(strings.Trim(strings.Join(strings.Fields(text), " "), "“”"))
	switch {
	case s.Symptom == "":
		return "", fmt.Errorf("%q is not a name as a hunt prints it, such as %q", text, "lost-write under power")
	case slices.ContainsFunc(s.Kinds, isNamedFault):
		return "", fmt.Errorf(`%q would never match: a name has kinds of fault, without "="`, text)
	}
	return s.String(), nil
}

// Include adds the entries of another list, whose reasons take precedence.
func (k *Known) Include(other Known) {
	include := func(to *map[string]string, from map[string]string) {
		if *to == nil {
			*to = maps.Clone(from)
		} else {
			maps.Copy(*to, from)
		}
	}
	include(&k.Failures, other.Failures)
	include(&k.Also, other.Also)
	include(&k.Faults, other.Faults)
}

// isNamedFault reports whether a text is KIND=NAME, and not a kind or the path of a script.
func isNamedFault(s string) bool { return strings.Contains(s, "=") && !strings.Contains(s, "/") }

// Names returns all names of all entries, sorted.
func (k Known) Names() []string {
	return Union(slices.Collect(maps.Keys(k.Failures)), slices.Collect(maps.Keys(k.Also)))
}

// EntryOf finds the entry that lists the given name, and returns that entry's first name. It
// returns "" if no entry lists the name.
func (k Known) EntryOf(name string) string {
	if k.Failures[name] != "" {
		return name
	}
	return k.Also[name]
}

// Mentions reports whether a known failure has the given symptom, or a symptom that can cause it.
// The faults and workloads in the names are ignored.
func (k Known) Mentions(symptom string) bool { return anyMentionsSymptom(k.Names(), symptom) }

// anyMentionsSymptom reports whether one of the names has the given symptom, or a symptom that can
// cause it.
func anyMentionsSymptom(names []string, symptom string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		named := Parse(name).Symptom
		return named == symptom || slices.Contains(anomalykind.Of(symptom).Causes, named)
	})
}

// FormatKnownEntry returns the lines that add a failure to a list, with any further names.
func FormatKnownEntry(name string, also ...string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "- failure: %q\n  reason: not fixed yet  # or a link to the bug\n", name)
	if len(also) > 0 {
		text.WriteString("  also:  # the same anomaly elsewhere, or another anomaly of the same key\n")
	}
	for _, name := range also {
		fmt.Fprintf(&text, "    - %q\n", name)
	}
	return text.String()
}
