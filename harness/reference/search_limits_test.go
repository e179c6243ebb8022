package reference

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/optional"
	"cartwheel/workloads/kv"
)

// innermost returns the checker inside all wrappers that can be opened.
func innermost(c harness.Checker) harness.Checker {
	if w, ok := c.(optional.Wrapper); ok {
		w.Rewrap(func(inner harness.Checker) harness.Checker {
			c = innermost(inner)
			return inner
		})
	}
	return c
}

// A wrapper that is not an optional.Wrapper would keep --memory from its checker in silence.
func TestLimitsReachTheSearchesOfAllWorkloads(t *testing.T) {
	combined, err := Workload("cart+register")
	if err != nil {
		t.Fatal(err)
	}

	all := append(Workloads(), combined)
	terms := harness.Terms{
		Model: harness.Linearizable,
		Can:   slices.Concat(harness.Functions(), harness.Optional.Functions()),
	}
	for _, name := range kv.Names() {
		// Workloads with deletes have another checker of the name "register", which takes no
		// limits.
		if w, err := kv.New(name, terms); err == nil && !slices.Contains([]string{"delete", "scan", "fields"}, name) {
			all = append(all, w)
		}
	}

	searches := regexp.MustCompile(`(^| )(register|register-owners|linearizable|staleness)$`)
	found := 0
	for _, w := range all {
		for _, c := range (register.Limits{Memory: 123456789}).Apply(w.Checkers) {
			if !searches.MatchString(c.Name()) {
				continue
			}

			found++
			if inner := innermost(c); !strings.Contains(fmt.Sprintf("%+v", inner), ":123456789") {
				t.Errorf("%s, %s: the limit has not reached %T", w.Name, c.Name(), inner)
			}
		}
	}
	if found < 15 {
		t.Errorf("found %d checkers that search, want 15 or more", found)
	}
}
