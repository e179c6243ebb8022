package target

import (
	"fmt"
	"slices"

	"cartwheel/internal/secret"
)

// A Publication is a published result about a store. With an ID it is a finding: a violation that
// "cartwheel findings" reproduces.
type Publication struct {
	What   string `yaml:"what"`   // the result, in one clause
	By     string `yaml:"by"`     // the author and year
	Source string `yaml:"source"` // a URL
	Test   string `yaml:"test"`   // arguments of "cartwheel test" that reproduce it

	ID       string `yaml:"id"`       // unique within the store
	Anomaly  string `yaml:"anomaly"`  // the kind of anomaly that the test must find
	Defect   bool   `yaml:"defect"`   // a bug, as opposed to documented behaviour
	Version  string `yaml:"version"`  // of the store, if the test needs a certain one
	Schedule string `yaml:"schedule"` // the faults in JSON, if the test needs certain ones
	Fixed    string `yaml:"fixed"`    // a version in which the test passes
	Passes   string `yaml:"passes"`   // further arguments with which the test passes
	Manual   bool   `yaml:"manual"`   // it needs an image that is built by hand
}

// Reproduce returns the command that reproduces a published result. The name is as for
// [Store.TestCommand].
func (s Store) Reproduce(name string, p Publication) string {
	bare, _ := Split(name)
	switch {
	case p.Schedule != "":
		return "cartwheel findings " + bare + "/" + p.ID
	case p.Version != "":
		name = bare + ":" + p.Version
	case p.Fixed != "": // the name may have a version with the fix
		name = bare
	}
	return s.TestCommand(name, secret.RedactScript(p.Test))
}

// checkPublishedFindings checks the publications that are findings.
func (f *targetFile) checkPublishedFindings(all *fieldProblems) {
	for i, p := range f.Published {
		at := fmt.Sprintf("published[%d]", i)
		if p.ID == "" {
			all.require(p == Publication{What: p.What, By: p.By, Source: p.Source, Test: p.Test}, at,
				"a finding needs an id")
			continue
		}
		all.require(namePattern.MatchString(p.ID), at+".id", "%q: letters, digits, '.', '-' and '_'", p.ID)
		all.require(!slices.ContainsFunc(f.Published[:i], func(q Publication) bool {
			return q.ID == p.ID
		}), at+".id", "%q is used twice", p.ID)
		all.require(p.Test != "" && p.Anomaly != "", at,
			"a finding needs a test, and the anomaly that the test must find")
		for field, version := range map[string]string{".version": p.Version, ".fixed": p.Fixed} {
			all.require(version == "" || versionPattern.MatchString(version), at+field,
				"%q is not a version such as 3.5.21", version)
		}
	}
}
