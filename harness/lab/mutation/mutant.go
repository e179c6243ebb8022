package mutation

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"reflect"
	"slices"
	"strings"
)

// A Mutant is a bug to seed, together with how the harness must detect it.
type Mutant struct {
	ID    string `json:"id"`    // "M48"; never changes
	Title string `json:"title"` // a few words for tables
	// what goes wrong, and how it harms a client, in one sentence
	Mechanism string `json:"mechanism"`
	Checker   string `json:"checker"`  // the checker that must report it
	Kind      string `json:"kind"`     // the kind of anomaly that it must report
	Workload  string `json:"workload"` // the workload that triggers the bug
	Nemesis   string `json:"nemesis"`  // the faults that trigger it
	// optional faults under which the same workload must not trigger the bug
	Unseen string `json:"unseen,omitempty"`
	Gate   bool   `json:"gate,omitempty"`   // CI tests it
	Docker bool   `json:"docker,omitempty"` // tested in containers, too
	Edits  []Edit `json:"edits"`

	// Outside is the run that triggers the bug with [TargetFile]: a workload, settings of that file,
	// and faults, as in "register quorum=strict; partition".
	Outside   string `json:"-"`
	Invisible string `json:"-"` // why there is no such run
}

// expected names the report that detects the mutant.
func (m Mutant) expected() string {
	if m.Checker == "" {
		return "any violation"
	}
	return m.Checker + ": " + m.Kind
}

// equal reports whether both mutants seed the same bug with the same edits and test it in the same
// way, so that they can share results. The fields for other kinds of campaigns may differ.
func (m Mutant) equal(o Mutant) bool {
	return m.isSameBug(o) && slices.Equal(m.Edits, o.Edits)
}

// isSameBug is like equal but ignores the edits, which change when the store's code is refactored.
func (m Mutant) isSameBug(o Mutant) bool {
	m.Gate, m.Docker, m.Outside, m.Invisible, m.Edits = o.Gate, o.Docker, o.Outside, o.Invisible, o.Edits
	return reflect.DeepEqual(m, o)
}

// An Edit replaces code that is in exactly one place of a package. It does not depend on line
// breaks, comments and the name of the file. A few names may have changed.
type Edit struct {
	// folder of the package, relative to the module's root, or one file in it
	File string `json:"file"`
	From string `json:"from"`
	// may begin with lines such as import "math", which are added if missing
	To string `json:"to"`
}

//go:embed catalogue/*.txt catalogue/left-out.tsv
var catalogue embed.FS

// Catalogue returns all mutants of the harness, by id.
func Catalogue() ([]Mutant, error) {
	names, err := fs.Glob(catalogue, "catalogue/*.txt")
	if err != nil {
		return nil, fmt.Errorf("list mutants: %w", err)
	}

	var all []Mutant
	for _, name := range names {
		text, err := catalogue.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read mutant: %w", err)
		}
		m, err := Parse(string(text))
		if err != nil {
			return nil, fmt.Errorf("mutant %s: %w", path.Base(name), err)
		}
		if slices.ContainsFunc(all, func(o Mutant) bool { return o.ID == m.ID }) {
			return nil, fmt.Errorf("mutant %s: %s is there already", path.Base(name), m.ID)
		}
		all = append(all, m)
	}

	slices.SortFunc(all, func(a, b Mutant) int { return strings.Compare(a.ID, b.ID) })
	return all, nil
}

// Parse parses a mutant. The text begins with lines "name: value". There "#" begins a comment, and
// an indented line continues the value before it. The edits follow. Each has the form
//
//	-- from FOLDER --
//	the current code
//	-- to --
//	the new code
//
// The line breaks before the next mark do not belong to the code.
func Parse(text string) (Mutant, error) {
	var m Mutant
	head, edits, _ := strings.Cut("\n"+text, "\n-- from ")
	var errs []error
	for name, value := range headerFields(head) {
		if err := m.setField(name, value); err != nil {
			errs = append(errs, err)
		}
	}

	if edits = strings.TrimSuffix(edits, "\n"); edits != "" {
		for part := range strings.SplitSeq(edits, "\n-- from ") {
			e, err := parseEdit(part)
			if err != nil {
				errs = append(errs, err)
			}
			m.Edits = append(m.Edits, e)
		}
	}
	return m, errors.Join(append(errs, m.validate())...)
}

// headerFields returns the names and values of the header. For a line of another form the name is
// empty.
func headerFields(head string) func(yield func(string, string) bool) {
	return func(yield func(string, string) bool) {
		var name, value string
		for line := range strings.Lines(head) {
			switch text := strings.TrimSpace(line); {
			case text == "" || strings.HasPrefix(line, "#"):
				continue
			case strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t"):
				value += " " + text
				continue
			default:
				if (name != "" || value != "") && !yield(name, value) {
					return
				}
				var ok bool
				if name, value, ok = strings.Cut(text, ":"); !ok {
					name, value = "", text
				}
				value = strings.TrimSpace(value)
			}
		}

		if name != "" || value != "" {
			yield(name, value)
		}
	}
}

func (m *Mutant) setField(name, value string) error {
	texts := map[string]*string{
		"id": &m.ID, "title": &m.Title, "mechanism": &m.Mechanism, "checker": &m.Checker,
		"kind": &m.Kind, "workload": &m.Workload, "nemesis": &m.Nemesis, "unseen": &m.Unseen,
		"outside": &m.Outside, "invisible": &m.Invisible,
	}

	if flag := map[string]*bool{"gate": &m.Gate, "docker": &m.Docker}[name]; flag != nil {
		if value != "yes" {
			return fmt.Errorf("%s is %q, want yes or nothing at all", name, value)
		}
		*flag = true
		return nil
	}

	field, ok := texts[name]
	switch {
	case name == "":
		return fmt.Errorf("%q is not of the form name: value", value)
	case !ok:
		return fmt.Errorf("there is no field %q", name)
	case *field != "":
		return fmt.Errorf("%s is there twice", name)
	}

	*field = value
	return nil
}

func parseEdit(part string) (Edit, error) {
	mark, rest, _ := strings.Cut(part, "\n")
	file, ok := strings.CutSuffix(mark, " --")
	if !ok {
		return Edit{}, fmt.Errorf("%q: the mark is not closed by --", mark)
	}
	// The split has removed the last line break, which the mark of an empty replacement needs.
	from, to, ok := strings.Cut("\n"+rest+"\n", "\n-- to --\n")
	if !ok {
		return Edit{}, fmt.Errorf("edit of %s has no -- to --", file)
	}
	return Edit{File: file, From: strings.TrimPrefix(from, "\n"), To: strings.TrimSuffix(to, "\n")}, nil
}

func (m Mutant) validate() error {
	var errs []error
	for _, f := range []struct{ name, value string }{
		{"id", m.ID},
		{"title", m.Title},
		{"mechanism", m.Mechanism},
		{"checker", m.Checker},
		{"kind", m.Kind},
		{"workload", m.Workload},
		{"nemesis", m.Nemesis},
	} {
		if f.value == "" {
			errs = append(errs, fmt.Errorf("no %s", f.name))
		}
	}

	if m.Outside != "" && !strings.Contains(m.Outside, "; ") {
		errs = append(errs, fmt.Errorf(`outside is %q, want the form "workload; faults"`, m.Outside))
	}
	if len(m.Edits) == 0 {
		errs = append(errs, errors.New("no edit"))
	}

	for _, e := range m.Edits {
		if e.From == "" || e.From == e.To || !fs.ValidPath(e.File) {
			errs = append(errs, fmt.Errorf("edit of %q changes nothing", e.File))
		}
	}
	return errors.Join(errs...)
}
