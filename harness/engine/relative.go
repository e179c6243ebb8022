package engine

import (
	"regexp"
	"slices"
)

// WithRelativePaths returns the test with the absolute paths below dir made relative, so that they
// name the files of any checkout.
func (t Test) WithRelativePaths(dir string) Test {
	below, err := regexp.Compile(`(^|[\s'"=])` + regexp.QuoteMeta(dir) + `(/|$)`)
	if dir == "" || err != nil {
		return t
	}
	t.Compose = slices.Clone(t.Compose)
	paths := []*string{&t.Target, &t.Client, &t.Workload, &t.SSHConfig}
	for i := range t.Compose {
		paths = append(paths, &t.Compose[i])
	}
	for _, path := range paths {
		*path = below.ReplaceAllString(*path, "$1./")
	}
	return t
}
