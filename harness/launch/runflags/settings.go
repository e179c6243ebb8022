package runflags

import (
	"slices"

	"github.com/spf13/pflag"

	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
)

// settingFlags derives a job's settings from --set and from the flags that stand for one setting
// each. Those flags come last and so override --set, wherever they stand in a command line.
type settingFlags struct {
	job    *launch.Job
	listed []string      // the values of --set
	single []*pflag.Flag // the other flags
}

// add returns the flag of an option. Setting it updates the job.
func (s *settingFlags) add(o option.Option) *pflag.Flag {
	flag := o.Flag(&s.listed)
	if o.Setting {
		flag = o.Flag(o.Field(&s.job.Test))
		s.single = append(s.single, flag)
	}
	flag.Value = observedValue{flag.Value, s.updateJob}
	return flag
}

func (s *settingFlags) updateJob() {
	s.job.Settings, s.job.ReferenceFlags = slices.Clone(s.listed), nil
	for _, flag := range s.single {
		if o, _ := option.Lookup(flag.Name); flag.Value.String() != o.Unset() {
			s.job.Settings = append(s.job.Settings, flag.Name+"="+flag.Value.String())
			s.job.ReferenceFlags = append(s.job.ReferenceFlags, "--"+flag.Name)
		}
	}
}

// An observedValue calls a function each time it has been set.
type observedValue struct {
	pflag.Value
	onSet func()
}

func (v observedValue) Set(text string) error {
	defer v.onSet()
	return v.Value.Set(text)
}
