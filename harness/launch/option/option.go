package option

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness/engine"
)

// CommandSet is a set of commands that take a flag. "cartwheel test" takes every flag.
type CommandSet int

// The commands.
const (
	Sim  CommandSet = 1 << iota // also a hunt in simulation, and the replay of a seed
	Hunt                        // on real nodes
	Doctor
	ClientCheck

	Searches = Sim | Hunt
)

// An Option is a flag that describes a run.
type Option struct {
	Name, Short  string
	Usage        string
	Group        string // the heading in the help
	In           CommandSet
	Default      string // as it would be typed; empty: the zero value
	NoOptDefault string // the value if none is given; empty: one is required

	// Field returns a pointer to the field of a test that stores the value. Its type is that of the
	// flag. A []string gets one element each time the flag is given. Field is nil for a flag that
	// applies to one execution, and that a test therefore does not store.
	Field func(*engine.Test) any

	Setting       bool // the value goes into the test's Settings, as NAME=VALUE
	List          bool // the flag may be repeated, and each value may be a list with commas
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

// Flag returns the flag, bound to the variable that p points to. The variable keeps its value,
// which becomes the flag's default.
func (o Option) Flag(p any) *pflag.Flag {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	switch p := p.(type) {
	case *string:
		if o.List {
			f.Var((*commaJoinedFlag)(p), o.Name, "")
		} else {
			f.StringVar(p, o.Name, *p, "")
		}
	case *[]string:
		if o.List {
			f.Var((*commaSplitFlag)(p), o.Name, "")
		} else {
			f.StringArrayVar(p, o.Name, *p, "")
		}
	case *bool:
		f.BoolVar(p, o.Name, *p, "")
	case *int:
		f.IntVar(p, o.Name, *p, "")
	case *uint64:
		f.Uint64Var(p, o.Name, *p, "")
	case *float64:
		f.Float64Var(p, o.Name, *p, "")
	case *time.Duration:
		f.DurationVar(p, o.Name, *p, "")
	default:
		panic(fmt.Sprintf("flag --%s has the unsupported type %T", o.Name, p))
	}

	flag := f.Lookup(o.Name)
	flag.Shorthand, flag.Usage = o.Short, o.Usage
	flag.NoOptDefVal = cmp.Or(o.NoOptDefault, flag.NoOptDefVal)
	return flag
}

// zeroFlag returns the flag of an empty test.
func (o Option) zeroFlag() *pflag.Flag { return o.Flag(o.Field(new(engine.Test))) }

// Unset returns the zero value of the flag's field as text, which means "not set".
func (o Option) Unset() string { return o.zeroFlag().DefValue }

// IsSet reports whether a test has a value for the flag.
func (o Option) IsSet(t engine.Test) bool {
	return o.Field != nil && o.Flag(o.Field(&t)).DefValue != o.Unset()
}

// SetDefault gives a flag another default, which must be valid.
func SetDefault(f *pflag.Flag, value string) {
	if err := f.Value.Set(value); err != nil {
		panic(fmt.Sprintf("default of --%s: %v", f.Name, err))
	}
	f.DefValue = f.Value.String()
}

// Values returns the flag's values in a test as they would be typed, or nil if it is not set.
func (o Option) Values(t engine.Test) []string {
	if !o.IsSet(t) && !o.AlwaysPrinted {
		return nil
	}
	if list, ok := o.Field(&t).(*[]string); ok {
		return *list
	}
	return []string{o.Flag(o.Field(&t)).DefValue}
}

// Arguments returns the words of a command line that give the flag a value.
func (o Option) Arguments(value string) []string {
	switch bareValue := o.zeroFlag().NoOptDefVal; {
	case value == o.Default && !o.AlwaysPrinted:
		return nil
	case bareValue == "":
		return []string{"--" + o.Name, value}
	case value == bareValue:
		return []string{"--" + o.Name}
	}
	return []string{"--" + o.Name + "=" + value}
}
