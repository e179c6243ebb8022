package runflags

import (
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/spf13/pflag"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/suite"
)

// CommandLineOnly annotates a flag that is read only from the command line, because its CARTWHEEL_
// variable is meant for other commands.
const CommandLineOnly = "typed only"

// AddTestFlags adds all flags, as "cartwheel test" has them.
func AddTestFlags(f *pflag.FlagSet, k *suite.Config) {
	f.SetNormalizeFunc(NormalizeFlagName)
	for _, o := range option.Table {
		f.AddFlag(bindFlag(o, k))
	}
}

// Add adds the flags that at least one of the given commands takes.
func Add(f *pflag.FlagSet, k *suite.Config, commands option.CommandSet) {
	f.SetNormalizeFunc(NormalizeFlagName)
	for _, o := range option.Table {
		if o.In&commands == 0 {
			continue
		}
		flag := bindFlag(o, k)
		if o.CommandLineOnly && commands&(option.Sim|option.Hunt) != 0 || commands == option.ClientCheck {
			flag.Annotations = map[string][]string{CommandLineOnly: nil}
		}
		f.AddFlag(flag)
	}
}

func bindFlag(o option.Option, k *suite.Config) *pflag.Flag {
	if field := o.FieldInConfig(k); field.IsValid() {
		return o.BindFlag(field)
	}
	flag := o.BindFlag(o.FieldInTest(&engine.Test{}))
	flag.Value = extraFlagValue{flag.Value, o.Name, &k.Flags}
	return flag
}

// An extraFlagValue is the value of a flag that is stored in [suite.Config.Flags].
type extraFlagValue struct {
	pflag.Value // validates the value
	name        string
	query       *string
}

func (v extraFlagValue) Set(value string) error {
	if err := v.Value.Set(value); err != nil {
		return err
	}
	all, err := url.ParseQuery(*v.query)
	all.Add(v.name, value)
	*v.query = all.Encode()
	return err
}

// Values returns the values that have been given to a flag, or else its default.
func Values(f *pflag.Flag) []string {
	if v, ok := f.Value.(extraFlagValue); ok {
		all, _ := url.ParseQuery(*v.query) // Set has encoded it
		return all[v.name]
	}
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
