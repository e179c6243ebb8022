package runflags

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"cartwheel/harness/suite"
)

// Parse returns the run that the flags of [AddTestFlags] describe. It does not read the
// environment. It also accepts the flags in others.
func Parse(args []string, others ...*pflag.FlagSet) (k suite.Config, err error) {
	f := pflag.NewFlagSet("test", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	AddTestFlags(f, &k)
	for _, more := range others {
		f.AddFlagSet(more)
	}

	if err := f.Parse(args); err != nil {
		return k, err
	}
	if f.NArg() > 0 {
		return k, fmt.Errorf("unexpected argument %s", f.Arg(0))
	}
	err = SetDependentDefaults(f, &k)
	return k, err
}

// SetDependentDefaults sets defaults that depend on other flags.
func SetDependentDefaults(f *pflag.FlagSet, k *suite.Config) (err error) {
	DefaultNoFaultsIfExternal(f, k)
	if !f.Changed("time") {
		k.Time = 0 // a store that notices faults late gets a longer run
	}
	if !f.Changed("seed") {
		k.Seed, err = NewSeed()
	}
	return err
}

// DefaultNoFaultsIfExternal turns the default faults off for nodes that are known by address only:
// the harness cannot inject any there.
func DefaultNoFaultsIfExternal(f *pflag.FlagSet, k *suite.Config) {
	if k.NodesAt != "" && k.SSH == "" && !f.Changed("nemesis") {
		k.Nemesis = "none"
	}
}

// NewSeed draws a random seed that is short enough to type.
func NewSeed() (uint64, error) {
	var b [8]byte
	if _, err := rand.Read(b[:]); err != nil {
		return 0, fmt.Errorf("draw a seed: %w", err)
	}
	return binary.LittleEndian.Uint64(b[:]) >> 32, nil
}
