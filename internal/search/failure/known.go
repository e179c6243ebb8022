package failure

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"cartwheel/internal/text/yamlfile"
)

// KnownFile is the default list of known failures, in the working directory.
const KnownFile = "cartwheel-known.yaml"

// Known is what a store's maintainers have accepted, each with their reason.
type Known struct {
	Failures map[string]string // by name
	Faults   map[string]string // that the store need not survive, as KIND or KIND=NAME
}

// ReadKnown reads a list. Without a name it reads [KnownFile], which need not exist.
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

func parseKnown(data []byte) (Known, error) {
	k := Known{map[string]string{}, map[string]string{}}
	var entries []struct {
		Failure string `yaml:"failure"`
		Fault   string `yaml:"fault"`
		Reason  string `yaml:"reason"`
	}
	doc, err := yamlfile.Parse(data)
	if err == nil {
		err = doc.Decode(&entries)
	}
	if err != nil {
		return k, err
	}
	for i, e := range entries {
		line, reason := doc.Items[i].Line, strings.Join(strings.Fields(e.Reason), " ")
		symptom, kinds := Split(strings.Trim(strings.Join(strings.Fields(e.Failure), " "), "“”"))
		switch {
		case (e.Failure == "") == (e.Fault == ""):
			return k, fmt.Errorf(`line %d: an entry has either "failure" or "fault"`, line)
		case reason == "":
			return k, fmt.Errorf(`line %d: add a "reason", such as a link to the bug; `+
				`quote one that begins with #`, line)
		case e.Fault != "":
			k.Faults[strings.TrimSpace(e.Fault)] = reason
		case symptom == "":
			return k, fmt.Errorf("line %d: %q is not a name as a hunt prints it, such as %q", line,
				e.Failure, "lost-write under power")
		case slices.ContainsFunc(kinds, isVariant):
			return k, fmt.Errorf(`line %d: %q would never match: a name has kinds of fault, `+
				`without "="`, line, e.Failure)
		default:
			k.Failures[Name(symptom, kinds)] = reason
		}
	}
	return k, nil
}

// isVariant reports whether a text is KIND=NAME, and not a kind or the path of a script.
func isVariant(s string) bool { return strings.Contains(s, "=") && !strings.Contains(s, "/") }

// Mentions reports whether a symptom is known under any faults.
func (k Known) Mentions(symptom string) bool {
	for name := range k.Failures {
		if s, _ := Split(name); s == symptom {
			return true
		}
	}
	return false
}

// Entry returns the lines that add a failure to a list.
func Entry(name string) string {
	return fmt.Sprintf("- failure: %q\n  reason: not fixed yet  # or a link to the bug\n", name)
}
