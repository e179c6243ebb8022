package runflags

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"cartwheel/harness/launch"
	"cartwheel/internal/seed"
)

// Parse returns the run that the flags of [AddTestFlags] describe. It does not read the
// environment.
func Parse(args []string) (j launch.Job, err error) {
	f := pflag.NewFlagSet("test", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	AddTestFlags(f, &j)

	if err := f.Parse(args); err != nil {
		return j, err
	}
	if f.NArg() > 0 {
		return j, fmt.Errorf("unexpected argument %s", f.Arg(0))
	}
	SetDependentDefaults(f, &j)
	return j, nil
}

// SetDependentDefaults sets defaults that depend on other flags.
func SetDependentDefaults(f *pflag.FlagSet, j *launch.Job) {
	DefaultNoFaultsIfExternal(f, j)
	if !f.Changed("time") {
		j.Time = 0 // a store that notices faults late gets a longer run
	}
	if j.Episode != "" && !f.Changed("nemesis") {
		j.Nemesis = "" // an episode has its own faults
	}
	if !f.Changed("seed") {
		j.Seed = seed.New()
	}
}

// DefaultNoFaultsIfExternal turns the default faults off for nodes that are known by address only:
// the harness cannot inject any there.
func DefaultNoFaultsIfExternal(f *pflag.FlagSet, j *launch.Job) {
	if j.NodesAt != "" && j.SSH == "" && !f.Changed("nemesis") {
		j.Nemesis = "none"
	}
}
