package report

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"cartwheel/harness"
)

// storeNameWithVersion returns the store of a run with its version, if that is known.
func storeNameWithVersion(p harness.Plan) string {
	return strings.TrimSpace(p.Target + " " + p.Terms.Version)
}

// storeOptions describes how the store was configured: the consistency model and settings of a
// third-party store, or the quorums and settings of the reference store.
func storeOptions(p harness.Plan) string {
	if t := p.Terms; p.ThirdParty() {
		var s strings.Builder
		s.WriteString("consistency model " + string(t.Model))
		for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
			s.WriteString(", " + name + "=" + t.Settings[name])
		}
		return s.String()
	}

	quorum := func(name string, n int, strict bool) string {
		s := name + "=default"
		if n > 0 {
			s = fmt.Sprintf("%s=%d", name, n)
		}
		if strict {
			s += " strict"
		}
		return s
	}

	var s strings.Builder
	s.WriteString(quorum("R", p.Read.R, p.Read.Strict) + ", " + quorum("W", p.Write.W, p.Write.Strict))
	if p.Read.Repair != "" {
		s.WriteString(", repair " + p.Read.Repair)
	}

	for _, o := range nonZeroFields(p.Store) {
		s.WriteString(", " + strings.ReplaceAll(o.Name, " ", "-") + "=" + o.Value)
	}
	return s.String()
}

// nonZeroFields lists the fields of a struct of options that are not zero, named after their JSON
// tags.
func nonZeroFields(options any) (fields []namedValue) {
	v := reflect.ValueOf(options)
	for i := range v.NumField() {
		name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
		if name == "r" || name == "w" {
			name = "quorum"
		}
		if !v.Field(i).IsZero() && name != "-" {
			fields = append(fields, namedValue{strings.ReplaceAll(name, "_", " "), fmt.Sprint(v.Field(i).Interface())})
		}
	}
	return fields
}
