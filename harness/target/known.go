package target

import (
	"fmt"

	"cartwheel/harness/verdict/failure"
)

// knownFailures returns the entries of the field "known" that hold with these settings.
func (f *targetFile) knownFailures(settings map[string]string) (failure.Known, error) {
	var k failure.Known
	for i, e := range f.Known {
		p, named := claimParser{settings: settings}, e.Failure+e.Fault != ""
		e.Failure, e.Fault = p.renderText("failure", e.Failure), p.renderText("fault", e.Fault)
		if len(p.fieldProblems) > 0 {
			return k, fmt.Errorf("entry %d: %s", i+1, p.fieldProblems[0].message)
		}
		if named && e.Failure+e.Fault == "" {
			continue
		}
		if err := k.Add(e); err != nil {
			return k, fmt.Errorf("entry %d: %w", i+1, err)
		}
	}
	return k, nil
}
