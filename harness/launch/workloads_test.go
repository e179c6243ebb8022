package launch_test

import (
	"testing"

	"cartwheel/harness/reference"
)

func TestEachWorkloadHasItsNameAndADescription(t *testing.T) {
	for _, name := range reference.WorkloadNames() {
		if w, err := reference.Workload(name); err != nil || w.Name != name || w.Doc == "" {
			t.Errorf("%s calls itself %q: %q, %v; want the same name and a description", name, w.Name, w.Doc, err)
		}
	}
}

func TestMainWorkloadsExist(t *testing.T) {
	for _, w := range reference.MainWorkloads() {
		if _, err := reference.Workload(w.Name); err != nil {
			t.Error(err)
		}
	}
}
