package workloads

import (
	"reflect"
	"slices"

	"cartwheel/harness"
)

// Presets returns a workload for each row. Fields that a row leaves unset are those of base; an
// empty list that is not nil counts as set. Each workload performs operations with its own options.
func Presets(base harness.Workload, rows []harness.Workload) []harness.Workload {
	defaults := reflect.ValueOf(base)
	for i := range rows {
		row := reflect.ValueOf(&rows[i]).Elem()
		for f := range row.NumField() {
			if row.Field(f).IsZero() {
				row.Field(f).Set(defaults.Field(f))
			}
		}
		rows[i].Invoke = rows[i].Perform
	}
	return rows
}

// MustFindPreset returns the preset with a name, which must exist.
func MustFindPreset(presets []harness.Workload, name string) harness.Workload {
	return presets[slices.IndexFunc(presets, func(w harness.Workload) bool { return w.Name == name })]
}
