package target

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

// A Variation says what a hunt may vary without changing the store's claims.
type Variation struct {
	ValueLimit int                 // bytes of the largest value; 0: not known
	Sizes      []int               // of the cluster
	Values     map[string][]string // of settings, by name
}

// varyNodeCountKey is the name in a file's "vary" that stands for the size of the cluster.
const varyNodeCountKey = "nodes"

// parseVariation returns the fields "value-limit" and "vary", and reports their problems.
func (f *targetFile) parseVariation(reportProblem func(field string, err error)) (v Variation) {
	if f.ValueLimit != "" {
		size, ok := engine.ParseSize(f.ValueLimit)
		if !ok || size == 0 {
			reportProblem("value-limit", fmt.Errorf("%q: want a size such as 400KB or 1MiB", f.ValueLimit))
		}
		v.ValueLimit = int(min(size, engine.ValueBytesMax))
	}

	settings := f.settings()
	for _, name := range slices.Sorted(maps.Keys(f.Vary)) {
		field, values := "vary."+name, f.Vary[name]
		i := slices.IndexFunc(settings, func(s thirdparty.Setting) bool { return s.Name == name })
		switch {
		case len(values) == 0:
			reportProblem(field, fmt.Errorf("list the values to choose from, as in %s: [3, 5]", varyNodeCountKey))
		case name == varyNodeCountKey:
			for _, value := range values {
				n, err := strconv.Atoi(value)
				if err != nil || n < max(1, f.Least) || n > nodesMax {
					reportProblem(field, fmt.Errorf("%q: want %d to %d", value, max(1, f.Least), nodesMax))
				}
				v.Sizes = append(v.Sizes, n)
			}
		case i < 0:
			reportProblem(field, fmt.Errorf("it is neither %q nor one of the settings", varyNodeCountKey))
		default:
			for _, value := range values {
				if _, weak := f.Weaker[name+"="+value]; weak {
					reportProblem(field, fmt.Errorf("%q weakens the store's claims, see \"weaker\"", value))
				} else if !settings[i].Allows(value) {
					reportProblem(field, fmt.Errorf("%q is not a value of this setting", value))
				}
			}
			if v.Values == nil {
				v.Values = make(map[string][]string)
			}
			v.Values[name] = values
		}
	}
	return v
}
