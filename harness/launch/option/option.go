package option

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness/engine"
)

// CommandSet is a set of commands that take a flag. "cartwheel test" takes every flag.
type CommandSet int

// The commands.
const (
	Compare CommandSet = 1 << iota
	Sim                // also a hunt in simulation, and the replay of a seed
	Hunt               // on real nodes
	Doctor
	ClientCheck

	All = Compare | Sim | Hunt // all commands that run tests
)

// An Option is a flag that describes a run.
type Option struct {
	Name, Short  string
	Usage        string
	Group        string // the heading in the help
	In           CommandSet
	Default      string // as it would be typed; empty: the zero value
	NoOptDefault string // the value if none is given; empty: one is required

	// TestField is the field of [engine.Test] that stores the value, such as "Pace.Settle". Its
	// type is that of the flag. A []string gets one element each time the flag is given.
	TestField string
	// ConfigField is the field of suite.Config, if its name is not TestField. A new flag needs
	// none: without such a field the value travels in Knobs.Flags.
	ConfigField string
	// Unset is the zero value of a setting's ConfigField as text, which means "not set".
	Unset string

	Setting       bool // the value goes into the test's Settings, as NAME=VALUE
	List          bool // the flag may be repeated, and its values are joined with commas
	Positive      bool // 0 is refused, because it would silently mean the default
	AlwaysPrinted bool // a printed command has the flag even with its default
	// CommandLineOnly makes simulated searches ignore the flag's CARTWHEEL_ variable, which is
	// meant for a real store.
	CommandLineOnly bool
}

// Lookup returns the flag with a name.
func Lookup(name string) (o Option, ok bool) {
	i := slices.IndexFunc(Table, func(o Option) bool { return o.Name == name })
	if i < 0 {
		return o, false
	}
	return Table[i], true
}

// FieldInTest returns the flag's field of a test. It is not valid if the test does not store the
// flag.
func (o Option) FieldInTest(t *engine.Test) reflect.Value { return fieldByPath(t, o.TestField) }

// FieldInConfig returns the flag's field of a *suite.Config. It is not valid if there is none.
func (o Option) FieldInConfig(config any) reflect.Value {
	return fieldByPath(config, cmp.Or(o.ConfigField, o.TestField))
}

func fieldByPath(structPtr any, path string) reflect.Value {
	v := reflect.ValueOf(structPtr).Elem()
	for name := range strings.SplitSeq(path, ".") {
		if v = v.FieldByName(name); !v.IsValid() {
			break
		}
	}
	return v
}

// BindFlag returns the flag, bound to a field that it sets to the default.
func (o Option) BindFlag(field reflect.Value) *pflag.Flag {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	if field.Kind() == reflect.String { // also of a type such as harness.ConsistencyModel
		field = field.Addr().Convert(reflect.TypeFor[*string]()).Elem()
	}

	switch p := field.Addr().Interface().(type) {
	case *string:
		if o.List {
			f.Var((*commaJoinedFlag)(p), o.Name, "")
		} else {
			f.StringVar(p, o.Name, "", "")
		}
	case *[]string:
		f.StringArrayVar(p, o.Name, nil, "")
	case *bool:
		f.BoolVar(p, o.Name, false, "")
	case *int:
		f.IntVar(p, o.Name, 0, "")
	case *uint64:
		f.Uint64Var(p, o.Name, 0, "")
	case *float64:
		f.Float64Var(p, o.Name, 0, "")
	case *time.Duration:
		f.DurationVar(p, o.Name, 0, "")
	default:
		panic(fmt.Sprintf("flag --%s has the unsupported type %T", o.Name, p))
	}

	flag := f.Lookup(o.Name)
	flag.Shorthand, flag.Usage = o.Short, o.Usage
	flag.NoOptDefVal = cmp.Or(o.NoOptDefault, flag.NoOptDefVal)
	if o.Default != "" {
		SetDefault(flag, o.Default)
	}
	return flag
}

// SetDefault gives a flag another default, which must be valid.
func SetDefault(f *pflag.Flag, value string) {
	if err := f.Value.Set(value); err != nil {
		panic(fmt.Sprintf("default of --%s: %v", f.Name, err))
	}
	f.DefValue = f.Value.String()
}

// Values returns the flag's values in a test as they would be typed, or nil for the zero value.
func (o Option) Values(t *engine.Test) []string {
	v := o.FieldInTest(t)
	switch {
	case !v.IsValid() || v.IsZero() && !o.AlwaysPrinted:
		return nil
	case v.Kind() == reflect.Slice:
		return v.Interface().([]string)
	}
	return []string{fmt.Sprint(v)}
}

// Arguments returns the words of a command line that give the flag a value.
func (o Option) Arguments(value string, isBool bool) []string {
	switch {
	case value == o.Default && !o.AlwaysPrinted:
		return nil
	case isBool && value == "true", o.NoOptDefault != "" && value == o.NoOptDefault:
		return []string{"--" + o.Name}
	case isBool, o.NoOptDefault != "":
		return []string{"--" + o.Name + "=" + value}
	}
	return []string{"--" + o.Name, value}
}

// A commaJoinedFlag is a flag that may be repeated. It joins its values with commas.
type commaJoinedFlag string

func (f *commaJoinedFlag) String() string { return string(*f) }
func (f *commaJoinedFlag) Type() string   { return "strings" }
func (f *commaJoinedFlag) Set(value string) error {
	if *f != "" {
		value = string(*f) + "," + value
	}
	*f = commaJoinedFlag(value)
	return nil
}
