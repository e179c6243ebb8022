package option

import (
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"cartwheel/harness/engine"
)

// extraFlagsField is the field of suite.Config for the flags that have no field of their own there.
const extraFlagsField = "Flags"

// CopyConfigToTest adds the flags of a *suite.Config to a test.
func CopyConfigToTest(t *engine.Test, config any) error {
	for _, o := range Table {
		switch knob, field := o.FieldInConfig(config), o.FieldInTest(t); {
		case !knob.IsValid() || knob.IsZero():
		case o.Setting:
			t.Settings = append(t.Settings, fmt.Sprintf("%s=%v", o.Name, knob))
		case field.Kind() == reflect.Slice:
			field.Set(reflect.ValueOf(strings.Split(knob.String(), ",")))
		case field.IsValid():
			field.Set(knob.Convert(field.Type()))
		}
	}

	flags, err := url.ParseQuery(fieldByPath(config, extraFlagsField).String())
	if err != nil {
		return engine.Invalidf("%w", err)
	}

	for _, name := range slices.Sorted(maps.Keys(flags)) {
		o, ok := Lookup(name)
		if !ok || o.FieldInConfig(config).IsValid() {
			return engine.Invalidf("there is no flag --%s, or it has a field of its own", name)
		}
		flag := o.BindFlag(o.FieldInTest(t))
		for _, value := range flags[name] {
			if err := flag.Value.Set(value); err != nil {
				return engine.Invalidf("--%s: %w", name, err)
			}
		}
	}
	return nil
}

// CopyTestToConfig is the inverse of [CopyConfigToTest], for a *suite.Config that has no flags yet.
func CopyTestToConfig(config any, t engine.Test) {
	flags := url.Values{}
	for _, o := range Table {
		switch knob, field := o.FieldInConfig(config), o.FieldInTest(&t); {
		case !field.IsValid() || field.IsZero():
		case !knob.IsValid():
			flags[o.Name] = o.Values(&t)
		case field.Kind() == reflect.Slice:
			knob.SetString(strings.Join(o.Values(&t), ","))
		default:
			knob.Set(field.Convert(knob.Type()))
		}
	}
	fieldByPath(config, extraFlagsField).SetString(flags.Encode())
}
