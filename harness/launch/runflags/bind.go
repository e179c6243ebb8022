package runflags

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
)

// CommandLineOnly annotates a flag whose CARTWHEEL_ variable may be meant for other commands. The
// variable counts only if the command asks for it, once it has seen its command line.
const CommandLineOnly = "typed only"

// Bind returns all flags, bound to the fields of an empty job. It sets no defaults.
func Bind(j *launch.Job) *pflag.FlagSet {
	f := pflag.NewFlagSet("test", pflag.ContinueOnError)
	settings := &settingFlags{job: j}
	for _, o := range option.Table {
		switch {
		case o.Name == "results":
			f.AddFlag(o.Flag(&j.Results))
		case o.Name == "keep":
			f.AddFlag(o.Flag(&j.Keep))
		case o.Name == "set" || o.Setting:
			f.AddFlag(settings.add(o))
		default:
			f.AddFlag(o.Flag(o.Field(&j.Test)))
		}
	}
	return f
}

// AddTestFlags adds all flags with their defaults, as "cartwheel test" has them.
func AddTestFlags(f *pflag.FlagSet, j *launch.Job) {
	bound := Bind(j)
	for _, o := range option.Table {
		addWithDefault(f, o, bound.Lookup(o.Name))
	}
}

// Add adds the flags that at least one of the given commands takes, with their defaults.
func Add(f *pflag.FlagSet, j *launch.Job, commands option.CommandSet) {
	bound := Bind(j)
	for _, o := range option.Table {
		if o.In&commands == 0 {
			continue
		}
		flag := bound.Lookup(o.Name)
		if o.CommandLineOnly && commands&option.Searches != 0 || commands == option.ClientCheck {
			flag.Annotations = map[string][]string{CommandLineOnly: nil}
		}
		addWithDefault(f, o, flag)
	}
}

func addWithDefault(f *pflag.FlagSet, o option.Option, flag *pflag.Flag) {
	if o.Default != "" {
		option.SetDefault(flag, o.Default)
	}
	f.SetNormalizeFunc(NormalizeFlagName)
	f.AddFlag(flag)
}

// GivenTest returns a test without defaults. It has only the values that were given to those flags
// in f which one of the commands takes.
func GivenTest(f *pflag.FlagSet, commands option.CommandSet) engine.Test {
	var j launch.Job
	bound := Bind(&j)
	f.Visit(func(given *pflag.Flag) {
		if o, _ := option.Lookup(given.Name); o.In&commands != 0 {
			for _, value := range Values(given) {
				_ = bound.Set(o.Name, value) // the same flag has accepted the value
			}
		}
	})
	return j.Test
}

// Values returns the values that have been given to a flag, or else its default.
func Values(f *pflag.Flag) []string {
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return list.GetSlice()
	}
	return []string{f.Value.String()}
}

// RefuseZero returns an error if a flag marked Positive, or one of names, was set to 0. Internally
// 0 means "use the default", which is not what a user who types 0 intends.
func RefuseZero(flags *pflag.FlagSet, names ...string) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		o, _ := option.Lookup(f.Name)
		if v := f.Value.String(); (o.Positive || slices.Contains(names, f.Name)) && (v == "0" || v == "0s") {
			err = errors.Join(err, fmt.Errorf("--%s %s: must be positive", f.Name, v))
		}
	})
	return err
}

// NormalizeFlagName also accepts --r and --w for --read-quorum and --write-quorum, because command
// lines of stored runs may use them.
func NormalizeFlagName(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "r":
		name = "read-quorum"
	case "w":
		name = "write-quorum"
	}
	return pflag.NormalizedName(name)
}
